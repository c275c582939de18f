// Package branch has the interfaces between an atomic block and the drivers.
package branch

import (
	"context"
	"database/sql"
)

// Database is the application's pool, or its single connection.
type Database interface {
	// Check returns an error if a block could not see the statements on it.
	Check() error
	// Pool returns the current state of the pool.
	Pool() Pool
	// Take takes a connection for a branch. After an error, it holds none.
	Take(ctx context.Context, watcher Watcher, options sql.TxOptions) (Conn, error)
}

// Pool describes the source of a database's connections.
type Pool struct {
	IsSingle     bool // It is one connection, on which the application may send statements directly.
	Size         int  // It is 0 if the pool has no limit.
	IsConnecting bool
}

// Operations are the steps in the life of a branch, apart from an interrupt.
type Operations interface {
	// Begin begins the branch.
	Begin(ctx context.Context) error
	// HasWritten asks the server. If in doubt, it returns true.
	HasWritten(ctx context.Context) (bool, error)
	// Prepare sends the gateway's statements, which detach the branch from the connection.
	Prepare(ctx context.Context, name string, statements []string) error
	// Commit commits a branch that is not prepared. If rejected is true, the error proves that nothing has committed.
	Commit(ctx context.Context) (rejected bool, err error)
	// Rollback rolls the branch back, whether or not it is prepared.
	Rollback(ctx context.Context) error
}

// Conn is the connection of a branch.
type Conn interface {
	Operations
	// Interrupt cancels the running statement, or else ends the session. Any goroutine may call it.
	Interrupt(ctx context.Context, endsSession bool) error
	// Session follows Begin.
	Session() Session
	// Execute sends a statement that the watcher does not see.
	Execute(ctx context.Context, statement string) error
	// Release returns the connection to its owner, or discards it if its state is uncertain.
	Release()
}

// Session identifies the server's end of a connection by one of two numbers. docs/internals/deadlocks.md explains them.
type Session struct {
	Number uint64 `json:"session,omitempty"`
	Mark   uint64 `json:"mark,omitempty"`
	Driver string `json:"-"` // the import path
}

// Watcher is the block's side of a connection. The driver shows it each statement of the application.
type Watcher interface {
	// Before returns an error if the statement must not be sent.
	Before(statement string) error
	// After follows each statement that Before has allowed. hasRows is false if it is known to have changed no row.
	After(statement string, hasRows bool, err error)
	// RefuseEnd fails the block, because the application has tried to end its transaction.
	RefuseEnd() error
}

// AdmittedKey has the value true in a context from assent.Outside, and in that of a statement that a pool has checked.
type AdmittedKey struct{}
