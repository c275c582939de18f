package assent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"assent.example/assent/internal/branch"
)

var (
	errTestEnded = errors.New("the test has ended")
	rehearsals   atomic.Int32 // the number of tests whose transactions are open
)

// RolledBack runs a test in a block that always rolls back. Each block with the test's context joins it as a savepoint,
// runs its hooks, and has its id counted as used until the test ends. Such blocks run one at a time, and their keys,
// events and other operations are not sent. The result is nil unless a database cannot begin or roll back.
//
// Until the test ends, the process refuses each block that lacks the test's context, because it would really commit.
func (c *Client) RolledBack(ctx context.Context, databases Databases, test func(context.Context, *Block)) error {
	rehearsals.Add(1)
	defer rehearsals.Add(-1)
	_, err := c.newBlock(databases, optionsOf(nil), newLessons(false)).run(Outside(ctx), func(ctx context.Context, b *Block) (err error) {
		r := &rehearsal{block: b, conns: map[string]branch.Conn{}, usedIDs: map[string]bool{}}
		for _, name := range slices.Sorted(maps.Keys(databases)) {
			if r.conns[name], err = b.Conn(name); err != nil {
				return err
			}
		}
		test(context.WithValue(ctx, rehearsalKey{}, r), b)
		return errTestEnded
	})
	if errors.Is(err, errTestEnded) {
		return nil
	}
	return err
}

// rehearsal is the state of a test that rolls back.
type rehearsal struct {
	block   *Block
	conns   map[string]branch.Conn
	turn    sync.Mutex
	usedIDs map[string]bool
}

type rehearsalKey struct{}

// rehearsalOf returns nil inside a block that the test has called.
func rehearsalOf(ctx context.Context) *rehearsal {
	r, _ := ctx.Value(rehearsalKey{}).(*rehearsal)
	return r
}

func (r *rehearsal) send(ctx context.Context, statement string) (err error) {
	for name, conn := range r.conns {
		if failure := conn.Execute(context.WithoutCancel(ctx), statement); failure != nil {
			err = fmt.Errorf("assent: %s in %s: %w", statement, name, failure)
		}
	}
	return err
}

func (r *rehearsal) join(ctx context.Context, c *Client, databases Databases, block func(context.Context, *Block) error,
	o atomicOptions) (*Commit, error) {
	for name := range databases {
		if r.conns[name] == nil {
			return nil, invalid("the test's transaction lacks the database %s; pass it to RolledBack", name)
		}
	}
	commit := &Commit{ID: c.newID(), Databases: "committed"}
	if o.id != nil {
		commit.ID = *o.id
	}
	hooks, err := r.run(ctx, commit, func() error {
		_, err := r.block.join(context.WithValue(ctx, rehearsalKey{}, nil), c, databases, block, atomicOptions{})
		return err
	})
	if err != nil {
		return nil, err
	}
	runHooks(ctx, hooks)
	return commit, nil
}

// run calls the work in a savepoint of every database, and returns the hooks that it has registered.
func (r *rehearsal) run(ctx context.Context, commit *Commit, work func() error) (hooks []func(context.Context), err error) {
	r.turn.Lock()
	defer r.turn.Unlock()
	if r.usedIDs[commit.ID] {
		return nil, alreadyCommitted(commit)
	} else if err = r.send(ctx, "SAVEPOINT assent_test"); err != nil {
		return nil, err
	}
	s := r.block.scope
	defer func() {
		s.violation.Store(nil)
		if hooks = r.block.takeHooks(); !r.usedIDs[commit.ID] {
			if failure := r.send(ctx, "ROLLBACK TO SAVEPOINT assent_test"); failure != nil {
				err = errors.Join(err, failure)
			}
		}
	}()
	r.block.id = commit.ID
	if err = work(); err != nil {
		return nil, err
	} else if ctx.Err() != nil {
		return nil, r.block.cancelled(ctx)
	} else if violation := s.violation.Load(); violation != nil {
		return nil, violation
	} else if err = r.block.checkOrphans(); err != nil {
		return nil, err
	}
	err = r.send(ctx, "SELECT 1") // In PostgreSQL, it fails after an error that the block has ignored.
	r.usedIDs[commit.ID] = err == nil
	return nil, err
}
