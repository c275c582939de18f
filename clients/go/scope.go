package assent

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"

	"assent.example/assent/internal/branch"
)

// DB returns a database whose statements all run in the block, even without its context, and fail after it. The block
// closes it. DB panics unless the database comes from [Open] or [OpenDB].
func (b *Block) DB(database string) *sql.DB { return b.scope.db(database) }

// DB is [Block.DB] for a snapshot.
func (p *Point) DB(database string) *sql.DB { return p.scope.db(database) }

// Outside returns a context that has the deadline and the values of ctx, but belongs to no block. A statement, a block
// or a [Txn] with it uses a connection of its own, does not see the block's writes, and commits separately.
func Outside(ctx context.Context) context.Context { return scopedContext{ctx, outside} }

var outside = &scope{isOutside: true}

// CheckOutside precedes work that cannot join a block. If the context or the calling goroutine belongs to a running
// block or snapshot, and the context does not come from [Outside], it fails that block and returns [ErrRefused]. The
// problem is the start of the error's message.
func CheckOutside(ctx context.Context, problem string) error {
	return enclosingScope(ctx).refuseSeparate(problem)
}

// checkCommit is CheckOutside for work that a snapshot allows.
func checkCommit(ctx context.Context, problem string) error {
	if s := enclosingScope(ctx); s != nil && s.block != nil {
		return s.refuseSeparate(problem)
	}
	return nil
}

func (s *scope) refuseSeparate(problem string) error {
	if s == nil {
		return nil
	}
	return s.fail(invalid("%s, or pass assent.Outside(ctx) for separate work", problem))
}

var (
	goroutineScopes sync.Map // the scope of each goroutine that runs the function of a block or a snapshot
	occupants       atomic.Int32
)

// enclosingScope returns nil if work with this context may commit on its own.
func enclosingScope(ctx context.Context) *scope {
	s := scopeOf(ctx)
	if s != nil && s.isOutside {
		return nil
	} else if s != nil && s.block != nil && s.is(stateOpen, stateEnding, statePreparing, stateRequested) {
		return s
	} else if occupants.Load() == 0 { // Identifying the goroutine takes microseconds.
		return nil
	} else if found, ok := goroutineScopes.Load(goroutineID()); ok {
		return found.(*scope)
	} else if s.isRunning() {
		return s
	}
	return nil
}

// occupy lets the scope refuse the separate work of the calling goroutine, until the result is called.
func (s *scope) occupy() (leave func()) {
	id := goroutineID()
	outer, isNested := goroutineScopes.Swap(id, s)
	occupants.Add(1)
	return func() {
		if occupants.Add(-1); isNested {
			goroutineScopes.Store(id, outer)
		} else {
			goroutineScopes.Delete(id)
		}
	}
}

// scope is what a context says about its statements. Usually, they belong to a running block or snapshot.
type scope struct {
	isOutside bool
	client    *Client
	outer     *scope                            // the snapshot in which the block runs, or nil
	routes    atomic.Pointer[map[string]*route] // For the databases from OpenDB. An inner block replaces the map.
	block     *Block                            // It is nil in a snapshot.

	state     atomic.Value
	violation atomic.Pointer[Error] // It fails the block even if the block ignores the error.
	mutex     sync.Mutex            // It guards the block's operations, its history, and its notes on statements.
}

func (c *Client) newScope(block *Block) *scope {
	s := &scope{client: c, block: block}
	s.state.Store(stateOpen)
	return s
}

type scopeKey struct{}

type scopedContext struct {
	context.Context
	scope *scope
}

func (c scopedContext) Value(key any) any {
	if key == (scopeKey{}) {
		return c.scope
	} else if key == (branch.AdmittedKey{}) {
		return c.scope.isOutside
	}
	return c.Context.Value(key)
}

// scopeOf returns nil for a context that knows of no block.
func scopeOf(ctx context.Context) *scope {
	s, _ := ctx.Value(scopeKey{}).(*scope)
	return s
}

func (s *scope) isRunning() bool { return s != nil && !s.isOutside && s.is(stateOpen) }

// runningBlock returns nil unless the scope is that of a block whose function is running.
func (s *scope) runningBlock() *Block {
	if !s.isRunning() {
		return nil
	}
	return s.block
}

func (s *scope) allRoutes() map[string]*route {
	if routes := s.routes.Load(); routes != nil {
		return *routes
	}
	return nil
}

func (s *scope) routeTo(c *connector) *route {
	for ; s != nil; s = s.outer {
		for _, r := range s.allRoutes() {
			if r.connector == c {
				return r
			}
		}
	}
	return nil
}

func (s *scope) fail(err *Error) error {
	s.violation.CompareAndSwap(nil, err)
	return err
}

func (s *scope) db(database string) *sql.DB {
	r, ok := s.allRoutes()[database]
	if !ok {
		panic(fmt.Sprintf("assent: the block has no database %q from assent.Open or assent.OpenDB", database))
	}
	return r.db()
}

// addRoutes calls describe for each database that comes from OpenDB.
func (s *scope) addRoutes(databases Databases, describe func(name string) *route) {
	routes := map[string]*route{}
	maps.Copy(routes, s.allRoutes())
	for name, database := range databases {
		if own, ok := database.(sqlDatabase); ok {
			r := describe(name)
			r.name, r.scope, r.connector = name, s, own.connector
			r.turn, r.ended = make(chan struct{}, 1), make(chan struct{})
			r.db = sync.OnceValue(r.openDB)
			routes[name] = r
			r.connector.pool.countBlock(1)
		}
	}
	s.routes.Store(&routes)
}

// serve calls the function with a context that leads to the routes, and closes them afterwards. The function stop
// precedes that, and must prevent further routes.
func (s *scope) serve(ctx context.Context, function func(context.Context) error, stop func()) (err error) {
	if outer := scopeOf(ctx); outer.isRunning() {
		s.outer = outer
	}
	defer s.occupy()()
	defer func() {
		stop()
		for _, r := range s.allRoutes() {
			r.close()
			r.connector.pool.countBlock(-1)
		}
		s.move(stateEnding)
		if violation := s.violation.Load(); violation != nil && (err == nil || hasReason(err, "ROLLED_BACK")) {
			err = violation
		}
	}()
	return function(scopedContext{ctx, s})
}
