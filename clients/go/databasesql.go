package assent

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"assent.example/assent/internal/postgresql"
	"assent.example/assent/internal/rules"
)

// plainRollback ignores the completion_type of a session in MariaDB or MySQL.
const plainRollback = "ROLLBACK AND NO CHAIN NO RELEASE"

var errKeptWrites = errors.New("writes to non-transactional tables cannot be rolled back")

// DB adapts a database/sql pool for PostgreSQL, MariaDB or MySQL. Each block takes one connection from it.
func DB(pool *sql.DB) Database {
	if pool == nil {
		return nil
	}
	own, _ := pool.Driver().(*connector)
	return sqlDatabase{pool, own}
}

// Tx returns the block's transaction in a database. Do not call its Commit or Rollback method: either one makes
// the block fail. Tx panics unless the database was passed to Atomic with [DB].
func (b *Block) Tx(database string) *sql.Tx {
	switch conn := b.Conn(database).(type) {
	case *sqlConn:
		return conn.tx
	case FailedConn:
		return failedTx(conn.Err)
	}
	panic(fmt.Sprintf("assent: the database %q does not use database/sql", database))
}

type sqlDatabase struct {
	pool      *sql.DB
	connector *connector // set if the pool comes from OpenDB
}

type sqlConn struct {
	branch    Branch
	plan      branchPlan // It has no template if the application has got the branch by itself.
	xa        bool
	conn      *sql.Conn
	tx        *sql.Tx
	server    *serverConn        // set if the pool comes from OpenDB
	shim      *shim              // It is nil if tx is the driver's own transaction.
	interrupt context.CancelFunc // cancels the context of tx, which also governs its Rollback method
	bracket   postgresql.Bracket
	clean     bool // The connection is known to be outside any transaction.
	batcher   batcher
	// The prepare was sent to MySQL, and may have succeeded even if it has reported an error. The session must not roll
	// it back before this time.
	restsUntil time.Time
	// The branch may have writes that a rollback does not undo.
	keepsWrites bool
	prepared    bool
	site        *site // With an adapter of the application, it is nil until the prepare.
	overlaps    bool
	options     sql.TxOptions
	observer    func(isVisible bool) // It is nil before the block.

	pool              *sql.DB
	physical          any    // the driver's connection, or nil
	pgConn            pgConn // It is nil unless the driver is pgx.
	session           sessionID
	starting, started time.Time   // The transaction has begun between these two times.
	isEnded           atomic.Bool // Another goroutine has closed the connection.

	isDeferred bool        // The branch may commit in one phase.
	wrote      atomic.Bool // It was seen to write.

	// These fields serve an XA branch that may commit in one phase.
	derived      branchName
	countsWrites bool
	writesBefore []string
}

func (d sqlDatabase) Begin(ctx context.Context, branch Branch, isolation sql.IsolationLevel) (BranchConn, error) {
	// As in sql.DB.BeginTx, a pooled connection that the server has closed is replaced.
	for tries := d.idle() + 1; ; tries-- {
		conn, err := d.reserveNamed(ctx, branch, isolation, nil)
		if conn.plan, _ = ctx.Value(templateKey{}).(branchPlan); err == nil {
			err = conn.Start(ctx)
		}
		if err == nil {
			return conn, nil
		} else if tries == 0 || !errors.Is(err, driver.ErrBadConn) {
			return nil, err
		}
	}
}

func (d sqlDatabase) idle() int {
	if d.connector != nil {
		return d.pool.Stats().Idle + d.connector.pool.servers.Stats().Idle
	}
	return d.pool.Stats().Idle
}

func (d sqlDatabase) reserveNamed(ctx context.Context, branch Branch, level sql.IsolationLevel, s *site) (*sqlConn, error) {
	c := &sqlConn{branch: branch, xa: !postgresql.Matches(branch.Begin), options: sql.TxOptions{Isolation: level}, site: s}
	return c, c.reserve(ctx, d.pool)
}

func (c *sqlConn) Observe(note func(isVisible bool)) { c.observer = note }

func (c *sqlConn) noteEntry(isVisible bool) {
	if c.observer != nil {
		c.observer(isVisible)
	}
}

func (c *sqlConn) reserve(ctx context.Context, pool *sql.DB) (err error) {
	ctx, c.pool = Outside(ctx), pool
	if c.conn, err = pool.Conn(ctx); err != nil {
		return err
	}
	err = c.conn.Raw(func(current any) (err error) {
		if routed, ok := current.(*routedConn); ok && routed.session == nil {
			c.server, err = routed.reserveForBranch(ctx)
		}
		actual := current
		if c.server != nil {
			actual = c.server.Unwrap()
		}
		c.identify(actual)
		c.installShim(current, actual)
		return err
	})
	if err != nil {
		_ = c.conn.Close()
	}
	return err
}

func (c *sqlConn) Start(ctx context.Context) (err error) {
	txCtx, interrupt := context.WithCancel(context.WithoutCancel(forBranch(ctx, &c.server)))
	c.interrupt, c.starting = interrupt, time.Now()
	stop := context.AfterFunc(ctx, interrupt)
	if c.xa {
		err = c.beginXA(txCtx)
	} else {
		err = c.beginPostgreSQL(txCtx)
	}
	if c.started = time.Now(); !stop() {
		err = ctx.Err()
	}
	if err != nil {
		c.Release()
	}
	return err
}

// askedPools has a weak pointer to each sql.DB whose server was asked whether a pooler is in between.
var askedPools sync.Map

func (c *sqlConn) askForPooler(ctx context.Context) error {
	key := weak.Make(c.pool)
	if _, wasAsked := askedPools.Load(key); wasAsked {
		return nil
	}
	err := postgresql.AskForPooler(func(query string) (int64, error) {
		result, err := c.conn.ExecContext(context.WithValue(ctx, ownStatement{}, true), query)
		if err != nil {
			return 0, err
		}
		return result.RowsAffected()
	}, c.session.number)
	if err == nil {
		askedPools.Store(key, true)
		runtime.AddCleanup(c.pool, askedPools.Delete, any(key))
	}
	return err
}

func (c *sqlConn) beginPostgreSQL(ctx context.Context) (err error) {
	if err = c.askForPooler(ctx); err != nil {
		return err
	}
	c.session.mark = c.bracket.MarkUnlessDirect(c.session.number)
	if c.tx, err = c.conn.BeginTx(ctx, &c.options); err != nil {
		return err
	}
	begin := ""
	if c.shim != nil {
		begin = c.shim.prelude + postgresql.Begin(c.options) + "; "
	}
	return c.bracket.Open(c.counting(ctx), begin, c.options.Isolation)
}

// beginXA starts the branch inside a sql.Tx, so that the block can use code that requires that type.
func (c *sqlConn) beginXA(ctx context.Context) (err error) {
	if c.shim == nil {
		// This statement fails in an open transaction, which the driver's BeginTx would commit implicitly.
		if _, err = c.conn.ExecContext(ctx, "SET TRANSACTION READ WRITE"); err != nil {
			return err
		}
	}
	if c.tx, err = c.conn.BeginTx(ctx, nil); err != nil {
		return err
	}
	if err = c.takeMark(ctx); err != nil {
		return err
	}
	var statements []string
	if c.shim == nil {
		statements = append(statements, plainRollback) // XA START fails inside the transaction that the driver has begun.
	}
	if isolation := c.options.Isolation; isolation != sql.LevelDefault {
		statements = append(statements, "SET TRANSACTION ISOLATION LEVEL "+strings.ToUpper(isolation.String()))
	}
	if c.options.ReadOnly {
		statements = append(statements, "SET TRANSACTION READ ONLY")
	}
	statements = append(statements, c.branch.Begin...)
	if c.countsWrites {
		statements = append(statements, rules.CountWrites)
	}
	if c.site != nil && c.site.hasCompounds.Load() && len(statements) > 1 {
		statements = []string{compound(statements...)}
	}
	c.writesBefore, err = c.run(ctx, statements...)
	return err
}

// compound makes one request for MariaDB.
func compound(statements ...string) string {
	return "BEGIN NOT ATOMIC " + strings.Join(statements, "; ") + "; END"
}

func (c *sqlConn) exec(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		if _, err := c.tx.ExecContext(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

func (c *sqlConn) counting(ctx context.Context) postgresql.Exec {
	return func(statements string) (int64, error) {
		result, err := c.tx.ExecContext(context.WithValue(ctx, ownStatement{}, true), statements)
		if err != nil && ctx.Err() != nil {
			return 0, ctx.Err() // The interrupt has ended the sql.Tx, and not the block.
		} else if err != nil {
			return 0, err
		}
		return result.RowsAffected()
	}
}

// Overlap declines if the block has ended the sql.Tx, so that an unknown outcome cannot hide a mixed one.
func (c *sqlConn) Overlap(context.Context) bool {
	// Tx.Stmt checks the transaction before it rejects the foreign statement, and sends nothing.
	isOneRequest := len(c.plan.Overlapped) == 1 || len(c.plan.Overlapped) > 1 && c.canBatch()
	c.overlaps = isOneRequest && !errors.Is(c.tx.Stmt(new(sql.Stmt)).Close(), sql.ErrTxDone)
	return c.overlaps
}

func (c *sqlConn) Prepare(ctx context.Context) (err error) {
	defer context.AfterFunc(ctx, c.interrupt)()
	if c.xa {
		err = c.prepareXA(ctx)
	} else if err = c.bracket.Prepare(c.counting(ctx), c.branch.Prepare, c.shim == nil); err == nil {
		err = c.endTx()
	}
	c.clean, c.prepared = err == nil, err == nil
	return err
}

// endTx ends the sql.Tx after the branch has left the connection.
func (c *sqlConn) endTx() error {
	if c.shim != nil {
		c.shim.isIdle.Store(true)
	}
	return c.tx.Rollback()
}

func (c *sqlConn) prepareXA(ctx context.Context) error {
	statements := c.branch.Prepare
	if c.plan.template != nil {
		statements = c.plan.statements(c.branch.Name, c.overlaps)
	}
	warnings, err := c.run(ctx, statements...)
	c.keepsWrites = c.keepsWrites || len(warnings) > 0
	if rest := c.plan.rest(); rest > 0 {
		c.restsUntil = time.Now().Add(rest)
	}
	if err == nil {
		return c.endTx()
	} else if c.overlaps && len(statements) > 1 { // Only a compound statement has a handler.
		_ = c.exec(ctx, statements[len(statements)-1])
	}
	return err
}

func (c *sqlConn) noteWarnings(rows *sql.Rows, err error) error {
	if err != nil {
		return err
	}
	for err == nil && rows.Next() {
		var level, message string
		var code int
		err = rows.Scan(&level, &code, &message)
		c.keepsWrites = c.keepsWrites || slices.Contains(rules.IncompleteRollback, code)
	}
	return errors.Join(err, rows.Err(), rows.Close())
}

func (c *sqlConn) Rollback(ctx context.Context) error {
	if c.isEnded.Load() && !c.prepared {
		return driver.ErrBadConn
	}
	defer context.AfterFunc(ctx, c.interrupt)()
	if c.xa {
		return c.rollBackXA(ctx)
	}
	c.bracket.Verify(c.counting(ctx))
	err := c.tx.Rollback()
	if c.prepared {
		err = postgresql.Withdraw(func(statement string) (int64, error) {
			result, err := c.conn.ExecContext(context.WithValue(ctx, ownStatement{}, true), statement)
			if err != nil {
				return 0, err
			}
			return result.RowsAffected()
		}, c.branch.Name)
	}
	// The connection stays usable after a rejected COMMIT, and if Assent has already ended the branch.
	c.clean = err == nil || c.clean && (!c.prepared || postgresql.IsRejection(err))
	if c.bracket.Ended {
		return postgresql.ErrEnded
	}
	return err
}

func (c *sqlConn) rollBackXA(ctx context.Context) error {
	name := "'" + c.branch.Name + "'"
	if !c.prepared {
		// The server rejects ROLLBACK inside a branch, but the call ends the sql.Tx and closes its open rows.
		// XA END fails if the branch has already ended or was rolled back after a deadlock.
		_ = c.tx.Rollback()
		if _, err := c.conn.ExecContext(ctx, "XA END "+name); err == nil {
			c.restsUntil = time.Time{}
		}
	}
	if !c.restsUntil.IsZero() {
		if c.plan.client != nil && c.plan.client.rollBackPrepared(ctx, c.branch.Name) {
			return nil
		}
		time.Sleep(time.Until(c.restsUntil))
		// The wait may have used up the time of a client with a short timeout.
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), killTimeout)
		defer cancel()
	}
	_, err := c.conn.ExecContext(ctx, "XA ROLLBACK "+name)
	if err == nil && !c.prepared {
		// The error of the rejected ROLLBACK has replaced any older warnings.
		err = c.noteWarnings(c.conn.QueryContext(ctx, "SHOW WARNINGS"))
	}
	c.clean = err == nil || c.prepared && slices.Contains(rules.XAGone, errorNumber(err))
	if !c.clean && c.prepared {
		// A detached branch can be completed only in autocommit mode. The connection is discarded afterwards.
		if _, err = c.conn.ExecContext(ctx, "SET autocommit = 1"); err == nil {
			_, err = c.conn.ExecContext(ctx, "XA ROLLBACK "+name)
		}
	}
	return err
}

func (c *sqlConn) Release() {
	c.interrupt()
	_ = c.conn.Raw(func(any) error {
		if c.shim != nil {
			c.shim.remove()
		}
		if !c.clean || c.isEnded.Load() {
			return driver.ErrBadConn // Close alone would return the connection to the pool with its branch still open.
		}
		return nil
	})
	_ = c.conn.Close()
}
