// Package postgresql has the statements that both adapters run in PostgreSQL.
//
// A savepoint encloses the block, and shows afterwards whether the transaction is still the same. Where possible, a
// cursor also makes COMMIT fail. docs/internals/databases.md explains both.
package postgresql

import (
	"database/sql"
	"errors"
	"strings"
)

const (
	// ForbidCommit makes a later COMMIT roll back. It takes the transaction's snapshot.
	ForbidCommit = "DECLARE assent_block CURSOR WITH HOLD FOR " +
		"SELECT pg_catalog.current_setting('COMMIT is not allowed inside an atomic block')"
	// AllowCommit undoes ForbidCommit.
	AllowCommit = "CLOSE assent_block"
	savepoint   = "SAVEPOINT assent_block"
)

// ErrEnded means that the block has ended the transaction itself.
var ErrEnded = errors.New("the block ended its transaction, so some of its statements may have committed")

// Exec sends statements as one message, and returns the row count of the last.
type Exec func(statements string) (int64, error)

// Bracket runs the statements before and after one block.
type Bracket struct {
	// ForbidsCommit says whether ForbidCommit is in force.
	ForbidsCommit bool
	// Ended says whether the block was found to have ended the transaction.
	Ended bool
	open  bool
}

// Open follows BEGIN. Above READ COMMITTED, the snapshot must be left to the block's first query. If the session's
// default turns out to be such a level, the transaction therefore begins again without the cursor.
func (b *Bracket) Open(exec Exec, level sql.IsolationLevel) error {
	b.open = true
	statements := savepoint
	if level <= sql.LevelReadCommitted {
		higher, err := exec(ForbidCommit + "; " + savepoint +
			"; SELECT 1 WHERE pg_catalog.current_setting('transaction_isolation') NOT LIKE 'read %'")
		if b.ForbidsCommit = higher == 0; err != nil || b.ForbidsCommit {
			return err
		}
		statements = "ROLLBACK AND CHAIN; " + savepoint
	}
	_, err := exec(statements)
	return err
}

// Prepare prepares the branch. It then begins an empty transaction, which the driver's own rollback ends. The driver
// therefore never sees an unexpected state.
func (b *Bracket) Prepare(exec Exec, statements []string) error {
	closing := "RELEASE " + savepoint + "; "
	if b.ForbidsCommit {
		closing += AllowCommit + "; "
	}
	return b.note(exec(closing + strings.Join(statements, "; ") + "; BEGIN"))
}

// Verify precedes a rollback, and sets Ended. It also works in a transaction that has failed.
func (b *Bracket) Verify(exec Exec) {
	if b.open {
		_ = b.note(exec("ROLLBACK TO " + savepoint))
	}
}

func (b *Bracket) note(_ int64, err error) error {
	const inFailedTransaction, noTransaction, noSavepoint = "25P02", "25P01", "3B001"
	state := State(err)
	b.open = state == inFailedTransaction
	// A sql.Tx does not show whether it was committed or rolled back.
	b.Ended = b.Ended || state == noTransaction || state == noSavepoint ||
		!b.ForbidsCommit && errors.Is(err, sql.ErrTxDone)
	return err
}

// Matches reports whether these statements begin a branch in PostgreSQL.
func Matches(begin []string) bool { return len(begin) == 1 && begin[0] == "BEGIN" }

// RollbackPrepared returns the statement that rolls a prepared branch back.
func RollbackPrepared(name string) string { return "ROLLBACK PREPARED '" + name + "'" }

// State returns the SQLSTATE of a driver's error, or "".
func State(err error) string {
	var coded interface{ SQLState() string }
	if errors.As(err, &coded) {
		return coded.SQLState()
	}
	return ""
}
