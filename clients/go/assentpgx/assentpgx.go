// Package assentpgx lets the atomic blocks of package assent use pgx's native interface.
package assentpgx

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"assent.example/assent"
	"assent.example/assent/internal/branch"
	"assent.example/assent/internal/postgresql"
)

// Pool adapts a pool. Each block takes one connection from it. A block refuses the pool unless it comes from [Open], or
// its configuration has passed through [Guard].
func Pool(pool *pgxpool.Pool) assent.Database {
	if pool == nil {
		return nil
	}
	_, isGuarded := pool.Config().ConnConfig.Tracer.(*guard)
	return database{pool: pool, isGuarded: isGuarded}
}

// Conn adapts a single connection, which must not be in a transaction. A block refuses it unless its configuration has
// passed through [Guard]. If a block cannot be rolled back on the connection, the connection is closed.
func Conn(conn *pgx.Conn) assent.Database {
	if conn == nil {
		return nil
	}
	return database{conn: conn, isGuarded: stateOf(conn) != nil}
}

// Tx returns the block's transaction in a database. Its Commit and Rollback methods send nothing, and make the block
// fail. Its Begin method creates a savepoint, as usual. Tx panics unless the database was passed to Atomic with [Pool]
// or [Conn].
func Tx(block *assent.Block, database string) pgx.Tx {
	conn, err := block.Conn(database)
	if own, ok := conn.(*branchConn); ok {
		return blockTx{own.tx, own.watcher}
	} else if err != nil {
		return failedTx{err: err}
	}
	panic(fmt.Sprintf("assentpgx: the database %q does not use pgx", database))
}

// blockTx keeps the connection, which pgx would close after the guard's refusal.
type blockTx struct {
	pgx.Tx
	watcher branch.Watcher
}

func (t blockTx) Commit(context.Context) error   { return t.watcher.RefuseEnd() }
func (t blockTx) Rollback(context.Context) error { return t.watcher.RefuseEnd() }

var errUnguarded = errors.New("open its pool with assentpgx.Open instead of pgxpool.New, or pass its ConnConfig to " +
	"assentpgx.Guard before you connect")

type database struct {
	pool      *pgxpool.Pool
	conn      *pgx.Conn
	isGuarded bool
}

func (d database) Check() error {
	if !d.isGuarded {
		return errUnguarded
	}
	return nil
}

func (d database) Pool() branch.Pool {
	if d.pool == nil {
		return branch.Pool{IsSingle: true}
	}
	stat := d.pool.Stat()
	return branch.Pool{Size: int(stat.MaxConns()), IsConnecting: stat.ConstructingConns() > 0}
}

type branchConn struct {
	postgresql.Branch
	watcher branch.Watcher
	conn    *pgx.Conn
	release func()
	tx      pgx.Tx
	isEnded atomic.Bool
}

func (d database) Take(ctx context.Context, watcher branch.Watcher, options sql.TxOptions) (branch.Conn, error) {
	c, err := d.acquire(ctx)
	if err != nil {
		return nil, err
	}
	state := stateOf(c.conn)
	c.watcher, state.watcher, c.Pooler = watcher, watcher, &state.guard.pooler
	c.Branch.Session = branch.Session{Number: uint64(c.conn.PgConn().PID()), Driver: "github.com/jackc/pgx/v5"}
	c.Start = func(ctx context.Context, statements string) (driver.Tx, error) {
		return nil, c.begin(ctx, postgresql.BeginStatement(options)+"; "+statements)
	}
	return c, nil
}

func (d database) acquire(ctx context.Context) (*branchConn, error) {
	c := &branchConn{conn: d.conn, release: func() {}}
	if d.pool != nil {
		pooled, err := d.pool.Acquire(assent.Outside(ctx))
		if err != nil {
			return nil, err
		}
		c.conn, c.release = pooled.Conn(), pooled.Release
	}
	if stateOf(c.conn) == nil {
		c.release()
		return nil, errUnguarded // The pool's BeforeConnect has replaced the tracer.
	} else if !c.isIdle() {
		c.release()
		return nil, errors.New("the connection is busy or already in a transaction")
	}
	c.Exec = func(ctx context.Context, statements string) (int64, error) {
		tag, err := c.conn.Exec(context.WithValue(ctx, ownStatement{}, true), statements)
		return tag.RowsAffected(), err
	}
	return c, nil
}

func (c *branchConn) begin(ctx context.Context, statements string) (err error) {
	options := pgx.TxOptions{BeginQuery: statements, CommitQuery: "ROLLBACK"} // See Release.
	c.tx, err = c.conn.BeginTx(context.WithValue(ctx, ownStatement{}, true), options)
	return err
}

func (c *branchConn) isIdle() bool {
	return !c.conn.PgConn().IsBusy() && c.conn.PgConn().TxStatus() == 'I'
}

func (c *branchConn) Session() branch.Session { return c.Branch.Session }

func (c *branchConn) Execute(ctx context.Context, statement string) error {
	_, err := c.Exec(ctx, statement)
	return err
}

// Interrupt closes only the socket, because another goroutine may be using the connection.
func (c *branchConn) Interrupt(ctx context.Context, endsSession bool) error {
	if !endsSession {
		return c.conn.PgConn().CancelRequest(ctx)
	}
	c.isEnded.Store(true)
	return c.conn.PgConn().Conn().Close()
}

// Release ends the pgx.Tx without a request, because the application may have kept it.
func (c *branchConn) Release() {
	if !c.isIdle() || c.isEnded.Load() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = c.conn.Close(ctx)
	}
	if c.tx != nil {
		_ = c.tx.Commit(refusal{context.Background(), pgx.ErrTxClosed})
	}
	state := stateOf(c.conn)
	state.watcher, state.isOutside = nil, false
	c.release()
}
