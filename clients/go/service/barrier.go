package service

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"regexp"
	"time"
)

const (
	stepPrepare = "prepare"
	stepCommit  = "commit"
	stepAbort   = "abort"

	maxAttempts    = 10
	maxReasonRunes = 400
)

var controlCharacters = regexp.MustCompile(`\p{Cc}+`)

// response is the answer to a call. Its transaction commits, whatever the status is.
type response struct {
	status int
	body   string
}

var done = response{status: http.StatusOK}

func conflict(reason string) response { return response{http.StatusConflict, reason} }

// barrier is one attempt to answer a call, in one database transaction. The row (id, 'prepare') orders the calls
// of a reservation, because every step begins by inserting or locking it.
type barrier struct {
	*Handler
	ctx  context.Context
	tx   *sql.Tx
	call Call
}

// retrying repeats the work after a deadlock or a serialization failure.
func retrying[T any](work func() (T, error)) (T, error) {
	for attempt := 1; ; attempt++ {
		result, err := work()
		if err == nil || !isConflict(err) || attempt == maxAttempts {
			return result, err
		}
		time.Sleep(rand.N(time.Millisecond << attempt))
	}
}

func (h *Handler) attempt(ctx context.Context, step string, call Call) (response, error) {
	tx, err := h.config.DB.BeginTx(ctx, nil)
	if err != nil {
		return response{}, err
	}
	defer tx.Rollback()
	b := barrier{h, ctx, tx, call}
	var answer response
	switch step {
	case stepPrepare:
		answer, err = b.prepare()
	case stepCommit:
		answer, err = b.commit()
	case stepAbort:
		answer, err = b.abort()
	}
	if err != nil {
		return response{}, err
	}
	return answer, tx.Commit()
}

func (b *barrier) prepare() (response, error) {
	if first, err := b.insert(stepPrepare, ""); err != nil {
		return response{}, err
	} else if !first {
		return b.repeatPrepare()
	}
	// This test follows the insert, because a purge may have deleted the rows of an abort just before it.
	if b.expired() {
		return b.refuse("the transaction is older than the service's retention time")
	}

	var value any
	err := b.guarded(func() (err error) {
		value, err = b.config.Prepare(b.ctx, b.tx, b.call)
		return err
	})
	if refusal := new(Refusal); errors.As(err, &refusal) {
		if _, err := b.tx.ExecContext(b.ctx, "ROLLBACK TO SAVEPOINT assent_call"); err != nil {
			return response{}, err
		}
		return b.refuse(refusal.Reason)
	} else if err != nil || value == nil {
		return done, err
	}
	result, err := json.Marshal(value)
	if err != nil {
		return response{}, fmt.Errorf("cannot encode the result: %w", err)
	} else if len(result) > maxResultBytes {
		return response{}, fmt.Errorf("the result has %d bytes, which exceeds 64 KiB", len(result))
	}
	return response{http.StatusOK, string(result)}, b.storeResult(string(result))
}

func (b *barrier) repeatPrepare() (response, error) {
	switch rows, err := b.read(); {
	case err != nil:
		return response{}, err
	case has(rows, stepAbort):
		return conflict(cmp.Or(rows[stepAbort], "the reservation was aborted")), nil
	case !has(rows, stepPrepare):
		return response{}, errors.New("the transaction's snapshot does not include the first prepare")
	default:
		return response{http.StatusOK, rows[stepPrepare]}, nil
	}
}

// refuse records an abort, with the reason as one line of valid UTF-8. If the prepare row were rolled back instead,
// calls that wait for it would deadlock in InnoDB.
func (b *barrier) refuse(reason string) (response, error) {
	line := []rune(controlCharacters.ReplaceAllString(reason, " "))
	reason = string(line[:min(len(line), maxReasonRunes)])
	_, err := b.insert(stepAbort, reason)
	return conflict(reason), err
}

func (b *barrier) commit() (response, error) {
	switch prepared, err := b.lock(); {
	case err != nil, !prepared && b.expired():
		return done, err
	case !prepared:
		return conflict("the reservation was not prepared"), nil
	}
	if rows, err := b.read(); err != nil || has(rows, stepAbort) {
		return conflict("the reservation was aborted"), err
	}
	if first, err := b.insert(stepCommit, ""); err != nil || !first {
		return done, err
	}
	return done, b.finish(b.config.Commit)
}

func (b *barrier) abort() (response, error) {
	unprepared, err := b.insert(stepPrepare, "")
	if err != nil {
		return response{}, err
	}
	if rows, err := b.read(); err != nil || has(rows, stepCommit) {
		return conflict("the reservation was committed"), err
	}
	if first, err := b.insert(stepAbort, ""); err != nil || !first || unprepared {
		return done, err
	}
	return done, b.finish(b.config.Abort)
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
