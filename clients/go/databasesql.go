package assent

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"assent.example/assent/internal/postgresql"
	"assent.example/assent/internal/rules"
)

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
	conn, ok := b.Conn(database).(*sqlConn)
	if !ok {
		panic(fmt.Sprintf("assent: the database %q does not use database/sql", database))
	}
	return conn.tx
}

type sqlDatabase struct {
	pool      *sql.DB
	connector *connector // set if the pool comes from OpenDB
}

type sqlConn struct {
	branch    Branch
	xa        bool
	conn      *sql.Conn
	tx        *sql.Tx
	server    *serverConn        // set if the pool comes from OpenDB
	interrupt context.CancelFunc // cancels the context of tx, which also governs its Rollback method
	bracket   postgresql.Bracket
	clean     bool // The connection is known to be outside any transaction.
	// The branch may have writes that a rollback does not undo.
	keepsWrites bool
	prepared    bool
	surveys     *sync.Map
	options     sql.TxOptions

	// These fields serve an XA branch that may commit in one phase.
	derived      branchName
	countsWrites bool
	writesBefore []string
}

func (d sqlDatabase) Begin(ctx context.Context, branch Branch, isolation sql.IsolationLevel) (BranchConn, error) {
	return d.beginNamed(ctx, branch, isolation, new(sync.Map))
}

func (d sqlDatabase) beginNamed(ctx context.Context, branch Branch, isolation sql.IsolationLevel,
	surveys *sync.Map) (BranchConn, error) {
	options := sql.TxOptions{Isolation: isolation}
	return d.begin(ctx, sqlConn{branch: branch, xa: !postgresql.Matches(branch.Begin), options: options, surveys: surveys})
}

func (d sqlDatabase) begin(ctx context.Context, settings sqlConn) (BranchConn, error) {
	// As in sql.DB.BeginTx, a pooled connection that the server has closed is replaced.
	for tries := d.pool.Stats().Idle + 1; ; tries-- {
		conn, err := d.tryBegin(ctx, settings)
		if tries == 0 || !errors.Is(err, driver.ErrBadConn) {
			return conn, err
		}
	}
}

func (d sqlDatabase) tryBegin(ctx context.Context, c sqlConn) (BranchConn, error) {
	ctx = forBranch(ctx, &c.server)
	conn, err := d.pool.Conn(ctx)
	if err != nil {
		return nil, err
	}
	c.conn = conn
	txCtx, interrupt := context.WithCancel(context.WithoutCancel(ctx))
	c.interrupt = interrupt
	stop := context.AfterFunc(ctx, interrupt)
	if c.xa {
		err = c.beginXA(txCtx)
	} else if c.tx, err = conn.BeginTx(txCtx, &c.options); err == nil {
		err = c.bracket.Open(c.counting(txCtx), c.options.Isolation)
	}
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		c.Release()
		return nil, err
	}
	return &c, nil
}

// beginXA starts the branch inside a sql.Tx, so that the block can use code that requires that type. The driver's
// own transaction must end first, because XA START fails inside it.
func (c *sqlConn) beginXA(ctx context.Context) (err error) {
	// This statement fails in an open transaction, which BeginTx would commit implicitly.
	if _, err = c.conn.ExecContext(ctx, "SET TRANSACTION READ WRITE"); err != nil {
		return err
	}
	if c.tx, err = c.conn.BeginTx(ctx, nil); err != nil {
		return err
	}
	if err = c.noteSession(ctx); err != nil {
		return err
	}
	statements := []string{"ROLLBACK AND NO CHAIN NO RELEASE"}
	if isolation := c.options.Isolation; isolation != sql.LevelDefault {
		statements = append(statements, "SET TRANSACTION ISOLATION LEVEL "+strings.ToUpper(isolation.String()))
	}
	if c.options.ReadOnly {
		statements = append(statements, "SET TRANSACTION READ ONLY")
	}
	statements = append(statements, c.branch.Begin...)
	if s, ok := c.surveys.Load(parseName(c.branch.Name).stem); ok && s.(survey).isMariaDB && c.options == (sql.TxOptions{}) {
		statements = []string{"BEGIN NOT ATOMIC " + strings.Join(statements, "; ") + "; END"}
	}
	if err = c.exec(ctx, statements...); err == nil && c.countsWrites {
		c.writesBefore, err = c.values(ctx, rules.CountWrites)
	}
	return err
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
		result, err := c.tx.ExecContext(ctx, statements)
		if err != nil && ctx.Err() != nil {
			return 0, ctx.Err() // The interrupt has ended the sql.Tx, and not the block.
		} else if err != nil {
			return 0, err
		}
		return result.RowsAffected()
	}
}

func (c *sqlConn) Prepare(ctx context.Context) (err error) {
	defer context.AfterFunc(ctx, c.interrupt)()
	if c.xa {
		err = c.prepareXA(ctx)
	} else {
		err = c.bracket.Prepare(c.counting(ctx), c.branch.Prepare)
	}
	if err != nil {
		return err
	}
	// The branch has left the connection, so this only ends the sql.Tx.
	if err := c.tx.Rollback(); err != nil {
		if c.xa {
			return fmt.Errorf("the branch was not detached; in MySQL, check xa_detach_on_prepare: %w", err)
		}
		return err
	}
	c.clean, c.prepared = true, true
	return nil
}

func (c *sqlConn) prepareXA(ctx context.Context) error {
	s, err := c.survey(ctx)
	if err != nil {
		return err
	}
	statements := s.qualify(c.branch.Prepare)
	if s.isMariaDB {
		err = c.exec(ctx, fmt.Sprintf(rules.ProbeAndRun, rules.StopAtProbe, strings.Join(statements, "; ")))
		if err == nil || !slices.Contains(rules.IncompleteRollback, errorNumber(err)) {
			return err
		}
		c.keepsWrites, err = true, nil
	} else if s.needsProbe {
		if err = c.exec(ctx, "SAVEPOINT assent_probe", "ROLLBACK TO assent_probe"); err == nil {
			err = c.noteWarnings(c.tx.QueryContext(ctx, "SHOW WARNINGS"))
		}
	}
	if err != nil {
		return err
	}
	return c.exec(ctx, statements...)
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
	defer context.AfterFunc(ctx, c.interrupt)()
	if c.xa {
		return c.rollBackXA(ctx)
	}
	c.bracket.Verify(c.counting(ctx))
	err := c.tx.Rollback()
	if c.prepared {
		err = postgresql.Withdraw(func(statement string) (int64, error) {
			result, err := c.conn.ExecContext(ctx, statement)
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
		_, _ = c.conn.ExecContext(ctx, "XA END "+name)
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
	if !c.clean {
		// Close alone would return the connection to the pool with its branch still open.
		_ = c.conn.Raw(func(any) error { return driver.ErrBadConn })
	}
	_ = c.conn.Close()
}
