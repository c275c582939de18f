// Package assentpgx lets the atomic blocks of package assent use pgx's native interface.
package assentpgx

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync/atomic"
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
	switch conn := block.Conn(database).(type) {
	case *branchConn:
		return blockTx{conn.tx, conn}
	case assent.FailedConn:
		return failedTx{err: conn.Err}
	}
	panic(fmt.Sprintf("assentpgx: the database %q does not use pgx", database))
}

// blockTx keeps the block from ending its transaction.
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

func (t blockTx) Exec(ctx context.Context, statements string, arguments ...any) (pgconn.CommandTag, error) {
	t.conn.noteEntry(true)
	tag, err := t.Tx.Exec(ctx, postgresql.Guard(statements), arguments...)
	t.conn.wrote = t.conn.wrote || rules.ChangedRows.MatchString(tag.String())
	return tag, err
}

func (t blockTx) Prepare(ctx context.Context, name, statement string) (*pgconn.StatementDescription, error) {
	return t.Tx.Prepare(ctx, name, postgresql.Guard(statement))
}

func (t blockTx) Query(ctx context.Context, query string, arguments ...any) (pgx.Rows, error) {
	t.conn.noteEntry(true)
	rows, err := t.Tx.Query(ctx, postgresql.Guard(query), arguments...)
	if err == nil && rules.WritingStatement.MatchString(query) {
		t.conn.returning = rows
	}
	return rows, err
}

func (t blockTx) QueryRow(ctx context.Context, query string, arguments ...any) pgx.Row {
	t.conn.noteEntry(true)
	row := t.Tx.QueryRow(ctx, postgresql.Guard(query), arguments...)
	if rules.WritingStatement.MatchString(query) {
		return writtenRow{row, t.conn}
	}
	return row
}

func (t blockTx) SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults {
	t.conn.noteEntry(true)
	for _, queued := range batch.QueuedQueries {
		queued.SQL = postgresql.Guard(queued.SQL)
	}
	return t.Tx.SendBatch(ctx, batch)
}

func (t blockTx) CopyFrom(ctx context.Context, table pgx.Identifier, columns []string,
	rows pgx.CopyFromSource) (int64, error) {
	t.conn.noteEntry(true)
	return t.Tx.CopyFrom(ctx, table, columns, rows)
}

func (t blockTx) Begin(ctx context.Context) (pgx.Tx, error) {
	t.conn.noteEntry(true)
	return t.Tx.Begin(ctx)
}

func (t blockTx) Conn() *pgx.Conn {
	t.conn.noteEntry(false)
	return t.Tx.Conn()
}

func (t blockTx) LargeObjects() pgx.LargeObjects {
	t.conn.noteEntry(false)
	return t.Tx.LargeObjects()
}

// writtenRow is the result of a statement with RETURNING.
type writtenRow struct {
	pgx.Row
	conn *branchConn
}

func (r writtenRow) Scan(targets ...any) error {
	err := r.Row.Scan(targets...)
	r.conn.wrote = r.conn.wrote || err == nil
	return err
}

const (
	// This key in a connection's custom data says whether its default level was last seen to be READ COMMITTED.
	readCommittedKey = "assent.readCommitted"
	// This one says whether the server was asked if a pooler is in between.
	wasAskedKey = "assent.wasAsked"
	endTimeout  = 10 * time.Second
)

var errNotPostgreSQL = errors.New("the participant's database is not PostgreSQL")

type database struct {
	pool *pgxpool.Pool
	conn *pgx.Conn
}

func (d database) PoolSize() (size int, isPool bool) {
	if d.pool == nil {
		return 0, false
	}
	return int(d.pool.Stat().MaxConns()), true
}

type branchConn struct {
	branch    assent.Branch
	conn      *pgx.Conn
	release   func()
	tx        pgx.Tx
	options   sql.TxOptions
	ended     chan struct{} // It exists after the prepare, and is closed when tx has ended.
	returning pgx.Rows      // the result of the last query that may have written
	wrote     bool          // The server has reported changed rows.
	alone     bool          // The bracket shares its round trips with BEGIN and COMMIT.
	mark      uint64
	isEnded   atomic.Bool
	bracket   postgresql.Bracket
	noteEntry func(isVisible bool)
}

func (c *branchConn) Observe(note func(isVisible bool)) { c.noteEntry = note }

// Session returns 0 behind a pooler, whose number would be another session's.
func (c *branchConn) Session() uint64 {
	if c.mark != 0 {
		return 0
	}
	return uint64(c.conn.PgConn().PID())
}

func (c *branchConn) Execute(ctx context.Context, statement string) error {
	_, err := c.conn.Exec(ctx, statement)
	return err
}

func (c *branchConn) Mark() uint64 { return c.mark }

func (c *branchConn) Driver() string { return "github.com/jackc/pgx/v5" }

func (c *branchConn) CancelStatement(ctx context.Context) error {
	return c.conn.PgConn().CancelRequest(ctx)
}

// EndSession closes only the socket, because another goroutine may be using the connection.
func (c *branchConn) EndSession() {
	c.isEnded.Store(true)
	_ = c.conn.PgConn().Conn().Close()
}

func (d database) Begin(ctx context.Context, branch assent.Branch, level sql.IsolationLevel) (assent.BranchConn, error) {
	conn, err := d.Reserve(ctx, &branch, sql.TxOptions{Isolation: level}, false)
	if err == nil {
		err = conn.(*branchConn).Start(ctx)
	}
	if err != nil {
		return nil, err
	}
	return conn, nil
}

func (d database) Reserve(ctx context.Context, branch *assent.Branch, options sql.TxOptions,
	alone bool) (assent.BranchConn, error) {
	c := &branchConn{options: options, alone: alone, noteEntry: func(bool) {}}
	if branch != nil {
		if err := c.Adopt(branch); err != nil {
			return nil, err
		}
	}
	return c, d.acquire(ctx, c)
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

func (c *branchConn) askForPooler(ctx context.Context) error {
	known := c.conn.PgConn().CustomData()
	if known[wasAskedKey] == true {
		return nil
	}
	err := postgresql.AskForPooler(func(query string) (int64, error) {
		tag, err := c.conn.Exec(ctx, query)
		return tag.RowsAffected(), err
	}, uint64(c.conn.PgConn().PID()))
	known[wasAskedKey] = err == nil
	return err
}

func (c *branchConn) Start(ctx context.Context) (err error) {
	if err = c.askForPooler(ctx); err != nil {
		c.Release()
		return err
	}
	c.mark = c.bracket.MarkUnlessDirect(uint64(c.conn.PgConn().PID()))
	switch begin := postgresql.Begin(c.options); {
	case c.alone:
		c.tx, err = c.conn.BeginTx(ctx, pgx.TxOptions{BeginQuery: c.bracket.OpenWith(begin), CommitQuery: postgresql.Commit})
	case c.options.Isolation > sql.LevelReadCommitted:
		err = c.begin(ctx, c.bracket.OpenWith(begin))
	case c.options.Isolation != sql.LevelDefault:
		err = c.begin(ctx, c.bracket.OpenForbidding(begin))
	default:
		err = c.beginAtDefault(ctx, begin)
	}
	if err != nil {
		c.Release()
	}
	return err
}

func (c *branchConn) begin(ctx context.Context, statements string) (err error) {
	c.tx, err = c.conn.BeginTx(ctx, pgx.TxOptions{BeginQuery: statements})
	return err
}

// beginAtDefault takes one request if the connection's last block ran at READ COMMITTED. pgx hides the result of that
// request, so only an error can show that the level has changed.
func (c *branchConn) beginAtDefault(ctx context.Context, begin string) error {
	known := c.conn.PgConn().CustomData()
	if known[readCommittedKey] == true {
		if err := c.begin(ctx, c.bracket.OpenForbidding(begin)); postgresql.State(err) != postgresql.LevelTooHigh {
			return err
		}
		begin = "ROLLBACK; " + begin
	}
	err := c.begin(ctx, begin)
	if err == nil {
		err = c.bracket.Open(c.counting(ctx), "", sql.LevelDefault)
	}
	known[readCommittedKey] = c.bracket.ForbidsCommit
	return err
}

func (c *branchConn) isInTransaction() bool {
	pg := c.conn.PgConn()
	return !pg.IsClosed() && !pg.IsBusy() && pg.TxStatus() == 'T'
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
	if c.wrote || c.returning != nil && rules.ChangedRows.MatchString(c.returning.CommandTag().String()) {
		return true, nil
	}
	written, err := c.bracket.HasWritten(c.counting(ctx))
	if err == nil && !written && c.alone {
		_, err = c.tx.Exec(ctx, c.bracket.OpenWith("")) // The commit releases the savepoint again.
	}
	return written, err
}

func (c *branchConn) End(ctx context.Context) error {
	if c.alone && c.isInTransaction() {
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

// Overlap declines if the prepare is bound to fail.
func (c *branchConn) Overlap(context.Context) bool { return c.isInTransaction() && !c.bracket.Ended }

func (c *branchConn) Prepare(ctx context.Context) error {
	if err := c.bracket.Prepare(c.counting(ctx), c.branch.Prepare, true); errors.Is(err, pgx.ErrTxClosed) {
		return fmt.Errorf("the block must not call Commit or Rollback: %w", err)
	} else if err != nil {
		return err
	}
	// The branch has left the connection, so this only ends the pgx.Tx. If it fails, pgx closes the connection.
	c.ended = make(chan struct{})
	go func() {
		defer close(c.ended)
		ctx, cancel := context.WithTimeout(ctx, endTimeout)
		defer cancel()
		_ = c.tx.Rollback(ctx)
	}()
	return nil
}

// awaitEnd waits until the connection is free, and reports whether the branch was prepared.
func (c *branchConn) awaitEnd() bool {
	if c.ended != nil {
		<-c.ended
	}
	return c.ended != nil
}

func (c *branchConn) Rollback(ctx context.Context) error {
	prepared := c.awaitEnd()
	c.bracket.Verify(c.counting(ctx))
	err := c.tx.Rollback(ctx)
	if prepared {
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
	if c.awaitEnd(); !c.idle() || c.isEnded.Load() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = c.conn.Close(ctx)
	}
	c.release()
}
