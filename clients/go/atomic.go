package assent

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"assent.example/assent/internal/postgresql"
)

// A prepare may continue for this long after the context has ended. Interrupting it closes the connection, which
// is needed to roll the branch back.
const prepareGrace = 2 * time.Second

// Databases maps the names of database participants to the application's own connections to them.
type Databases map[string]Database

// Database adapts a driver to [Client.Atomic]. [DB] and the package assentpgx provide implementations.
type Database interface {
	// Begin takes a connection and begins the branch. After an error, it holds no connection.
	Begin(ctx context.Context, branch Branch, isolation sql.IsolationLevel) (BranchConn, error)
}

// BranchConn is a connection with a branch in progress. Only adapters need this interface.
type BranchConn interface {
	// Prepare prepares the branch and detaches it from the connection.
	Prepare(ctx context.Context) error
	// Rollback rolls the branch back, whether or not it is prepared.
	Rollback(ctx context.Context) error
	// Release returns the connection to its owner, or discards it if its state is uncertain.
	Release()
}

// Block gives the function of [Client.Atomic] its database transactions, and collects its keys and events.
// It is valid only until that function returns.
type Block struct {
	Ops
	id    string
	conns map[string]BranchConn
	over  atomic.Bool
}

// ID returns the id under which the block will be committed.
func (b *Block) ID() string { return b.id }

// Conn returns the adapter's connection to a database. It panics if the block has no such database.
// Applications use [Block.Tx] or assentpgx.Tx instead.
func (b *Block) Conn(database string) BranchConn {
	conn, ok := b.conns[database]
	if !ok {
		panic(fmt.Sprintf("assent: the database %q was not passed to Atomic", database))
	}
	return conn
}

type atomicOptions struct {
	id        *string
	within    time.Duration
	isolation sql.IsolationLevel
	noWait    bool
}

// AtomicOption is an option of [Client.Atomic].
type AtomicOption func(*atomicOptions)

// WithID sets the transaction's id. If the id has already committed, Atomic does not commit the block again, and
// returns [ErrRefused] with the reason ID_REUSED. If the id has aborted, Atomic returns that abort.
func WithID(id string) AtomicOption { return func(o *atomicOptions) { o.id = &id } }

// Within sets how long a prepared branch waits for the commit request before Assent rolls it back. The default is
// ten seconds. It limits how long a crashed application holds locks, not how long the block may run.
func Within(d time.Duration) AtomicOption { return func(o *atomicOptions) { o.within = d } }

// WithIsolation sets the isolation level in every database of the block.
func WithIsolation(level sql.IsolationLevel) AtomicOption {
	return func(o *atomicOptions) { o.isolation = level }
}

// NoWait makes Atomic return as soon as the commit is decided, before the databases have applied it.
func NoWait() AtomicOption { return func(o *atomicOptions) { o.noWait = true } }

type insideBlock struct{}

// Atomic begins a transaction in each database and calls block once. If block returns nil, its work commits in all
// databases or in none, together with its keys and events.
//
// If block returns an error or panics, Atomic rolls every database back and passes the error or the panic on. It
// also rolls back if the context ends before the commit request is sent. After that, only Assent completes the
// branches, so an ended context gives [ErrUnknown].
//
// The block must not commit or roll back its transactions, and must wait for any goroutines that use them.
func (c *Client) Atomic(ctx context.Context, databases Databases, block func(context.Context, *Block) error,
	options ...AtomicOption) (commit *Commit, err error) {
	o := atomicOptions{within: 10 * time.Second}
	for _, option := range options {
		option(&o)
	}
	// A fixed order keeps concurrent blocks from waiting for each other's pools.
	names := slices.Sorted(maps.Keys(databases))
	if err := checkBlock(ctx, databases, names, o); err != nil {
		return nil, err
	}
	b := &Block{Ops: Ops{client: c}, id: c.newID(), conns: map[string]BranchConn{}}
	if o.id != nil {
		b.id = *o.id
		if err := c.checkUnused(ctx, b.id); err != nil {
			return nil, err
		}
	}
	branches := make([]Branch, len(names))
	for i, name := range names {
		if branches[i], err = c.NewBranch(ctx, name, o.within); err != nil {
			return nil, err
		}
		branches[i].Prepare = branches[i].PrepareFor(b.id)
	}

	mayRollBack := true
	defer func() {
		b.over.Store(true)
		if mayRollBack {
			err = b.rollBack(ctx, names, err)
		}
		isUndone := err != nil && (mayRollBack || !errors.Is(err, ErrUnknown))
		for name, conn := range b.conns {
			if own, ok := conn.(*sqlConn); ok && own.keepsWrites && isUndone && !errors.Is(err, ErrMixed) {
				err = b.mixed("NOT_TRANSACTIONAL", name, errKeptWrites, err)
			}
			conn.Release()
		}
	}()
	for i, name := range names {
		conn, err := databases[name].Begin(ctx, branches[i], o.isolation)
		if err != nil {
			return nil, b.failure(ErrRefused, "BEGIN_FAILED", "cannot begin a transaction in "+name, err)
		}
		b.conns[name] = conn
	}
	if err := block(context.WithValue(ctx, insideBlock{}, b), b); err != nil {
		return nil, err
	}
	own := len(b.ops)
	for _, branch := range branches {
		b.Branch(branch.Name)
	}
	r, err := b.request(b.id, o.noWait)
	if err != nil {
		return nil, err
	}
	if err := b.prepare(ctx, names); err != nil {
		return nil, err
	}

	mayRollBack = false
	if commit, err = c.callTxn(ctx, r); err != nil {
		// If another call decided the id before the only copy of this request, the branches can never commit.
		mayRollBack = !r.sent || !r.inDoubt && (hasReason(err, "ID_REUSED") || hasReason(err, "ROLLED_BACK"))
		return nil, err
	}
	commit.Results = commit.Results[:min(len(commit.Results), own)]
	return commit, nil
}

func checkBlock(ctx context.Context, databases Databases, names []string, o atomicOptions) error {
	switch outer, _ := ctx.Value(insideBlock{}).(*Block); {
	case outer != nil && !outer.over.Load():
		return invalid("atomic blocks cannot be nested; pass the outer Block to the inner function")
	case len(names) == 0:
		return invalid("an atomic block needs a database; for keys alone, use Txn or Run")
	case o.within <= 0:
		return invalid("the time given to Within must be positive")
	}
	switch o.isolation {
	case sql.LevelDefault, sql.LevelReadUncommitted, sql.LevelReadCommitted, sql.LevelRepeatableRead,
		sql.LevelSerializable:
	default:
		return invalid("the isolation level %v is not supported", o.isolation)
	}
	for i, name := range names {
		if databases[name] == nil {
			return invalid("the database %s is nil", name)
		}
		for _, earlier := range names[:i] {
			if reflect.ValueOf(databases[name]).Comparable() && databases[name] == databases[earlier] {
				return invalid("%s and %s have the same connection; each database needs its own", earlier, name)
			}
		}
	}
	return nil
}

// checkUnused avoids preparing branches that could never commit.
func (c *Client) checkUnused(ctx context.Context, id string) error {
	commit, err := c.Outcome(ctx, id)
	if commit != nil {
		return &Error{Kind: ErrRefused, Reason: "ID_REUSED", ID: id, TxID: commit.TxID,
			Message: "a transaction has committed under this id, so the block was not run"}
	}
	return err
}

func (b *Block) failure(kind error, reason, message string, cause error) *Error {
	return &Error{Kind: kind, Reason: reason, Message: message, ID: b.id, SQLState: postgresql.State(cause),
		Cause: cause}
}

// mixed does not wrap the cause, so that the error cannot also match ErrAborted.
func (b *Block) mixed(reason, database string, why, cause error) *Error {
	message := fmt.Sprintf("in %s, %v; check its tables (the block failed with: %v)", database, why, cause)
	return b.failure(ErrMixed, reason, message, nil)
}

func (b *Block) prepare(ctx context.Context, names []string) error {
	for name, conn := range b.conns {
		if own, ok := conn.(*sqlConn); ok {
			shared, _ := b.client.probeNeeds.LoadOrStore(name, own.probeNeed)
			own.probeNeed = shared.(*probeNeed)
		}
	}
	patient, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(prepareGrace, cancel) })()
	for _, name := range names {
		if ctx.Err() != nil {
			break
		}
		if err := b.conns[name].Prepare(patient); err != nil && ctx.Err() == nil {
			return b.failure(ErrAborted, "PREPARE_FAILED", "cannot prepare the transaction in "+name, err)
		}
	}
	if ctx.Err() != nil {
		return b.failure(ErrAborted, "CANCELLED", "the context ended before the commit", ctx.Err())
	}
	return nil
}

// rollBack rolls all branches back, and returns the error for the caller. A failed rollback is not reported: the
// server rolls back when the connection is discarded, and Assent rolls back a prepared branch after its timeout.
func (b *Block) rollBack(ctx context.Context, names []string, cause error) error {
	result := cause
	for _, name := range names {
		conn, ok := b.conns[name]
		if !ok {
			continue
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), b.client.timeout/3)
		if err := conn.Rollback(ctx); errors.Is(err, postgresql.ErrEnded) {
			result = b.mixed("TRANSACTION_ENDED", name, err, cause)
		}
		cancel()
	}
	return result
}
