package assent

import (
	"context"
	"errors"
	"reflect"

	"assent.example/assent/internal/postgresql"
)

const (
	deadlockState = "40P01"
	canceledState = "57014"
)

// deadlockError stands for the deadlock error of each driver, although this module imports none.
type deadlockError struct {
	message string
	cause   error // the error of the block, or nil
}

func (e *deadlockError) Error() string    { return e.message }
func (e *deadlockError) SQLState() string { return deadlockState }
func (e *deadlockError) Unwrap() error    { return e.cause }

// As creates a *pgconn.PgError, a *pq.Error or a *mysql.MySQLError.
func (e *deadlockError) As(target any) bool {
	slot := reflect.ValueOf(target).Elem()
	if slot.Kind() != reflect.Pointer {
		return false
	}
	var fields map[string]any
	switch kind := slot.Type().Elem(); kind.PkgPath() + "." + kind.Name() {
	case "github.com/jackc/pgx/v5/pgconn.PgError", "github.com/lib/pq.Error":
		fields = map[string]any{"Severity": "ERROR", "Code": deadlockState, "Message": e.message}
	case "github.com/go-sql-driver/mysql.MySQLError":
		fields = map[string]any{"Number": errDeadlock, "SQLState": [5]byte([]byte("40001")), "Message": e.message}
	default:
		return false
	}
	slot.Set(reflect.New(slot.Type().Elem()))
	for name, value := range fields {
		if field := slot.Elem().FieldByName(name); field.CanSet() && reflect.ValueOf(value).CanConvert(field.Type()) {
			field.Set(reflect.ValueOf(value).Convert(field.Type()))
		}
	}
	return true
}

// explainInterrupt follows the rollback. It replaces an error that an interrupt may have caused.
func (b *Block) explainInterrupt(ctx context.Context, err error) error {
	w := b.watchdog
	if err == nil || errors.Is(err, ErrMixed) || errors.Is(err, ErrUnknown) {
		return err
	}
	var own *Error
	cause := err
	if errors.As(err, &own) {
		cause = own.Cause // An error matches only one kind.
	}
	isOverdue := errors.Is(ctx.Err(), context.DeadlineExceeded) && own == nil && postgresql.State(err) == canceledState
	switch {
	case w.deadlock != "":
		return b.failure(ErrAborted, "DEADLOCK", "the block was rolled back", &deadlockError{w.deadlock, cause})
	case ctx.Err() != nil && errors.Is(err, ctx.Err()):
		return err
	case w.isInterrupted || isOverdue:
		failure := b.cancelled(ctx)
		if errors.Is(cause, failure.Cause) {
			failure.Cause = cause
		} else if cause != nil {
			failure.Cause = errors.Join(failure.Cause, cause)
		}
		return failure
	}
	return err
}

func (b *Block) cancelled(ctx context.Context) *Error {
	return b.failure(ErrAborted, "CANCELLED", "the context ended before the commit", ctx.Err())
}
