package assent

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"assent.example/assent/internal/postgresql"
	"assent.example/assent/internal/rules"
)

// plainRollback ignores the completion_type of a session.
const plainRollback = "ROLLBACK AND NO CHAIN NO RELEASE"

var errKeptWrites = errors.New("writes to non-transactional tables cannot be rolled back")

// xaBranch is a block's transaction in MariaDB or MySQL. Unless it says otherwise, a method needs the connection's lock.
type xaBranch struct {
	conn  *sqlConn
	name  branchName
	mark  uint64
	level sql.IsolationLevel
	outer driver.Tx // the transaction of a driver's wrapper, or nil
	kill  func()    // It ends the session in the background. Any goroutine may call it.

	countsWrites  bool // It can later prove that it has only read.
	writesBefore  []string
	hasSharedRead bool
	hasGapRead    bool
	keepsWrites   bool // It may have writes that a rollback does not undo.

	isActive bool // XA END has not been sent.
	isIdle   bool // The connection is known to have neither a transaction nor the mark.
	// The prepare was sent to MySQL, and may have succeeded even if it has reported an error. The session must not roll
	// it back before this time.
	restsUntil time.Time
}

func (c *sqlConn) newXABranch(ctx context.Context) (*xaBranch, error) {
	m, b := c.member, c.member.block
	x := &xaBranch{conn: c, mark: postgresql.NewMark(), level: c.options.Isolation}
	x.countsWrites = len(b.databases) > 1 && !c.options.ReadOnly
	x.kill = sync.OnceFunc(func() { go c.killApart(context.Background(), "CONNECTION") })
	if b.lessons.keepsLocks {
		x.level = sql.LevelSerializable
	}
	var err error
	x.name, err = b.client.deriveName(ctx, nameKey{m.Database, b.options.within}, b.idKnown.Load() && !c.options.ReadOnly)
	if x.name.from != nil {
		m.Branch = x.name.text
	}
	return x, err
}

func (x *xaBranch) command(verb string) string { return "XA " + verb + " '" + x.name.text + "'" }

func (x *xaBranch) Begin(ctx context.Context) (err error) {
	var statements []string
	if server := x.conn.server.Load(); packageOf(server.contextConn) != mysqlDriver {
		// This statement fails in an open transaction, which the wrapper's BeginTx would commit implicitly.
		if _, err = x.conn.exec(ctx, "SET TRANSACTION READ WRITE"); err != nil {
			return err
		} else if x.outer, err = server.BeginTx(x.conn.life, driver.TxOptions{}); err != nil {
			return err
		}
		statements = append(statements, plainRollback) // XA START fails inside that transaction.
	}
	if x.level == sql.LevelSerializable {
		statements = append(statements, rules.KeepLocks)
	} else if x.level != sql.LevelDefault {
		statements = append(statements, "SET TRANSACTION ISOLATION LEVEL "+strings.ToUpper(x.level.String()))
	}
	if x.conn.options.ReadOnly {
		statements = append(statements, "SET TRANSACTION READ ONLY")
	}
	statements = append(statements, x.command("START"), fmt.Sprintf(rules.TakeMark, fmt.Sprint(x.mark)))
	if x.countsWrites {
		statements = append(statements, rules.CountWrites)
	}
	x.writesBefore, err = x.run(ctx, statements...)
	x.isActive = err == nil
	return err
}

// hasCompounds reports whether the server is known to take several statements as one.
func (x *xaBranch) hasCompounds() bool {
	known := cmp.Or(x.conn.member.template, x.name.from)
	return known != nil && known.Compound
}

// canJoin reports whether run takes one request.
func (x *xaBranch) canJoin() bool {
	return x.hasCompounds() || x.conn.routed.connector.batches.Load() == batchesPass
}

// run sends the statements in as few requests as it can. The server skips those after the first error. It returns all
// values of the first result, also after an error.
func (x *xaBranch) run(ctx context.Context, statements ...string) (values []string, err error) {
	batches, text := &x.conn.routed.connector.batches, strings.Join(statements, "; ")
	switch known := batches.Load(); {
	case len(statements) == 1:
	case x.hasCompounds():
		return x.query(ctx, "BEGIN NOT ATOMIC "+text+"; END")
	case known != batchesFail:
		if values, err = x.query(ctx, text); err == nil {
			batches.Store(batchesPass)
		}
		if known == batchesPass || !slices.Contains(rules.BatchRefusals, errorNumber(err)) {
			return values, err
		}
		batches.Store(batchesFail)
	}
	for _, statement := range statements {
		more, err := x.query(ctx, statement)
		if values = append(values, more...); err != nil {
			return values, err
		}
	}
	return values, nil
}

func (x *xaBranch) query(ctx context.Context, text string) ([]string, error) {
	return x.conn.server.Load().values(ctx, text)
}

// finish sends the statements that end the branch, and releases the mark.
func (x *xaBranch) finish(ctx context.Context, statements ...string) (values []string, err error) {
	release := fmt.Sprintf(rules.ReleaseMark, fmt.Sprint(x.mark))
	if x.canJoin() {
		values, err = x.run(ctx, append(statements, release)...)
		x.isIdle = err == nil
	} else if values, err = x.run(ctx, statements...); err == nil {
		_, failure := x.conn.exec(ctx, release)
		x.isIdle = failure == nil
	}
	if err == nil && x.outer != nil {
		x.isIdle, x.outer = x.outer.Rollback() == nil && x.isIdle, nil
	}
	return values, err
}

func (x *xaBranch) HasWritten(ctx context.Context) (bool, error) {
	if len(x.writesBefore) == 0 {
		return !x.conn.options.ReadOnly, nil
	}
	writes, err := x.query(ctx, rules.CountWrites)
	return !slices.Equal(writes, x.writesBefore), err
}

// end fails if the server has rolled the branch back.
func (x *xaBranch) end(ctx context.Context) (err error) {
	if x.isActive {
		x.isActive = false
		_, err = x.conn.exec(ctx, x.command("END"))
	}
	return err
}

func (x *xaBranch) Commit(ctx context.Context) (rejected bool, err error) {
	statements := []string{x.command("COMMIT") + " ONE PHASE"}
	if x.isActive && x.canJoin() {
		statements = slices.Insert(statements, 0, x.command("END"))
	} else if err = x.end(ctx); err != nil {
		return true, err
	}
	_, err = x.finish(ctx, statements...)
	return slices.Contains(rules.XARejections, errorNumber(err)), err
}

// checkPrepare fails if the branch's name is outdated, or if its prepare would free a lock. It takes the lock itself.
func (x *xaBranch) checkPrepare(ctx context.Context) error {
	m, b := x.conn.member, x.conn.member.block
	if err := x.name.check(m.template); err != nil {
		return b.prepareFailed(m.Database, err)
	} else if m.template.KeepsLocks || !x.hasSharedRead && !x.hasGapRead {
		return nil
	}
	level := strings.ReplaceAll(strings.ToUpper(x.level.String()), " ", "-")
	if x.level == sql.LevelDefault {
		if err := x.conn.locked(ctx, func(ctx context.Context) error {
			values, err := x.query(ctx, rules.SessionIsolation)
			level = append(values, "")[0]
			return err
		}); err != nil {
			return b.prepareFailed(m.Database, err)
		}
	}
	if level == "SERIALIZABLE" || !x.hasSharedRead && level != "REPEATABLE-READ" {
		return nil
	}
	failure := b.failure(ErrAborted, "LOCK_NOT_KEPT", fmt.Sprintf(rules.LockAdvice, m.Database), nil)
	failure.isRepeatable, b.lessons.keepsLocks = true, true
	return failure
}

func (x *xaBranch) Prepare(ctx context.Context, _ string, statements []string) error {
	m := x.conn.member
	warnings, err := x.finish(ctx, statements...)
	x.keepsWrites = x.keepsWrites || len(warnings) > 0
	if rest := m.template.RestMs; rest > 0 {
		x.restsUntil = time.Now().Add(time.Duration(rest) * time.Millisecond)
	}
	if err != nil && m.overlaps && len(statements) > 1 { // Only a compound statement has a handler.
		_, _ = x.conn.exec(ctx, statements[len(statements)-1])
	}
	return err
}

func (x *xaBranch) noteWarnings(warnings []string) {
	for _, number := range rules.IncompleteRollback {
		x.keepsWrites = x.keepsWrites || slices.Contains(warnings, strconv.Itoa(number))
	}
}

func (x *xaBranch) Rollback(ctx context.Context) error {
	c, isPrepared := x.conn, x.conn.member.isPrepared.Load()
	if !isPrepared {
		// The server rejects ROLLBACK inside a branch, and its error replaces any older warnings. XA END fails if the
		// branch has already ended or was rolled back after a deadlock.
		_, _ = c.exec(ctx, plainRollback)
		if _, err := c.exec(ctx, x.command("END")); err == nil {
			x.restsUntil = time.Time{}
		}
	}
	if !x.restsUntil.IsZero() {
		if c.member.block.client.rollBackPrepared(ctx, x.name.text) {
			return nil
		}
		time.Sleep(time.Until(x.restsUntil))
		// The wait may have used up the time of a client with a short timeout.
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), killTimeout)
		defer cancel()
	}
	if !isPrepared {
		warnings, err := x.finish(ctx, x.command("ROLLBACK"), "SHOW WARNINGS")
		x.noteWarnings(warnings)
		return err
	}
	_, err := c.exec(ctx, x.command("ROLLBACK"))
	if err != nil && !slices.Contains(rules.XAGone, errorNumber(err)) {
		// A detached branch can be completed only in autocommit mode. The connection is discarded afterwards.
		x.isIdle = false
		if _, err = c.exec(ctx, "SET autocommit = 1"); err == nil {
			_, err = c.exec(ctx, x.command("ROLLBACK"))
		}
	}
	return err
}

// noteResult takes a statement of the application, and the number of its rows, of which two are enough.
//
// To interrupt a statement, the driver only closes its socket. The server does not notice that while the statement
// waits for a lock, so the branch would keep its own locks.
func (x *xaBranch) noteResult(statement string, rows int64, err error) {
	if errorNumber(err) == errDeadlock {
		ctx, cancel := context.WithTimeout(x.conn.life, killTimeout)
		defer cancel()
		warnings, _ := x.query(ctx, "SHOW WARNINGS")
		x.noteWarnings(warnings)
	} else if err != nil && x.conn.server.Load().isBroken() {
		x.kill()
	} else if err == nil && mentions(statement, "SHARE", "UPDATE") {
		x.hasSharedRead = x.hasSharedRead || rules.SharedRead.MatchString(statement)
		x.hasGapRead = x.hasGapRead || mayLockGaps(statement) &&
			(rows == 0 || rules.RangeRead.MatchString(statement) || rows > 1 && !rules.ListingRead.MatchString(statement))
	}
}
