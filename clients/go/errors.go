package assent

import (
	"errors"
	"fmt"
	"time"

	"assent.example/assent/internal/rules"
)

// Every [Error] matches exactly one of these values with [errors.Is].
var (
	// ErrAborted means that the transaction did not commit. Another try needs a new id.
	ErrAborted = errors.New("aborted")
	// ErrRefused means that the call had no effect, and that the call or the configuration must be changed.
	ErrRefused = errors.New("refused")
	// ErrUnavailable means that the call had no effect, because it got no answer in time or met an overload.
	// It can be repeated.
	ErrUnavailable = errors.New("unavailable")
	// ErrUnknown means that the transaction may have committed, or may still commit. Pass its id to
	// [Client.Cancel] to get a final outcome. A one-phase commit has no id, so check its tables instead.
	ErrUnknown = errors.New("outcome unknown")
	// ErrMixed means that only a part of the transaction may have been applied. Do not repeat the transaction.
	// Check and correct the tables instead.
	ErrMixed = errors.New("mixed outcome")
)

// Error describes a failed call. Use [errors.As] to get it.
type Error struct {
	Kind     error  // ErrAborted, ErrRefused, ErrUnavailable, ErrUnknown or ErrMixed
	Reason   string // a name for programs, such as CHECK_FAILED
	Message  string
	ID       string // the transaction's id, if there is one
	TxID     string // the id of the attempt in Assent's logs, if there is one
	SQLState string // set if a database has reported an error code
	Cause    error  // the error of the driver, the network or the context, if there is one

	// RetryAfter is the pause after a refusal under overload, and otherwise zero.
	RetryAfter time.Duration

	retryAt   time.Time
	sustained bool
	closed    closed

	isRepeatable bool     // Whether the gateway has said that the same work may succeed later.
	outcome      string   // that of the other transaction, after ID_REUSED
	committedIn  []string // the databases and services of that transaction
	answeredID   string
}

func (e *Error) Error() string {
	text := fmt.Sprintf("assent: %v: %s: %s", e.Kind, e.Reason, e.Message)
	if e.Cause != nil {
		text += ": " + e.Cause.Error()
		if rules.NotifyRejection.MatchString(e.SQLState + " " + e.Cause.Error()) {
			text += "; " + rules.NotifyAdvice
		}
	}
	if e.ID != "" {
		text += " (id " + e.ID + ")"
	}
	return text
}

// Is reports whether target is the error's kind.
func (e *Error) Is(target error) bool { return target == e.Kind }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Cause }

func invalid(format string, args ...any) *Error {
	return &Error{Kind: ErrRefused, Reason: "INVALID", Message: fmt.Sprintf(format, args...)}
}

func hasReason(err error, reason string) bool {
	var e *Error
	return errors.As(err, &e) && e.Reason == reason
}
