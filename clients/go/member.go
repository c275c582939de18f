package assent

import (
	"sync/atomic"

	"assent.example/assent/internal/branch"
	"assent.example/assent/internal/postgresql"
	"assent.example/assent/internal/rules"
)

// member is the block's branch in one database. It sees each statement of the application, whatever the driver.
type member struct {
	Database string `json:"database"`
	branch.Session
	Branch string `json:"branch,omitempty"` // The watchdog's mutex guards it.

	block *Block
	conn  branch.Conn
	xa    *xaBranch // It is nil in PostgreSQL.

	// The scope's mutex guards these fields while the block is open. The times count the block's statements from 1.
	firstAt, enteredAt int
	hasWritten         bool
	hasFailed          bool // A statement has returned an error, so the transaction may be lost.

	template     *template // It is set if the branch is to be prepared.
	overlaps     bool      // The commit request does not wait for the prepare.
	isLeft       bool      // The block must not roll the branch back.
	isRolledBack bool
	isPreparing  atomic.Bool
	isPrepared   atomic.Bool
}

func (m *member) Before(statement string) error {
	b := m.block
	if m.xa == nil && postgresql.EndsTransaction(statement) {
		return m.RefuseEnd() // The other servers refuse that themselves.
	}
	b.scope.mutex.Lock()
	defer b.scope.mutex.Unlock()
	if !b.scope.is(stateOpen) {
		return invalid("in %s, the block has ended; finish its statements before it returns", m.Database)
	}
	if b.statements++; m.firstAt == 0 {
		m.firstAt = b.statements
	}
	if (m.enteredAt == 0 || len(b.savepoints) > 0) && enters(statement) {
		if m.enteredAt == 0 {
			m.enteredAt = b.statements
		}
		if len(b.savepoints) > 0 {
			b.steps = append(b.steps, &step{database: m.Database})
		}
	}
	return nil
}

func (m *member) After(statement string, hasRows bool, err error) {
	b, commands := m.block, savepointCommands(statement, m.xa == nil)
	b.scope.mutex.Lock()
	defer b.scope.mutex.Unlock()
	m.hasFailed = m.hasFailed || err != nil
	if !m.hasWritten && !b.options.ReadOnly && (m.xa != nil || hasRows && err == nil) {
		m.hasWritten = rules.WritingStatement.MatchString(statement)
	}
	for _, command := range commands {
		// The statement that has failed may have followed a savepoint in the same request.
		if b.scope.is(stateOpen) && (err == nil || command.verb == setSavepoint && !command.isLast) {
			b.follow(m.Database, command)
		}
	}
}

func (m *member) RefuseEnd() error {
	return m.block.scope.fail(&Error{Kind: ErrAborted, Reason: "PREPARE_FAILED", Message: "in " + m.Database +
		", COMMIT and ROLLBACK are not allowed inside an atomic block; return from the block instead"})
}
