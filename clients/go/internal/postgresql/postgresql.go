// Package postgresql has the operations that both adapters run in PostgreSQL.
//
// A savepoint encloses the block, and shows afterwards whether the transaction is still the same.
// docs/internals/databases.md explains it.
package postgresql

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"

	"assent.example/assent/internal/branch"
	"assent.example/assent/internal/rules"
)

const (
	savepoint = "SAVEPOINT assent_block"
	minMark   = 1 << 52
	maxPID    = 1 << 22 // A pooler announces a random number of 31 or 32 bits in place of a process id.
)

// ErrEnded means that the block has ended the transaction itself.
var ErrEnded = errors.New("the block ended its transaction, so some of its statements may have committed")

// NewMark returns a random number that identifies a session in any kind of server.
func NewMark() uint64 { return minMark + rand.Uint64N(minMark) }

// Pooler remembers for one pool of the application whether its connections lead to a pooler.
type Pooler struct{ wasAsked, isSeen atomic.Bool }

// Branch is a block's transaction.
type Branch struct {
	// Exec sends statements as one message, and returns the row count of the last.
	Exec func(ctx context.Context, statements string) (int64, error)
	// Start begins the transaction, and sends the statements in it. It returns the driver's object if that must end it.
	Start  func(ctx context.Context, statements string) (driver.Tx, error)
	Pooler *Pooler
	// Session has the process id that the driver knows, or 0. Begin may replace it with a mark.
	Session branch.Session
	// IsIdle says whether the connection is known to be outside any transaction.
	IsIdle bool

	outer        driver.Tx
	hasSavepoint bool
	cursors      int    // the number of calls of ForbidCommit
	wasEnded     bool   // The block was found to have ended the transaction.
	prepared     string // the name, after the prepare
}

// BeginStatement returns the statement that begins a transaction.
func BeginStatement(options sql.TxOptions) string {
	begin := "BEGIN"
	if options.Isolation != sql.LevelDefault {
		begin += " ISOLATION LEVEL " + strings.ToUpper(options.Isolation.String())
	}
	if options.ReadOnly {
		begin += " READ ONLY"
	}
	return begin
}

// Begin takes no snapshot. It asks once for a pooler, whose random number can look like a process id.
func (b *Branch) Begin(ctx context.Context) (err error) {
	pid, statements := b.Session.Number, savepoint
	if pid > maxPID {
		b.Pooler.isSeen.Store(true)
	} else if pid != 0 && !b.Pooler.wasAsked.Load() {
		rows, err := b.Exec(ctx, fmt.Sprintf(rules.IsOwnProcess, fmt.Sprint(pid)))
		if err != nil {
			return err
		}
		b.Pooler.isSeen.CompareAndSwap(false, rows == 0)
		b.Pooler.wasAsked.Store(true)
	}
	if pid == 0 || b.Pooler.isSeen.Load() {
		b.Session.Number, b.Session.Mark = 0, NewMark()
		statements = fmt.Sprintf(rules.ShowMark, fmt.Sprint(b.Session.Mark)) + "; " + savepoint
	}
	b.outer, err = b.Start(ctx, statements)
	b.hasSavepoint = err == nil
	return err
}

// ForbidCommit makes a COMMIT fail. Each call declares a cursor, because a rollback to a savepoint may have closed one.
func (b *Branch) ForbidCommit(ctx context.Context) error {
	b.cursors++
	_, err := b.Exec(ctx, strings.Replace(rules.ForbidCommit, "assent_block", fmt.Sprint("assent_block_", b.cursors), 1))
	return err
}

// check sends the statements, which run only if the block's transaction is intact.
func (b *Branch) check(ctx context.Context, statements string) (int64, error) {
	if b.cursors > 0 {
		statements, b.cursors = "CLOSE ALL; "+statements, 0
	}
	if b.hasSavepoint {
		statements = "RELEASE " + savepoint + "; " + statements
	}
	count, err := b.Exec(ctx, statements)
	b.note(err)
	return count, err
}

// note records the result of a statement that refers to the savepoint.
func (b *Branch) note(err error) {
	const inFailedTransaction, noTransaction, noSavepoint = "25P02", "25P01", "3B001"
	state := State(err)
	b.hasSavepoint = state == inFailedTransaction
	b.wasEnded = b.wasEnded || state == noTransaction || state == noSavepoint
}

// HasWritten also returns true after a row lock.
func (b *Branch) HasWritten(ctx context.Context) (bool, error) {
	count, err := b.check(ctx, rules.HasOnlyRead)
	return count != 1, err
}

// Prepare leaves an empty transaction to the driver's object, so that the driver never sees an unexpected state.
func (b *Branch) Prepare(ctx context.Context, name string, statements []string) error {
	request := strings.Join(statements, "; ")
	if b.outer != nil {
		request += "; BEGIN"
	}
	_, err := b.check(ctx, request)
	if err == nil && b.outer != nil {
		err = b.outer.Rollback()
	}
	if b.IsIdle = err == nil; b.IsIdle {
		b.prepared = name
	}
	return err
}

// Commit takes one request, unless the driver's object must commit.
func (b *Branch) Commit(ctx context.Context) (rejected bool, err error) {
	if b.outer == nil {
		_, err = b.check(ctx, "COMMIT")
	} else if _, err = b.check(ctx, "SELECT 1"); err != nil {
		return true, err
	} else {
		err = b.outer.Commit()
	}
	var unsent interface{ SafeToRetry() bool }
	if b.wasEnded || b.hasSavepoint || errors.As(err, &unsent) && unsent.SafeToRetry() {
		return true, err
	} else if isRejection(err) {
		_, lost := b.Exec(ctx, ";")
		rejected = lost == nil
	}
	b.IsIdle = err == nil || rejected
	return rejected, err
}

// Rollback returns ErrEnded if the transaction is no longer the block's. That check also works after an error.
func (b *Branch) Rollback(ctx context.Context) (err error) {
	if b.prepared != "" {
		count, err := b.Exec(ctx, fmt.Sprintf(rules.IsPrepared, b.prepared))
		if count > 0 {
			_, err = b.Exec(ctx, "ROLLBACK PREPARED '"+b.prepared+"'")
		}
		b.IsIdle = err == nil || isRejection(err) // Assent may have ended the branch meanwhile.
		return err
	} else if b.IsIdle {
		return nil
	} else if b.hasSavepoint {
		_, err = b.Exec(ctx, "ROLLBACK TO "+savepoint)
		b.note(err)
	}
	if b.outer != nil {
		err = b.outer.Rollback()
	} else {
		_, err = b.Exec(ctx, "ROLLBACK")
	}
	if b.IsIdle = err == nil; b.wasEnded {
		return ErrEnded
	}
	return err
}

// isRejection reports whether an error proves that its statement had no effect, provided that the session survives.
func isRejection(err error) bool {
	return err != nil && !rules.InconclusiveState.MatchString(State(err))
}

// State returns the SQLSTATE of a driver's error, or "".
func State(err error) string {
	var coded interface{ SQLState() string }
	if errors.As(err, &coded) {
		return coded.SQLState()
	}
	return ""
}
