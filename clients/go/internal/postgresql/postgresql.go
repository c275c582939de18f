// Package postgresql has the statements that both adapters run in PostgreSQL.
//
// A savepoint encloses the block, and shows afterwards whether the transaction is still the same. Where possible, a
// cursor also makes COMMIT fail. docs/internals/databases.md explains both.
package postgresql

import (
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"

	"assent.example/assent/internal/rules"
)

const (
	// ForbidCommit makes a later COMMIT roll back. It takes the transaction's snapshot.
	ForbidCommit = rules.ForbidCommit
	// AllowCommit undoes ForbidCommit.
	AllowCommit = "CLOSE assent_block"
	savepoint   = "SAVEPOINT assent_block"
	// Commit closes a bracket from OpenWith, and commits. Pass its error to Note.
	Commit = "RELEASE " + savepoint + "; COMMIT"
	// LevelTooHigh is the SQLSTATE of the division by zero in requireReadCommitted.
	LevelTooHigh         = "22012"
	requireReadCommitted = "SELECT 1 / (NOT EXISTS (" + rules.IsAboveReadCommitted + "))::int"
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
	Ended  bool
	open   bool
	closed bool
	mark   string // the statement that marks the transaction and a semicolon, or ""
}

const (
	minMark = 1 << 52
	maxPID  = 1 << 22 // A pooler announces a random number of 31 or 32 bits in place of a process id.
)

var hasSeenPooler atomic.Bool

// NewMark returns a random number that identifies a session in any kind of server.
func NewMark() uint64 { return minMark + rand.Uint64N(minMark) }

// AskForPooler precedes the first transaction of a connection or a pool, because a pooler's random number can look like
// a process id.
func AskForPooler(exec Exec, pid uint64) error {
	if pid == 0 || pid > maxPID || hasSeenPooler.Load() {
		return nil
	}
	rows, err := exec(fmt.Sprintf(rules.IsOwnProcess, fmt.Sprint(pid)))
	if err == nil && rows == 0 {
		hasSeenPooler.Store(true)
	}
	return err
}

// MarkUnlessDirect precedes the opening. It takes the process id that the driver has, or 0, and returns the mark that
// the transaction will show, or 0.
func (b *Bracket) MarkUnlessDirect(pid uint64) uint64 {
	if pid > maxPID {
		hasSeenPooler.Store(true)
	} else if pid != 0 && !hasSeenPooler.Load() {
		return 0
	}
	mark := NewMark()
	b.mark = fmt.Sprintf(rules.ShowMark, fmt.Sprint(mark)) + "; "
	return mark
}

// Begin returns the statement that begins a transaction.
func Begin(options sql.TxOptions) string {
	begin := "BEGIN"
	if options.Isolation != sql.LevelDefault {
		begin += " ISOLATION LEVEL " + strings.ToUpper(options.Isolation.String())
	}
	if options.ReadOnly {
		begin += " READ ONLY"
	}
	return begin
}

// Open sends the prefix in the same request, which begins the transaction unless the driver has done so. Above READ
// COMMITTED, the snapshot must be left to the block's first query. If the session's default turns out to be such a
// level, the transaction therefore begins again without the cursor.
func (b *Bracket) Open(exec Exec, prefix string, level sql.IsolationLevel) error {
	b.open = true
	prefix += b.mark
	statements := prefix + savepoint
	if level <= sql.LevelReadCommitted {
		higher, err := exec(prefix + ForbidCommit + "; " + savepoint + "; " + rules.IsAboveReadCommitted)
		if b.ForbidsCommit = higher == 0; err != nil || b.ForbidsCommit {
			return err
		}
		statements = "ROLLBACK AND CHAIN; " + b.mark + savepoint
	}
	_, err := exec(statements)
	return err
}

// OpenWith replaces Open for a request whose result is hidden. It extends BEGIN, and does not forbid a commit.
func (b *Bracket) OpenWith(begin string) string {
	b.open = true
	return begin + "; " + b.mark + savepoint
}

// OpenForbidding is like OpenWith, but forbids a commit. Above READ COMMITTED, the request fails with LevelTooHigh.
func (b *Bracket) OpenForbidding(begin string) string {
	b.ForbidsCommit = true
	return b.OpenWith(begin+"; "+ForbidCommit) + "; " + requireReadCommitted
}

// closeWith closes the bracket if necessary, and runs the statements in the same round trip.
func (b *Bracket) closeWith(exec Exec, statements string) (int64, error) {
	if !b.closed {
		if b.ForbidsCommit {
			statements = AllowCommit + "; " + statements
		}
		statements = "RELEASE " + savepoint + "; " + statements
	}
	b.closed = true
	count, err := exec(statements)
	b.Note(err)
	return count, err
}

// Close checks that the block's transaction is intact, and allows a commit.
func (b *Bracket) Close(exec Exec) (err error) {
	if !b.closed {
		_, err = b.closeWith(exec, "SELECT 1")
	}
	return err
}

// HasWritten closes the bracket, and asks whether the transaction has written or locked a row.
func (b *Bracket) HasWritten(exec Exec) (bool, error) {
	count, err := b.closeWith(exec, rules.HasOnlyRead)
	return count != 1, err
}

// Prepare prepares the branch. If the driver has a transaction of its own, Prepare then begins an empty one for the
// driver's rollback to end. The driver therefore never sees an unexpected state.
func (b *Bracket) Prepare(exec Exec, statements []string, driverHasTx bool) error {
	request := strings.Join(statements, "; ")
	if driverHasTx {
		request += "; BEGIN"
	}
	_, err := b.closeWith(exec, request)
	return err
}

// Verify precedes a rollback, and sets Ended. It also works in a transaction that has failed.
func (b *Bracket) Verify(exec Exec) {
	if b.open {
		_, err := exec("ROLLBACK TO " + savepoint)
		b.Note(err)
	}
}

// Note records the result of a statement that refers to the savepoint.
func (b *Bracket) Note(err error) {
	const inFailedTransaction, noTransaction, noSavepoint = "25P02", "25P01", "3B001"
	state := State(err)
	b.open = state == inFailedTransaction
	// A sql.Tx does not show whether it was committed or rolled back.
	b.Ended = b.Ended || state == noTransaction || state == noSavepoint ||
		!b.ForbidsCommit && errors.Is(err, sql.ErrTxDone)
}

// IsRejection reports whether an error proves that its statement had no effect, provided that the session survives.
func IsRejection(err error) bool { return !rules.InconclusiveState.MatchString(State(err)) }

// Matches reports whether these statements begin a branch in PostgreSQL.
func Matches(begin []string) bool { return len(begin) == 1 && begin[0] == "BEGIN" }

// RollbackPrepared returns the statement that rolls a prepared branch back.
func RollbackPrepared(name string) string { return "ROLLBACK PREPARED '" + name + "'" }

// Withdraw rolls a branch back if it is still prepared.
func Withdraw(exec Exec, name string) error {
	count, err := exec(fmt.Sprintf(rules.IsPrepared, name))
	if count > 0 {
		_, err = exec(RollbackPrepared(name))
	}
	return err
}

// State returns the SQLSTATE of a driver's error, or "".
func State(err error) string {
	var coded interface{ SQLState() string }
	if errors.As(err, &coded) {
		return coded.SQLState()
	}
	return ""
}
