package assent

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"assent.example/assent/internal/branch"
	"assent.example/assent/internal/postgresql"
	"assent.example/assent/internal/rules"
)

// A prepare may continue for this long after the context has ended. Interrupting it closes the connection, which
// is needed to roll the branch back. Atomic waits as long for the answer to its commit request.
const prepareGrace = 2 * time.Second

// Databases maps the names of database participants to the application's own connections to them.
type Databases map[string]Database

// Database adapts a driver to [Client.Atomic]. [DB] and the package assentpgx provide the implementations.
type Database interface{ branch.Database }

// Block gives the function of [Client.Atomic] its database transactions, and collects its keys and events.
// It is valid only until that function returns.
type Block struct {
	Ops
	history
	id       string      // that of this attempt
	idKnown  atomic.Bool // The application has seen or chosen the id, and so may look up the outcome.
	options  atomicOptions
	lessons  *lessons
	scope    *scope // It has the block's state.
	watchdog *watchdog
	running  context.Context // It ends when the function has returned.

	adding      sync.RWMutex // It is held while the running block gains a database or a member.
	given       Databases    // the argument of Atomic
	databases   Databases    // It also has those of the inner blocks.
	members     []*member    // The watchdog's mutex also guards it.
	statements  int
	innerBlocks atomic.Int32
	endClaim    func()

	hasLostConn   bool        // A rollback has failed.
	hasMissedConn atomic.Bool // A begin has failed.
}

// ID returns the id under which the block will be committed. Calling it rules out a one-phase commit.
func (b *Block) ID() string {
	if b.idKnown.Store(true); b.options.id != nil {
		return *b.options.id
	}
	return b.id
}

// Conn returns the adapter's connection to a database, or the error with which its branch has failed to begin. It
// panics if the block has no such database. Applications use [Block.Tx] or assentpgx.Tx instead.
func (b *Block) Conn(database string) (branch.Conn, error) {
	m, err := b.enter(b.running, database)
	if err != nil {
		return nil, err
	}
	return m.conn, nil
}

type atomicOptions struct {
	sql.TxOptions
	id     *string
	within time.Duration
	noWait bool
}

func optionsOf(options []AtomicOption) atomicOptions {
	o := atomicOptions{within: 10 * time.Second}
	for _, option := range options {
		option(&o)
	}
	return o
}

// AtomicOption is an option of [Client.Atomic].
type AtomicOption func(*atomicOptions)

// WithID sets the transaction's id. If the id has already committed, Atomic does not commit the block again, and
// returns [ErrRefused] with the reason ID_REUSED, or with ID_TAKEN if that commit was in other databases. If the id has
// been cancelled, Atomic returns that abort. After any other abort, the block runs as the next attempt of the id.
func WithID(id string) AtomicOption { return func(o *atomicOptions) { o.id = &id } }

// Within sets how long a prepared branch waits for the commit request before Assent rolls it back. The default is
// ten seconds. It limits how long a crashed application holds locks, not how long the block may run.
func Within(d time.Duration) AtomicOption { return func(o *atomicOptions) { o.within = d } }

// WithIsolation sets the isolation level in every database of the block.
func WithIsolation(level sql.IsolationLevel) AtomicOption {
	return func(o *atomicOptions) { o.Isolation = level }
}

// ReadOnly makes the transaction read-only in every database, so that nothing is prepared. Unless the block has keys,
// events or other operations, it has no outcome to look up.
func ReadOnly() AtomicOption { return func(o *atomicOptions) { o.ReadOnly = true } }

// NoWait makes Atomic return as soon as the commit is decided, before the databases have applied it. Atomic still
// waits if a [ReadOnly] block has taken a lock.
func NoWait() AtomicOption { return func(o *atomicOptions) { o.noWait = true } }

// Atomic begins a transaction in each database and calls block once. If block returns nil, its work commits in all
// databases or in none, together with its keys and events. With several databases, the transaction in a pool
// begins only when the block first uses it. If that fails, its statements and the block return the error.
//
// If block returns an error or panics, Atomic rolls every database back and passes the error or the panic on. It
// also rolls back if the context ends before the commit request leaves, which does not wait for distant databases to
// prepare. After that, only Assent completes the branches. Atomic then waits two more seconds for the outcome, and
// otherwise returns [ErrUnknown] while its request continues.
//
// Once the context has ended, Atomic also interrupts a statement that lacks the context, and frees the rows of a block
// that does not return. The victim of a deadlock between databases gets [ErrAborted] with the reason DEADLOCK, in which
// [errors.As] finds the driver's usual deadlock error.
//
// The block must not commit or roll back its transactions, and must wait for any goroutines that use them.
//
// With the context of a running block, Atomic joins that block and adds its databases to it. It then returns an empty
// commit as soon as the function has returned, and its error also fails the outer block. To commit independently
// instead, pass [Outside] of that context. With any other context, Atomic is refused in the goroutine of a block.
func (c *Client) Atomic(ctx context.Context, databases Databases, block func(context.Context, *Block) error,
	options ...AtomicOption) (*Commit, error) {
	if outer := scopeOf(ctx).runningBlock(); outer != nil {
		return outer.join(ctx, c, databases, block, optionsOf(options))
	}
	if err := checkIndependent(ctx); err != nil {
		return nil, err
	}
	return c.newBlock(databases, optionsOf(options), newLessons(false)).run(ctx, block)
}

// checkIndependent precedes a block that does not join another.
func checkIndependent(ctx context.Context) error {
	if rehearsals.Load() > 0 {
		return invalid("a block would commit while a test's transaction is open; pass it the context of RolledBack, " +
			"or run it in a test that commits")
	}
	return checkCommit(ctx, "a block inside another cannot join it; pass it the outer block's context")
}

func (c *Client) newBlock(databases Databases, o atomicOptions, l *lessons) *Block {
	b := &Block{id: c.newID(), options: o, lessons: l, given: databases, databases: databases, endClaim: func() {}}
	if len(l.early) > 0 {
		b.databases = maps.Clone(l.early)
		maps.Copy(b.databases, databases)
	}
	b.Ops, b.scope = Ops{client: c, block: b}, c.newScope(b)
	return b
}

func (b *Block) run(ctx context.Context, function func(context.Context, *Block) error) (commit *Commit, err error) {
	if err := checkBlock(b.given, b.options); err != nil {
		return nil, err
	}
	patient, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	stopGrace := func() bool { return false }
	b.watch()
	defer func() {
		defer stopGrace()
		if err = b.finish(ctx, commit, err); commit != nil {
			runHooks(ctx, b.takeHooks())
		}
	}()
	if b.options.id != nil {
		if err := b.takeID(ctx); err != nil {
			return nil, err
		}
	}
	if err := b.watchdog.follow(ctx, func() error { return b.call(ctx, function) }); err != nil {
		return nil, err
	} else if b.watchdog.isDoomed() || ctx.Err() != nil {
		return nil, b.cancelled(ctx)
	} else if b.innerBlocks.Load() > 0 {
		return nil, invalid("a block that has joined this one is still running; wait for it")
	} else if err := b.checkOrphans(); err != nil {
		return nil, err
	}
	if !b.idKnown.Load() {
		b.id = b.client.newID() // For an old id, the gateway would first ask the coordinators about lost receipts.
	}
	if refusal := b.client.entrance.check(&b.Ops, b.id); refusal != nil && len(b.ops) > 0 {
		return nil, refusal
	}
	stopGrace = context.AfterFunc(ctx, func() { time.AfterFunc(prepareGrace, cancel) })
	return b.commit(ctx, patient)
}

// call runs the block's function. Afterwards, the application can neither begin nor use a branch.
func (b *Block) call(ctx context.Context, function func(context.Context, *Block) error) error {
	var stop context.CancelFunc
	b.running, stop = context.WithCancel(ctx)
	defer stop()
	for _, name := range b.eager(b.databases) {
		if _, failure := b.open(ctx, name); failure != nil {
			return failure
		}
	}
	defer func() {
		for _, m := range b.members {
			if own, ok := m.conn.(*sqlConn); ok {
				_ = own.tx.Rollback() // It sends nothing, and closes the rows that are still open.
			}
		}
	}()
	b.scope.addRoutes(b.databases, b.routeOf)
	return b.scope.serve(ctx, func(ctx context.Context) error { return function(ctx, b) }, func() {
		stop()
		b.adding.Lock() // This waits for a branch that is beginning.
		defer b.adding.Unlock()
	})
}

func (b *Block) routeOf(name string) *route {
	r := &route{isolation: b.options.Isolation}
	var isAttached atomic.Bool
	r.enter = func(ctx context.Context) error {
		if isAttached.Load() {
			return nil
		} else if r.hasEnded() {
			return r.refuseLate()
		}
		m, err := b.enter(ctx, name)
		if err != nil {
			return cmp.Or(ctx.Err(), err)
		}
		return r.whileOpen(func() error {
			if own := m.conn.(*sqlConn); r.tx == nil {
				r.tx, r.server, r.branch, r.xa = own.tx, own.server.Load, own, m.xa != nil
				isAttached.Store(true)
			}
			return nil
		})
	}
	return r
}

// finish releases the connections, gives the block its answer, and returns the error for the caller.
func (b *Block) finish(ctx context.Context, commit *Commit, err error) error {
	err = b.explainInterrupt(ctx, b.rollBack(ctx, err))
	isUnknown := b.scope.is(stateRequested) && errors.Is(err, ErrUnknown)
	for _, m := range b.members {
		if m.xa != nil && m.xa.keepsWrites && err != nil && !isUnknown && !errors.Is(err, ErrMixed) {
			err = b.mixed("NOT_TRANSACTIONAL", m.Database, errKeptWrites, err)
		}
		m.conn.Release()
	}
	switch b.endClaim(); {
	case commit != nil:
		b.scope.move(stateCommitted)
	case errors.Is(err, ErrMixed):
		b.scope.move(stateMixed)
	case isUnknown:
		b.scope.move(stateUnknown)
	default:
		b.scope.move(stateFailed)
	}
	// The application's id names all of its attempts.
	if own, ok := err.(*Error); ok && b.options.id != nil && own.ID != "" && own.ID == b.id {
		named := *own
		named.ID = *b.options.id
		return &named
	} else if commit != nil && commit.ID != "" {
		commit.ID = b.ID()
	}
	return err
}

func checkBlock(databases Databases, o atomicOptions) error {
	names := slices.Sorted(maps.Keys(databases))
	switch {
	case len(names) == 0:
		return invalid("an atomic block needs a database; for keys alone, use Txn or Run")
	case o.id != nil && rules.AttemptSuffix.MatchString(*o.id):
		return invalid("the suffix of the id %q is reserved for later attempts; pass the id without it", *o.id)
	case o.within <= 0:
		return invalid("the time given to Within must be positive")
	}
	switch o.Isolation {
	case sql.LevelDefault, sql.LevelReadUncommitted, sql.LevelReadCommitted, sql.LevelRepeatableRead,
		sql.LevelSerializable:
	default:
		return invalid("the isolation level %v is not supported", o.Isolation)
	}
	for i, name := range names {
		if databases[name] == nil {
			return invalid("the database %s is nil", name)
		} else if remedy := databases[name].Check(); remedy != nil {
			return invalid("Assent cannot see the statements in %s, so one could commit separately; %v", name, remedy)
		}
		for _, earlier := range names[:i] {
			if databases[name] == databases[earlier] {
				return invalid("%s and %s have the same connection; each database needs its own", earlier, name)
			}
		}
	}
	return nil
}

func (b *Block) failure(kind error, reason, message string, cause error) *Error {
	return &Error{Kind: kind, Reason: reason, Message: message, ID: b.id, SQLState: postgresql.State(cause),
		Cause: cause}
}

// mixed does not wrap the cause, so that the error cannot also match ErrAborted.
func (b *Block) mixed(reason, database string, why, cause error) *Error {
	message := fmt.Sprintf("in %s, %v; check its tables (the block failed with: %v)", database, why, cause)
	return b.failure(ErrMixed, reason, message, nil)
}

func (b *Block) prepareFailed(name string, err error) *Error {
	return b.failure(ErrAborted, "PREPARE_FAILED", "cannot prepare the transaction in "+name, err)
}

// rollBack ends the undecided branches, and returns the caller's error. A failed rollback is not reported: the
// server rolls back when the connection is discarded, and Assent rolls back a prepared branch after its timeout.
func (b *Block) rollBack(ctx context.Context, cause error) error {
	b.watchdog.stop()
	result := cause
	// The others need not wait for the rest of a session in MySQL.
	rests := func(m *member) int { return count(m.template != nil && m.template.RestMs > 0) }
	for _, m := range slices.SortedStableFunc(slices.Values(b.members), func(x, y *member) int { return rests(x) - rests(y) }) {
		if m.isLeft || m.isRolledBack {
			continue
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), b.client.timeout/3)
		if err := m.conn.Rollback(ctx); errors.Is(err, postgresql.ErrEnded) {
			result = b.mixed("TRANSACTION_ENDED", m.Database, err, cause)
		} else if err != nil {
			b.hasLostConn = true
		}
		m.isRolledBack = true
		cancel()
	}
	return result
}
