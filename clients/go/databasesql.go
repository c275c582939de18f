package assent

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"assent.example/assent/internal/branch"
	"assent.example/assent/internal/postgresql"
)

// DB adapts a database/sql pool for PostgreSQL, MariaDB or MySQL. Each block takes one connection from it. A block
// refuses a pool that does not come from [Open] or [OpenDB], because it could not see the statements on that pool.
func DB(pool *sql.DB) Database {
	if pool == nil {
		return nil
	}
	own, _ := pool.Driver().(*connector)
	return sqlDatabase{own}
}

// Tx returns the block's transaction in a database. Its Commit and Rollback methods send nothing, and make the block
// fail. Tx panics unless the database was passed to Atomic with [DB].
func (b *Block) Tx(database string) *sql.Tx {
	conn, err := b.Conn(database)
	if own, ok := conn.(*sqlConn); ok {
		return own.tx
	} else if err != nil {
		return failedTx(err)
	}
	panic(fmt.Sprintf("assent: the database %q does not use database/sql", database))
}

type sqlDatabase struct{ connector *connector }

func (d sqlDatabase) Check() error {
	if d.connector == nil {
		return errors.New("open its pool with assent.Open instead of sql.Open, or with assent.OpenDB instead of sql.OpenDB")
	}
	return nil
}

func (d sqlDatabase) Pool() branch.Pool {
	pool := d.connector.pool
	size := pool.front.Stats().MaxOpenConnections
	if size == lifted {
		size = pool.servers.Stats().MaxOpenConnections
	}
	return branch.Pool{Size: size, IsConnecting: pool.dialing.Load() > 0}
}

// sqlConn is a block's connection from database/sql. The application gets a sql.Tx, which begins and ends without a
// request. The block's own statements go directly to the driver, under the lock that database/sql has for it.
type sqlConn struct {
	member  *member
	options sql.TxOptions
	conn    *sql.Conn
	routed  *routedConn
	tx      *sql.Tx
	life    context.Context // the context of tx
	stop    context.CancelFunc
	isEnded atomic.Bool // Another goroutine has ended the session.

	postgresql        *postgresql.Branch // It is nil in MariaDB and MySQL.
	operations        branch.Operations  // It is nil until the branch has begun.
	beginFailure      error
	server            atomic.Pointer[serverConn]
	starting, started time.Time // The transaction has begun between these two times.
	endStatement      func()    // It releases the context of the last statement.
}

func (d sqlDatabase) Take(ctx context.Context, watcher branch.Watcher, options sql.TxOptions) (_ branch.Conn, err error) {
	c, ctx := &sqlConn{member: watcher.(*member), options: options}, Outside(ctx)
	if c.conn, err = d.connector.pool.front.Conn(ctx); err != nil {
		return nil, err
	}
	err = c.conn.Raw(func(current any) error {
		c.routed = current.(*routedConn)
		if err := d.connector.pool.take(ctx, &c.routed.lease); err != nil {
			return err
		}
		c.routed.branch = c
		c.server.Store(c.routed.lease.server)
		return nil
	})
	c.life, c.stop = context.WithCancel(context.WithoutCancel(ctx))
	if err == nil {
		c.tx, err = c.conn.BeginTx(c.life, nil)
	}
	if err != nil {
		c.stop()
		_ = c.conn.Close()
		return nil, err
	}
	return c, nil
}

// branchTx is the driver's side of the application's sql.Tx.
type branchTx struct{ *sqlConn }

func (t branchTx) Commit() error { return t.member.RefuseEnd() }

func (t branchTx) Rollback() error {
	if t.life.Err() != nil || !t.member.block.scope.is(stateOpen) {
		return nil
	}
	return t.member.RefuseEnd()
}

// locked does work on the driver's connection. It hides the error from database/sql, which would wait for the sql.Tx.
func (c *sqlConn) locked(ctx context.Context, work func(context.Context) error) (err error) {
	defer context.AfterFunc(ctx, c.stop)()
	if closed := c.conn.Raw(func(any) error { err = work(Outside(ctx)); return nil }); closed != nil {
		return closed
	}
	return err
}

// Begin leaves the begin of an XA branch to its first statement if that can spare it the count of the writes.
func (c *sqlConn) Begin(ctx context.Context) error {
	return c.locked(ctx, func(ctx context.Context) error {
		var isXA bool
		err := c.replacing(ctx, func() (err error) { isXA, err = c.routed.connector.isXA(ctx, c.server.Load()); return err })
		if err == nil && isXA {
			if c.member.xa, err = c.newXABranch(ctx); err != nil || c.member.xa.countsWrites {
				return err
			}
		}
		if err != nil {
			return err
		}
		return c.begin(ctx)
	})
}

// replacing repeats the work on another connection if the server has closed the pooled one, as sql.DB.BeginTx does.
func (c *sqlConn) replacing(ctx context.Context, work func() error) error {
	pool, lease := c.routed.connector.pool, &c.routed.lease
	for tries := pool.front.Stats().Idle + pool.servers.Stats().Idle + 1; ; tries-- {
		if err := work(); tries == 0 || !errors.Is(err, driver.ErrBadConn) {
			return err
		}
		pool.discard(lease)
		ctx, cancel := context.WithTimeout(ctx, c.member.block.client.timeout)
		err := pool.take(ctx, lease)
		if cancel(); err != nil {
			return err
		}
		c.server.Store(lease.server)
	}
}

// begin does nothing if the branch has begun.
func (c *sqlConn) begin(ctx context.Context) error {
	if c.operations != nil || c.beginFailure != nil {
		return c.beginFailure
	}
	defer context.AfterFunc(ctx, c.stop)()
	c.beginFailure = c.replacing(ctx, func() error {
		if c.operations = c.member.xa; c.member.xa == nil {
			c.postgresql = &postgresql.Branch{Exec: c.exec, Start: c.startPostgreSQL, Pooler: &c.routed.connector.pooler}
			c.postgresql.Session.Number, c.operations = c.server.Load().processID(), c.postgresql
		}
		c.starting = time.Now()
		defer func() { c.started = time.Now() }()
		return c.operations.Begin(ctx)
	})
	return c.beginFailure
}

// startPostgreSQL calls the BeginTx of a driver's wrapper, because that may do more than to send BEGIN.
func (c *sqlConn) startPostgreSQL(ctx context.Context, statements string) (outer driver.Tx, err error) {
	switch server := c.server.Load(); packageOf(server.contextConn) {
	case pqDriver: // Its pool keeps a connection with an open transaction, and the block must not commit that work.
		statements = "BEGIN; ROLLBACK; " + postgresql.BeginStatement(c.options) + "; " + statements
	case pgxDriver:
		statements = postgresql.BeginStatement(c.options) + "; " + statements
	default:
		options := driver.TxOptions{Isolation: driver.IsolationLevel(c.options.Isolation), ReadOnly: c.options.ReadOnly}
		if outer, err = server.BeginTx(c.life, options); err != nil {
			return nil, err
		}
	}
	_, err = c.exec(ctx, statements)
	return outer, err
}

func (c *sqlConn) exec(ctx context.Context, statements string) (count int64, err error) {
	result, err := c.server.Load().contextConn.ExecContext(ctx, statements, nil)
	if err == nil {
		count, _ = result.RowsAffected()
	}
	return count, err
}

func (c *sqlConn) Execute(ctx context.Context, statement string) error {
	return c.locked(ctx, func(ctx context.Context) (err error) {
		if err = c.begin(ctx); err == nil {
			_, err = c.exec(ctx, statement)
		}
		return err
	})
}

// ifBegun is locked for an operation that an unused branch does not need.
func (c *sqlConn) ifBegun(ctx context.Context, work func(context.Context) error) error {
	return c.locked(ctx, func(ctx context.Context) error {
		if c.operations == nil || c.beginFailure != nil {
			return c.beginFailure
		}
		return work(ctx)
	})
}

func (c *sqlConn) HasWritten(ctx context.Context) (written bool, err error) {
	err = c.ifBegun(ctx, func(ctx context.Context) (err error) { written, err = c.operations.HasWritten(ctx); return err })
	return written, err
}

func (c *sqlConn) Prepare(ctx context.Context, name string, statements []string) error {
	return c.locked(ctx, func(ctx context.Context) error {
		if err := c.begin(ctx); err != nil {
			return err
		}
		return c.operations.Prepare(ctx, name, statements)
	})
}

func (c *sqlConn) Commit(ctx context.Context) (rejected bool, err error) {
	rejected = true
	err = c.ifBegun(ctx, func(ctx context.Context) (err error) { rejected, err = c.operations.Commit(ctx); return err })
	return rejected, err
}

func (c *sqlConn) Rollback(ctx context.Context) error {
	if c.isEnded.Load() && !c.member.isPrepared.Load() {
		return driver.ErrBadConn
	}
	return c.ifBegun(ctx, func(ctx context.Context) error { return c.operations.Rollback(ctx) })
}

func (c *sqlConn) Release() {
	c.stop()
	xa := c.member.xa
	isIdle := c.operations == nil || xa != nil && xa.isIdle || xa == nil && c.postgresql.IsIdle
	if !isIdle && xa != nil && !c.member.isLeft {
		xa.kill()
	}
	if !isIdle || c.isEnded.Load() {
		c.discard()
	}
	_ = c.conn.Close()
}

// discard closes the connection. Close alone would return it to the pool with its branch still open.
func (c *sqlConn) discard() { _ = c.conn.Raw(func(any) error { return driver.ErrBadConn }) }
