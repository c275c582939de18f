package assent

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// The budget allows 250 retries a second and four for each commit, and can save up 1,000.
const (
	budgetRetry = 4 * time.Millisecond
	budgetSaved = 1000 * budgetRetry
	budgetWait  = time.Second
)

// lessons is what the attempts of one call pass on to the later ones.
type lessons struct {
	isRetried      bool
	firstBegan     time.Time // A retried block keeps the age of its first attempt, and so wins a deadlock in the end.
	early          Databases // An attempt has held one of these pools, and has waited for another in vain.
	keepsLocks     bool      // MariaDB would have freed a lock at the prepare.
	awaitsPrepares bool      // A prepare has arrived too late for the commit request.
}

func newLessons(isRetried bool) *lessons {
	return &lessons{isRetried: isRetried, firstBegan: time.Now(), early: Databases{}}
}

// Retry is like [Client.Atomic], but runs the block again after a deadlock, a serialization failure, a lock timeout, a
// lost connection, or a temporary refusal or abort. It gives up when the context ends, when the client's timeout has
// passed since the first failure, or when the client's retry budget is exhausted.
//
// If the outcome is unknown, Retry cancels the id. If the block turns out to have committed, Retry runs its hooks and
// returns the commit, which may lack results. With [WithID], at most one attempt of all calls with that id commits. The
// reason ID_REUSED replaces the block's error if another call has committed meanwhile. Inside another block, Retry joins
// it, and runs its block only once.
func (c *Client) Retry(ctx context.Context, databases Databases, block func(context.Context, *Block) error,
	options ...AtomicOption) (*Commit, error) {
	o, end, pause := optionsOf(options), time.Time{}, 10*time.Millisecond
	if outer := scopeOf(ctx).runningBlock(); outer != nil {
		return outer.join(ctx, c, databases, block, o)
	} else if err := checkIndependent(ctx); err != nil {
		return nil, err
	}
	for learned := newLessons(true); ; pause = min(2*pause, time.Second) {
		b := c.newBlock(databases, o, learned)
		commit, err := b.run(ctx, block)
		isTemporary := err != nil && b.isTemporary(err)
		if _, isOwn := errors.AsType[*Error](err); o.id != nil && err != nil && !isOwn && !isTemporary && ctx.Err() == nil {
			return nil, b.explainFailure(ctx, err)
		}
		if err == nil {
			c.budget.earn()
			return commit, nil
		} else if end.IsZero() {
			end = time.Now().Add(c.timeout)
		}
		wait := rand.N(pause)
		if failure := (*Error)(nil); errors.As(err, &failure) {
			wait += failure.RetryAfter
		}
		if !isTemporary || ctx.Err() != nil || time.Until(end) <= wait {
			return nil, err
		}
		owed, isAffordable := c.budget.spend()
		if !isAffordable {
			return nil, err
		}
		select {
		case <-time.After(max(wait, owed)):
		case <-ctx.Done():
			return nil, b.cancelled(ctx)
		}
	}
}

// settle aborts the id unless it has an outcome. The answer is a commit only if that had the body of the request.
func (b *Block) settle(ctx context.Context, put *request, unknown error) (*Commit, error) {
	r := txnRequest(http.MethodDelete, b.id)
	r.path, r.body, r.first = r.path+"?settle=true", put.body, put.first
	commit, err := b.client.callTxn(ctx, r)
	if errors.Is(err, ErrUnavailable) || errors.Is(err, ErrRefused) && !hasReason(err, "ID_REUSED") {
		return nil, unknown
	}
	return commit, err
}

// explainReuse keeps the reason ID_REUSED only if the call that has decided the id has committed.
func (b *Block) explainReuse(err error) error {
	var refusal *Error
	if !errors.As(err, &refusal) || refusal.Reason != "ID_REUSED" {
		return err
	}
	explained := *refusal
	switch refusal.outcome {
	case "committed":
		return b.checkOwner(refusal)
	case "aborted":
		explained.Kind, explained.Reason = ErrAborted, "CONFLICT"
	case "mixed":
		explained.Kind, explained.Reason = ErrMixed, "MIXED"
	default:
		explained.Kind, explained.Reason = ErrUnknown, "FORGOTTEN"
	}
	return &explained
}

// checkOwner takes the error for an id that has committed, and replaces it if that cannot have been this block's work.
func (b *Block) checkOwner(reuse *Error) *Error {
	isOwn := func(name string) bool { return b.databases[name] != nil || slices.Contains(b.participants(), name) }
	if len(reuse.committedIn) == 0 || slices.ContainsFunc(reuse.committedIn, isOwn) {
		return reuse
	}
	return &Error{Kind: ErrRefused, Reason: "ID_TAKEN", ID: reuse.ID, Message: "another application uses this id, " +
		"which has committed only in " + strings.Join(reuse.committedIn, ", ") + "; give each application its own prefix of ids"}
}

// explainFailure looks up the id, because the block may have failed after it has seen the writes of another call with
// that id. If the lookup fails, the block's error is still true of this call.
func (b *Block) explainFailure(ctx context.Context, err error) error {
	lookup, reuse := b.takeID(ctx), &Error{}
	if errors.As(lookup, &reuse) && reuse.Reason == "ID_REUSED" {
		// The block's error is not the cause, because a caller that tests for it first would report a failure.
		reuse.Message = fmt.Sprintf("another call has committed this id, and the block has failed with: %v", err)
		return reuse
	} else if errors.Is(lookup, ErrMixed) {
		return lookup
	}
	return err
}

// takeID avoids preparing branches that could never commit. The gateway skips the attempts that have aborted.
func (b *Block) takeID(ctx context.Context) error {
	b.id = b.ID()
	r := txnRequest(http.MethodGet, b.id)
	r.within, r.path = b.options.within, r.path+"?attempts=true"
	commit, err := b.client.callTxn(ctx, r)
	var failure *Error
	switch {
	case commit != nil:
		reuse := alreadyCommitted(commit)
		reuse.ID, reuse.committedIn = b.id, r.committedIn
		return b.checkOwner(reuse)
	case !errors.As(err, &failure):
	case failure.Reason == "NOT_FOUND":
		b.id = failure.answeredID
		return nil
	case failure.Kind == ErrAborted:
		failure.isRepeatable, failure.RetryAfter = false, 0 // The id is cancelled.
	case failure.Reason == "FORGOTTEN":
		failure.Kind = ErrRefused // This block has done nothing.
	}
	return err
}

func alreadyCommitted(commit *Commit) *Error {
	return &Error{Kind: ErrRefused, Reason: "ID_REUSED", ID: commit.ID, TxID: commit.TxID,
		Message: "the transaction " + commit.ID + " has committed, so the block was not run"}
}

func (b *Block) isTemporary(err error) bool {
	if errors.Is(err, ErrUnknown) || errors.Is(err, ErrMixed) {
		return false
	}
	failure := &Error{}
	errors.As(err, &failure)
	// A network error may be the application's own, unless the block has lost or missed a connection.
	isLost := b.hasLostConn && failure.Reason != "CANCELLED" && failure.Reason != "INVALID" || b.hasMissedConn.Load()
	return failure.Kind == ErrUnavailable || failure.RetryAfter > 0 ||
		failure.isRepeatable || errors.Is(err, errForeignName) ||
		errors.Is(err, errClockJump) || isTemporaryInDatabase(err) || isLost && mayBeLoss(err)
}

// retryBudget paces the retries of a client.
type retryBudget struct {
	mutex      sync.Mutex
	spentUntil time.Time
}

// spend returns the wait before a retry.
func (r *retryBudget) spend() (owed time.Duration, isAffordable bool) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	spent := max(time.Until(r.spentUntil), 0)
	if spent-budgetSaved > budgetWait {
		return 0, false
	}
	r.spentUntil = time.Now().Add(spent + budgetRetry)
	return spent - budgetSaved, true
}

func (r *retryBudget) earn() {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.spentUntil = r.spentUntil.Add(-4 * budgetRetry)
}
