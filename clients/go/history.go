package assent

import (
	"context"
	"slices"
)

// history lets the rollback to a savepoint undo the block's operations and hooks. The scope's mutex guards it.
type history struct {
	steps      []*step
	savepoints []mark
}

// step is a hook, or else an operation or a write that has happened during a savepoint.
type step struct {
	goroutine    string
	hook         func(context.Context)
	database     string // that of a write
	ops, written int    // the lengths of the block's lists before an operation

	isUndone bool
	// A write is an orphan if an operation that may belong to it was undone. It must then be undone as well.
	isOrphan bool
}

// mark is a savepoint of the application or its library. Several may have the same name.
type mark struct {
	database, name, goroutine string
	steps                     int // the number of steps before it
}

// AfterCommit registers a function that [Client.Atomic] calls before it returns a commit. The functions run in the
// order of their registration, after the connections have been released, with a context that belongs to no block and is
// never cancelled. They do not run if Atomic returns an error, even [ErrUnknown]. Nor does a function run if the
// goroutine that registered it rolls back to an earlier savepoint, as a library's transaction does.
//
// Atomic passes a function's panic on, although the block has committed. AfterCommit panics if the block has ended.
func (b *Block) AfterCommit(function func(context.Context)) {
	b.scope.mutex.Lock()
	defer b.scope.mutex.Unlock()
	b.record(&step{hook: function})
}

// record adds a hook or an operation.
func (b *Block) record(s *step) {
	if !b.scope.is(stateOpen) {
		panic("assent: cannot add an operation or a hook, because the block has ended; add it inside the block, " +
			"and wait for the block's goroutines before it returns")
	} else if len(b.savepoints) > 0 {
		s.goroutine = goroutineID()
	} else if s.hook == nil {
		return
	}
	b.steps = append(b.steps, s)
}

// follow applies a command that has succeeded in a database.
func (b *Block) follow(database string, command savepointCommand) {
	if command.verb == setSavepoint {
		b.savepoints = append(b.savepoints, mark{database, command.name, goroutineID(), len(b.steps)})
		return
	}
	at := len(b.savepoints) - 1
	for at >= 0 && (b.savepoints[at].database != database || b.savepoints[at].name != command.name) {
		at--
	}
	if at < 0 {
		if command.verb == undoSavepoint && command.at == 0 && len(b.ops) > 0 {
			b.failUndo(database, "the block has not seen that savepoint; set it with a statement of the block")
		}
		return
	} else if command.verb == undoSavepoint {
		b.undo(b.savepoints[at])
		at++
	}
	later := slices.DeleteFunc(b.savepoints[at:], func(each mark) bool { return each.database == database })
	b.savepoints = b.savepoints[:at+len(later)]
}

func (b *Block) undo(to mark) {
	ops := len(b.ops)
	for _, s := range slices.Backward(b.steps[to.steps:]) {
		switch {
		case s.isUndone:
		case s.database != "":
			s.isUndone = s.database == to.database
		case s.hook != nil:
			s.isUndone = s.goroutine == to.goroutine
		case s.goroutine != to.goroutine:
			b.failUndo(to.database, "another goroutine has added an operation since; add operations only while no "+
				"other goroutine has a savepoint")
		default:
			s.isUndone, b.ops, b.written = true, b.ops[:s.ops], b.written[:s.written]
		}
	}
	for _, s := range b.steps[to.steps:] {
		s.isOrphan = s.isOrphan || s.database != "" && len(b.ops) < ops
	}
}

func (b *Block) failUndo(database, why string) {
	_ = b.scope.fail(invalid("in %s, the rollback to a savepoint cannot undo the block's operations: %s", database, why))
}

// checkOrphans follows the block's function, because the databases roll back to their savepoints one after another.
func (b *Block) checkOrphans() error {
	b.scope.mutex.Lock()
	defer b.scope.mutex.Unlock()
	for _, s := range b.steps {
		if s.isOrphan && !s.isUndone {
			return invalid("the rollback to a savepoint has undone an operation, but not a write in %s that it may "+
				"belong to; roll back to a savepoint there too, or add the operation after the savepoint's end", s.database)
		}
	}
	return nil
}

// takeHooks also clears the history.
func (b *Block) takeHooks() (hooks []func(context.Context)) {
	b.scope.mutex.Lock()
	defer b.scope.mutex.Unlock()
	for _, s := range b.steps {
		if s.hook != nil && !s.isUndone {
			hooks = append(hooks, s.hook)
		}
	}
	b.history = history{}
	return hooks
}

func runHooks(ctx context.Context, hooks []func(context.Context)) {
	for _, hook := range hooks {
		hook(context.WithoutCancel(ctx))
	}
}
