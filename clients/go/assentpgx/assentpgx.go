// Package assentpgx lets the atomic blocks of package assent use pgx's native interface.
package assentpgx

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"assent.example/assent"
	"assent.example/assent/internal/postgresql"
	"assent.example/assent/internal/rules"
)

// Pool adapts a pool. Each block takes one connection from it.
func Pool(pool *pgxpool.Pool) assent.Database {
	if pool == nil {
		return nil
	}
	return database{pool: pool}
}

// Conn adapts a single connection, which must not be in a transaction. If a block cannot be rolled back on the
// connection, the connection is closed.
func Conn(conn *pgx.Conn) assent.Database {
	if conn == nil {
		return nil
	}
	return database{conn: conn}
}

// Tx returns the block's transaction in a database. Do not call its Commit or Rollback method: either one makes
// the block fail. Its Begin method creates a savepoint, as usual. Tx panics unless the database was passed to
// Atomic with [Pool] or [Conn].
func Tx(block *assent.Block, database string) pgx.Tx {
	conn, ok := block.Conn(database).(*branchConn)
	if !ok {
		panic(fmt.Sprintf("assentpgx: the database %q does not use pgx", database))
	}
	return blockTx{conn.tx, conn}
}

// mayCommit also matches inside a quotation, which costs two round trips and does no harm.
var mayCommit = regexp.MustCompile(`(?i)(^|[;\n\r]|\*/)\s*(COMMIT|END)\b`)

// blockTx prevents a commit at the isolation levels at which the bracket cannot.
type blockTx struct {
	pgx.Tx
	conn *branchConn
}

func (t blockTx) Commit(ctx context.Context) error {
	return errors.Join(errors.New("COMMIT is not allowed inside an atomic block"), t.Rollback(ctx))
}

func (t blockTx) Rollback(ctx context.Context) error {
	t.conn.bracket.Verify(t.conn.counting(ctx))
	return t.Tx.Rollback(ctx)
}

func (t blockTx) Exec(ctx context.Context, statements string, arguments ...any) (tag pgconn.CommandTag, err error) {
	if t.conn.bracket.ForbidsCommit || !mayCommit.MatchString(statements) {
		tag, err = t.Tx.Exec(ctx, statements, arguments...)
		t.conn.wrote = t.conn.wrote || rules.ChangedRows.MatchString(tag.String())
		return tag, err
	}
	if tag, err = t.Tx.Exec(ctx, postgresql.ForbidCommit); err == nil {
		if tag, err = t.Tx.Exec(ctx, statements, arguments...); err == nil {
			_, err = t.Tx.Exec(ctx, postgresql.AllowCommit)
		}
	}
	return tag, err
}

var errNotPostgreSQL = errors.New("the participant's database is not PostgreSQL")

type database struct {
	pool *pgxpool.Pool
	conn *pgx.Conn
}

type branchConn struct {
	branch   assent.Branch
	conn     *pgx.Conn
	release  func()
	tx       pgx.Tx
	prepared bool
	wrote    bool // The server has reported changed rows.
	alone    bool // The bracket shares its round trips with BEGIN and COMMIT.
	bracket  postgresql.Bracket
}

func (d database) Begin(ctx context.Context, branch assent.Branch, level sql.IsolationLevel) (assent.BranchConn, error) {
	if !postgresql.Matches(branch.Begin) {
		return nil, errNotPostgreSQL
	}
	return d.begin(ctx, &branchConn{branch: branch}, sql.TxOptions{Isolation: level})
}

func (d database) BeginDeferred(ctx context.Context, options sql.TxOptions, alone bool) (assent.BranchConn, error) {
	return d.begin(ctx, &branchConn{alone: alone}, options)
}

func (d database) acquire(ctx context.Context, c *branchConn) error {
	c.conn, c.release = d.conn, func() {}
	if d.pool != nil {
		pooled, err := d.pool.Acquire(ctx)
		if err != nil {
			return err
		}
		c.conn, c.release = pooled.Conn(), pooled.Release
	}
	if !c.idle() {
		c.release()
		return errors.New("the connection is busy or already in a transaction")
	}
	return nil
}

func (d database) begin(ctx context.Context, c *branchConn, options sql.TxOptions) (assent.BranchConn, error) {
	if err := d.acquire(ctx, c); err != nil {
		return nil, err
	}
	begin, level := "BEGIN", options.Isolation
	if level != sql.LevelDefault {
		begin += " ISOLATION LEVEL " + strings.ToUpper(level.String())
	}
	if options.ReadOnly {
		begin += " READ ONLY"
	}
	queries := pgx.TxOptions{BeginQuery: begin}
	if c.alone {
		queries = pgx.TxOptions{BeginQuery: c.bracket.OpenWith(begin), CommitQuery: postgresql.Commit}
	}
	var err error
	if c.tx, err = c.conn.BeginTx(ctx, queries); err == nil && !c.alone {
		err = c.bracket.Open(c.counting(ctx), level)
	}
	if err != nil {
		c.Release()
		return nil, err
	}
	return c, nil
}

func (c *branchConn) idle() bool {
	return !c.conn.PgConn().IsBusy() && c.conn.PgConn().TxStatus() == 'I'
}

func (c *branchConn) counting(ctx context.Context) postgresql.Exec {
	return func(statements string) (int64, error) {
		tag, err := c.tx.Exec(ctx, statements)
		return tag.RowsAffected(), err
	}
}

func (c *branchConn) HasWritten(ctx context.Context) (bool, error) {
	if c.wrote {
		return true, nil
	}
	written, err := c.bracket.HasWritten(c.counting(ctx))
	if err == nil && !written && c.alone {
		_, err = c.tx.Exec(ctx, c.bracket.OpenWith("")) // The commit releases the savepoint again.
	}
	return written, err
}

func (c *branchConn) End(ctx context.Context) error {
	if pg := c.conn.PgConn(); c.alone && !pg.IsClosed() && !pg.IsBusy() && pg.TxStatus() == 'T' {
		return nil
	}
	return c.bracket.Close(c.counting(ctx))
}

func (c *branchConn) Commit(ctx context.Context) (rejected bool, err error) {
	err = c.tx.Commit(ctx)
	c.bracket.Note(err)
	return c.bracket.Ended || postgresql.IsRejection(err) && c.conn.Ping(ctx) == nil, err
}

func (c *branchConn) Adopt(fresh *assent.Branch) error {
	if !postgresql.Matches(fresh.Begin) {
		return errNotPostgreSQL
	}
	c.branch = *fresh
	return nil
}

func (c *branchConn) Prepare(ctx context.Context) error {
	if err := c.bracket.Prepare(c.counting(ctx), c.branch.Prepare); errors.Is(err, pgx.ErrTxClosed) {
		return fmt.Errorf("the block must not call Commit or Rollback: %w", err)
	} else if err != nil {
		return err
	}
	c.prepared = true
	// The branch has left the connection, so this only ends the pgx.Tx.
	return c.tx.Rollback(ctx)
}

func (c *branchConn) Rollback(ctx context.Context) error {
	c.bracket.Verify(c.counting(ctx))
	err := c.tx.Rollback(ctx)
	if c.prepared {
		err = postgresql.Withdraw(func(statement string) (int64, error) {
			tag, err := c.conn.Exec(ctx, statement)
			return tag.RowsAffected(), err
		}, c.branch.Name)
	}
	if c.bracket.Ended {
		return postgresql.ErrEnded
	}
	return err
}

func (c *branchConn) Release() {
	if !c.idle() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = c.conn.Close(ctx)
	}
	c.release()
}
