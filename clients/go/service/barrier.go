package service

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"
)

const (
	stepPrepare = "prepare"
	stepCommit  = "commit"
	stepAbort   = "abort"

	maxAttempts = 10
)

// barrier is one attempt to answer a call, in one database transaction. The row (id, 'prepare') orders the calls
// of a reservation, because every step begins by inserting or locking it.
type barrier struct {
	*Handler
	ctx    context.Context
	tx     *sql.Tx
	call   Call
	called bool // The service's function has been called.
}

// run returns the body of a successful response, a [Refusal], or another error.
//
// If InnoDB rolls back an insert for which two other calls wait, those calls deadlock. That happens before the
// service's function is called, so the victim can safely start again.
func (h *Handler) run(ctx context.Context, step string, call Call) (string, error) {
	for attempt := 1; ; attempt++ {
		b := barrier{Handler: h, ctx: ctx, call: call}
		result, err := b.attempt(step)
		if err == nil || b.called || !isConflict(err) || attempt == maxAttempts {
			return result, err
		}
		time.Sleep(rand.N(time.Millisecond << attempt))
	}
}

func (b *barrier) attempt(step string) (result string, err error) {
	if b.tx, err = b.config.DB.BeginTx(b.ctx, nil); err != nil {
		return "", err
	}
	defer b.tx.Rollback()
	switch step {
	case stepPrepare:
		result, err = b.prepare()
	case stepCommit:
		err = b.commit()
	case stepAbort:
		err = b.abort()
	}
	if err != nil {
		return "", err
	}
	return result, b.tx.Commit()
}

func (b *barrier) prepare() (string, error) {
	first, err := b.insert(stepPrepare)
	if err != nil {
		return "", err
	}
	var rows map[string]string
	if !first {
		if rows, err = b.read(); err != nil {
			return "", err
		}
	}
	// The age is checked last, because a concurrent purge may just have deleted the record of an abort.
	if b.expired() {
		return "", Refuse("the transaction is older than the service's retention")
	} else if has(rows, stepAbort) {
		return "", Refuse("the reservation has been aborted")
	} else if !first {
		return rows[stepPrepare], nil
	}

	var value any
	err = b.guarded(func() (err error) {
		value, err = b.config.Prepare(b.ctx, b.tx, b.call)
		return err
	})
	if err != nil || value == nil {
		return "", err
	}
	result, err := json.Marshal(value)
	if err != nil {
		return "", fmt.Errorf("cannot encode the result: %w", err)
	} else if len(result) > maxResultBytes {
		return "", fmt.Errorf("the result has %d bytes, which exceeds 64 KiB", len(result))
	}
	return string(result), b.storeResult(string(result))
}

func (b *barrier) commit() error {
	if err := b.lock(); err != nil {
		return err
	}
	switch rows, err := b.read(); {
	case err != nil:
		return err
	case has(rows, stepAbort):
		return Refuse("the reservation has been aborted")
	case has(rows, stepCommit), len(rows) == 0 && b.expired():
		return nil
	case !has(rows, stepPrepare):
		return Refuse("the reservation has not been prepared")
	}
	if first, err := b.insert(stepCommit); err != nil || !first {
		return err
	}
	return b.finish(b.config.Commit)
}

func (b *barrier) abort() error {
	unprepared, err := b.insert(stepPrepare)
	// The lock excludes a concurrent commit. In InnoDB, the insert has already taken a shared lock, and two calls
	// that upgraded it would deadlock.
	if err == nil && b.config.Dialect == PostgreSQL {
		err = b.lock()
	}
	if err != nil {
		return err
	}
	rows, err := b.read()
	switch {
	case err != nil:
		return err
	case has(rows, stepCommit):
		return Refuse("the reservation has been committed")
	case has(rows, stepAbort), len(rows) == 0: // If there are no rows, a concurrent purge has deleted them.
		return nil
	}
	if first, err := b.insert(stepAbort); err != nil || !first || unprepared {
		return err
	}
	return b.finish(b.config.Abort)
}

func (b *barrier) finish(function func(context.Context, *sql.Tx, Call) error) error {
	err := b.guarded(func() error { return function(b.ctx, b.tx, b.call) })
	if errors.As(err, new(*Refusal)) {
		return fmt.Errorf("only Prepare may refuse: %v", err)
	}
	return err
}

// guarded calls a function of the service. If the function ignores an SQL error, the database may have rolled the
// transaction back, and COMMIT would not report that. Releasing a savepoint does.
func (b *barrier) guarded(function func() error) error {
	if _, err := b.tx.ExecContext(b.ctx, "SAVEPOINT assent_call"); err != nil {
		return err
	}
	b.called = true
	if err := function(); err != nil {
		return err
	}
	if _, err := b.tx.ExecContext(b.ctx, "RELEASE SAVEPOINT assent_call"); err != nil {
		return fmt.Errorf("the function returned no error, but its transaction has failed or ended: %w", err)
	}
	return nil
}

func (b *barrier) expired() bool { return b.call.Created.Unix() < b.cutoff() }

// cutoff returns the Unix time before which reservations are older than the retention.
func (h *Handler) cutoff() int64 { return time.Now().Add(-h.config.Retention).Unix() }

func has(rows map[string]string, step string) bool {
	_, found := rows[step]
	return found
}
