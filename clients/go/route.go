package assent

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"regexp"
	"sync"
	"sync/atomic"
	"time"
)

// In PostgreSQL, a local setting outlasts the release of its savepoint.
var localSetting = regexp.MustCompile(`(?i)\bSET\s+LOCAL\s+[\w"]|\bset_config\s*\(`)

// route shares a block's transaction in one database among the statements and transactions of a library. They take
// turns, because the rollback of a savepoint undoes everything after it, and locks do not separate users of one session.
type route struct {
	name       string
	tx         *sql.Tx
	xa         bool
	isSnapshot bool
	isolation  sql.IsolationLevel
	patience   time.Duration // the longest wait for one transaction

	connector *connector
	turn      chan struct{} // It is full while a statement or a transaction runs.
	ended     chan struct{}
	holder    atomic.Pointer[savepoint]
	violation atomic.Pointer[Error] // It fails the block even if the block ignores the error.
	mutex     sync.Mutex            // It keeps the block from ending during a statement.
	db        func() *sql.DB
}

func (r *route) fail(err *Error) error {
	r.violation.CompareAndSwap(nil, err)
	return err
}

func (r *route) refuse(why string) error { return r.fail(invalid("in %s, %s", r.name, why)) }

func (r *route) refuseLate() error {
	return r.refuse("the block has ended; finish its statements and transactions before it returns")
}

func (r *route) takeTurn(ctx context.Context) error {
	const advice = "a statement waits for an open transaction of the same block; send it through that transaction"
	for {
		holder := r.holder.Load()
		if holder != nil && holder.ctx.Err() == nil && holder.goroutine == goroutineID() {
			return r.refuse(advice)
		}
		select {
		case r.turn <- struct{}{}:
			return nil
		case <-r.ended:
			return r.refuseLate()
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(r.patience):
			if holder != nil && holder == r.holder.Load() {
				return r.refuse(advice)
			}
		}
	}
}

func (r *route) whileOpen(work func() error) error {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	select {
	case <-r.ended:
		return r.refuseLate()
	default:
		return work()
	}
}

// run does the work of one statement. The savepoint is nil unless the statement is in a library's transaction.
func (r *route) run(ctx context.Context, inside *savepoint, query string, work func() error) error {
	if inside == nil {
		if err := r.takeTurn(ctx); err != nil {
			return err
		}
		defer func() { <-r.turn }()
	} else if !r.xa && localSetting.MatchString(query) {
		return r.refuse("a local setting would outlast its inner transaction; make it directly in the block")
	}
	return r.whileOpen(work)
}

// exec has no context, because a driver closes its connection to interrupt a statement.
func (r *route) exec(statements ...string) error {
	return (&sqlConn{tx: r.tx}).exec(context.Background(), statements...)
}

// savepoint is a library's transaction inside a block. It holds the turn.
type savepoint struct {
	route     *route
	ctx       context.Context
	goroutine string
}

func (r *route) begin(ctx context.Context, options driver.TxOptions) (*savepoint, error) {
	if level := sql.IsolationLevel(options.Isolation); level != sql.LevelDefault && level != r.isolation && !r.isSnapshot {
		return nil, r.refuse("an inner transaction asks for " + level.String() + "; pass that level to WithIsolation")
	}
	statement := "SAVEPOINT assent_inner"
	if options.ReadOnly && !r.xa && !r.isSnapshot {
		statement += "; SET TRANSACTION READ ONLY"
	}
	if err := r.takeTurn(ctx); err != nil {
		return nil, err
	}
	s := &savepoint{r, ctx, goroutineID()}
	err := r.whileOpen(func() (err error) {
		if err = r.exec(statement); err == nil {
			r.holder.Store(s)
		}
		return err
	})
	if err != nil {
		<-r.turn
	}
	return s, err
}

func (s *savepoint) Commit() error {
	return s.end(func() error {
		err := s.route.exec("RELEASE SAVEPOINT assent_inner")
		if err != nil {
			_ = s.route.undo()
		}
		return err
	})
}

func (s *savepoint) Rollback() error { return s.end(s.route.undo) }

func (s *savepoint) end(how func() error) error {
	defer func() { <-s.route.turn }()
	return s.route.whileOpen(func() error {
		s.route.holder.Store(nil)
		return how()
	})
}

func (r *route) undo() error {
	if err := r.exec("ROLLBACK TO SAVEPOINT assent_inner", "RELEASE SAVEPOINT assent_inner"); err != nil {
		return r.fail(&Error{Kind: ErrAborted, Reason: "ROLLED_BACK", Cause: err,
			Message: "cannot roll back only the inner transaction in " + r.name})
	}
	return nil
}

// close refuses all further work. It returns the reason why the block must not commit, or nil.
func (r *route) close() *Error {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	defer close(r.ended)
	if holder := r.holder.Swap(nil); holder != nil && holder.ctx.Err() != nil {
		_ = r.undo() // database/sql does this in the background, and has not got to it yet.
	} else if holder != nil {
		_ = r.refuseLate()
	}
	return r.violation.Load()
}
