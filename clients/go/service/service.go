// Package service lets an HTTP service take part in Assent's transactions.
//
// You write three functions: Prepare, Commit and Abort. The [Handler] verifies the signature of each call, and
// runs your function in a transaction of your database. It records the call in the table assent_barrier in the
// same transaction, so that duplicated and reordered calls have no effect.
package service

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"regexp"
	"runtime/debug"
	"time"
)

const (
	maxBodyBytes     = 128 << 10
	maxResultBytes   = 64 << 10
	defaultRetention = 7 * 24 * time.Hour
)

// Call describes a reservation, which is one transaction's part in this service. All three functions receive the
// same values.
type Call struct {
	ID      string          // the reservation's id, of at most 64 ASCII letters, digits and dashes
	Service string          // the participant's name in the cluster file
	Created time.Time       // when the transaction began
	Payload json.RawMessage // the value that the application gave for this service
}

// Refusal is the error with which Prepare refuses a reservation. It may be wrapped.
type Refusal struct {
	Reason string // one line of text, of which the application receives the first 400 bytes
}

func (r *Refusal) Error() string { return r.Reason }

// Refuse returns a [Refusal] with a formatted reason.
func Refuse(format string, args ...any) error { return &Refusal{fmt.Sprintf(format, args...)} }

// Config holds the settings of a [Handler]. Only Retention, Logger and one source of secrets may be omitted.
//
// The three functions must do all of their writes in tx, and must not commit it or roll it back. If a function
// returns an error or panics, the handler rolls its writes back. It calls the function again after a deadlock or a
// serialization failure. Functions for different reservations run concurrently.
type Config struct {
	DB      *sql.DB // the service's own database; the handler does not close it
	Dialect Dialect

	// SecretFile names a file with one secret on each line, such as the participant's service.secret. It is read
	// once. A call is accepted if it is signed with any secret from the file or from Secrets.
	SecretFile string
	Secrets    []string

	// Prepare reserves what the payload asks for, so that Commit cannot fail, or returns a [Refusal]. The result is
	// encoded with [json.Marshal], and must not exceed 64 KiB. A nil result gives an empty response.
	Prepare func(ctx context.Context, tx *sql.Tx, call Call) (result any, err error)
	// Commit makes a reservation permanent. After an error, Assent repeats the call.
	Commit func(ctx context.Context, tx *sql.Tx, call Call) error
	// Abort releases a reservation. It runs only if Prepare has succeeded. After an error, Assent repeats the call.
	Abort func(ctx context.Context, tx *sql.Tx, call Call) error

	// Retention is the age beyond which a prepare is refused and [Handler.Purge] deletes a finished reservation.
	// The default is seven days. All handlers that share a database must have the same retention.
	Retention time.Duration
	// Logger receives the errors that are answered with status 500. The default is [slog.Default].
	Logger *slog.Logger
}

// Handler is an [http.Handler] that answers the calls of a service participant. It is safe for concurrent use.
type Handler struct {
	config Config
	keys   [][]byte
}

// New checks the configuration and reads the secrets. It does not contact the database.
func New(config Config) (*Handler, error) {
	switch {
	case config.DB == nil:
		return nil, errors.New("assent: Config.DB must be set")
	case config.Dialect != PostgreSQL && config.Dialect != MySQL:
		return nil, errors.New("assent: Config.Dialect must be service.PostgreSQL or service.MySQL")
	case config.Prepare == nil || config.Commit == nil || config.Abort == nil:
		return nil, errors.New("assent: Config.Prepare, Config.Commit and Config.Abort must all be set")
	case config.Retention != 0 && config.Retention < time.Second:
		return nil, errors.New("assent: Config.Retention must be at least one second")
	}
	config.Retention = cmp.Or(config.Retention, defaultRetention)
	keys, err := loadKeys(config.SecretFile, config.Secrets)
	if err != nil {
		return nil, fmt.Errorf("assent: %w", err)
	}
	return &Handler{config, keys}, nil
}

// ServeHTTP answers one call. It contacts the database only if the call is signed and well formed.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodPost {
		w.Header().Set("Allow", http.MethodPost)
		respond(w, http.StatusMethodNotAllowed, "the method must be POST")
		return
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBodyBytes))
	if tooLarge := new(http.MaxBytesError); errors.As(err, &tooLarge) {
		respond(w, http.StatusRequestEntityTooLarge, "the body exceeds 128 KiB")
		return
	} else if err != nil {
		respond(w, http.StatusBadRequest, "the body is incomplete")
		return
	}
	if err := verify(h.keys, r.Header, body); err != nil {
		respond(w, http.StatusUnauthorized, err.Error())
		return
	}
	step, call, err := parseCall(body)
	if err != nil {
		respond(w, http.StatusBadRequest, err.Error())
		return
	}
	status, text := h.answer(r.Context(), step, call)
	respond(w, status, text)
}

func (h *Handler) answer(ctx context.Context, step string, call Call) (status int, text string) {
	fail := func(cause any) (int, string) {
		cmp.Or(h.config.Logger, slog.Default()).ErrorContext(ctx, "assent: a call to the service failed",
			"step", step, "id", call.ID, "error", cause)
		return http.StatusInternalServerError, "the call failed; see the service's log"
	}
	defer func() {
		if cause := recover(); cause != nil {
			status, text = fail(fmt.Sprintf("panic: %v\n%s", cause, debug.Stack()))
		}
	}()
	answer, err := retrying(func() (response, error) { return h.attempt(ctx, step, call) })
	if err != nil {
		return fail(err)
	}
	return answer.status, answer.body
}

func respond(w http.ResponseWriter, status int, body string) {
	contentType := "text/plain; charset=utf-8"
	if status == http.StatusOK {
		contentType = "application/json"
	}
	w.Header().Set("Content-Type", contentType)
	w.WriteHeader(status)
	io.WriteString(w, body) // If the response is lost, Assent repeats the call or aborts.
}

var validID = regexp.MustCompile(`^[A-Za-z0-9-]{1,64}$`)

func parseCall(body []byte) (step string, call Call, err error) {
	var members struct {
		Step, ID string
		Service  *string
		Created  *int64
		Payload  json.RawMessage
	}
	switch err = json.Unmarshal(body, &members); {
	case err != nil || members.Service == nil || members.Created == nil || members.Payload == nil:
		return "", call, errors.New("the body must be a JSON object with step, id, service, created and payload")
	case members.Step != stepPrepare && members.Step != stepCommit && members.Step != stepAbort:
		return "", call, errors.New("the step must be prepare, commit or abort")
	case !validID.MatchString(members.ID):
		return "", call, errors.New("the id must consist of 1 to 64 ASCII letters, digits and dashes")
	}
	return members.Step, Call{members.ID, *members.Service, time.Unix(*members.Created, 0), members.Payload}, nil
}
