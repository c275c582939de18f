package assent

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"assent.example/assent/internal/postgresql"
)

// A prepare may continue for this long after the context has ended. Interrupting it closes the connection, which
// is needed to roll the branch back. Atomic waits as long for the answer to its commit request.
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
	scope *scope

	watchdog      *watchdog // It is nil until all branches have begun.
	hasLostConn   bool      // A rollback has failed.
	hasMissedConn bool      // A begin has failed.

	options     atomicOptions
	isDeferred  bool // The choice between one and two phases follows the function.
	databases   Databases
	adding      sync.RWMutex // It is held while the running block gains a database or a branch.
	innerBlocks atomic.Int32

	running      context.Context // It ends when the function has returned.
	entryFailure error           // A branch could not begin at its first use.
	claims       []func()
	takesClaims  bool // A block inside another takes none, because that one may hold the claim that it needs.
	hasTurn      bool // It has a claim on each of its pools of one connection.
	aheads       map[string]*ahead

	entries    entries
	isIDChosen bool
	idKnown    atomic.Bool // The application has seen or chosen the id, and so may look up the outcome.
	branches   map[string]*Branch
	templates  map[string]*template
	unused     map[string]spare // the names of the branches, until the first prepare
	undecided  []string         // the databases that Atomic rolls back before it returns
	sent       *request         // the commit request
	unknown    bool             // The commit request has no outcome yet.
	impaired   bool             // A name has said that a part of the cluster is unavailable.
}

// ID returns the id under which the block will be committed. Calling it rules out a one-phase commit.
func (b *Block) ID() string {
	b.idKnown.Store(true)
	return b.id
}

// Conn returns the adapter's connection to a database. It panics if the block has no such database.
// If the branch begins now and that fails, the result is a [FailedConn]. Applications use [Block.Tx] or assentpgx.Tx
// instead.
func (b *Block) Conn(database string) BranchConn {
	conn, err := b.enter(b.running, database)
	if conn == nil && err == nil {
		panic(fmt.Sprintf("assent: the database %q is not among the block's databases", database))
	}
	if b.scope.pools.noteAsked(database); err != nil {
		return FailedConn{err}
	}
	b.entries.ask(database)
	return conn
}

type atomicOptions struct {
	sql.TxOptions
	id         *string
	within     time.Duration
	noWait     bool
	firstBegan time.Time // It is set only in Retry.
}

func (o atomicOptions) isRetried() bool { return !o.firstBegan.IsZero() }

func optionsOf(options []AtomicOption) atomicOptions {
	o := atomicOptions{within: 10 * time.Second}
	for _, option := range options {
		option(&o)
	}
	return o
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
	return func(o *atomicOptions) { o.Isolation = level }
}

// ReadOnly makes the transaction read-only in every database, so that nothing is prepared. Unless the block has keys,
// events or other operations, it has no outcome to look up.
func ReadOnly() AtomicOption { return func(o *atomicOptions) { o.ReadOnly = true } }

// NoWait makes Atomic return as soon as the commit is decided, before the databases have applied it. Atomic still
// waits if it must keep the locks of a database that is not prepared, and that the block has entered before a writer.
func NoWait() AtomicOption { return func(o *atomicOptions) { o.noWait = true } }

// Atomic begins a transaction in each database and calls block once. If block returns nil, its work commits in all
// databases or in none, together with its keys and events. With several databases, the transaction in a pool
// begins only when the block first uses it. If that fails, its statements and the block return the error.
//
// If block returns an error or panics, Atomic rolls every database back and passes the error or the panic on. It
// also rolls back if the context ends before the commit request leaves, which does not wait for distant databases to
// prepare. After that, only Assent completes the branches. Atomic then waits two more seconds for the outcome, and
// otherwise returns [ErrUnknown] while its request continues.
//
// Once the context has ended, Atomic also interrupts a statement that lacks the context, and frees the rows of a block
// that does not return. The victim of a deadlock between databases gets [ErrAborted] with the reason DEADLOCK, in which
// [errors.As] finds the driver's usual deadlock error.
//
// The block must not commit or roll back its transactions, and must wait for any goroutines that use them.
//
// With the context of a running block, Atomic joins that block and adds its databases to it. It then returns an empty
// commit as soon as the function has returned, and its error also fails the outer block. To commit independently
// instead, pass [Outside] of that context.
func (c *Client) Atomic(ctx context.Context, databases Databases, block func(context.Context, *Block) error,
	options ...AtomicOption) (*Commit, error) {
	if outer := scopeOf(ctx).runningBlock(); outer != nil {
		return outer.join(ctx, c, databases, block, optionsOf(options))
	}
	return c.newBlock().run(ctx, databases, block, optionsOf(options))
}

func (c *Client) newBlock() *Block {
	return &Block{Ops: Ops{client: c}, id: c.newID(), conns: map[string]BranchConn{}, branches: map[string]*Branch{},
		templates: map[string]*template{}, unused: map[string]spare{}, aheads: map[string]*ahead{}}
}

func (b *Block) run(ctx context.Context, databases Databases, block func(context.Context, *Block) error,
	o atomicOptions) (commit *Commit, err error) {
	c, began := b.client, time.Now()
	if err := checkBlock(databases, o); err != nil {
		return nil, err
	}
	if o.id != nil {
		if err := b.takeID(ctx, o); err != nil {
			return nil, err
		}
	}
	b.options, b.databases, b.isDeferred = o, databases, (c.OnePhase || o.ReadOnly) && databases.canDefer()

	patient, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	stopGrace := func() bool { return false }
	defer func() {
		defer stopGrace()
		if err = b.finish(ctx, err); commit != nil {
			runHooks(ctx, b.scope.takeHooks())
		}
	}()
	names := databases.eager()
	b.takesClaims = scopeOf(ctx) != outside
	if err := b.awaitTurn(ctx); err != nil {
		return nil, err
	} else if err := b.open(ctx, databases, names); err != nil {
		return nil, err
	}
	b.watch(names, began, o.firstBegan)
	b.scope = c.newScope(databases, false, b.routeOf)
	b.scope.block = b
	if err := b.watchdog.follow(ctx, func() error { return b.call(ctx, block) }); err != nil {
		return nil, err
	} else if b.watchdog.isDoomed() {
		return nil, b.cancelled(ctx)
	} else if b.innerBlocks.Load() > 0 {
		return nil, invalid("a block that has joined this one is still running; wait for it")
	}
	b.sealed, names = true, slices.Sorted(maps.Keys(b.conns))
	if len(names)+len(b.ops)+len(b.seen) == 0 && b.err == nil {
		return &Commit{Databases: "committed"}, nil
	}
	if !b.idKnown.Load() && b.databases.canDefer() {
		b.renewID()
	}
	if refusal := c.entrance.check(&b.Ops, b.id); refusal != nil && len(b.ops) > 0 {
		return nil, refusal
	}
	stopGrace = context.AfterFunc(ctx, func() { time.AfterFunc(prepareGrace, cancel) })
	if b.isDeferred {
		return b.commitDeferred(ctx, patient, names, o)
	}
	return b.commitPrepared(ctx, patient, names, o)
}

// call runs the block's function. Afterwards, no branch begins any more.
func (b *Block) call(ctx context.Context, block func(context.Context, *Block) error) (err error) {
	defer b.client.noteGoroutine(ctx)()
	var stop context.CancelFunc
	b.running, stop = context.WithCancel(ctx)
	defer func() {
		stop()
		b.adding.Lock()
		defer b.adding.Unlock()
		if err == nil {
			err = b.entryFailure
		}
	}()
	return b.scope.serve(ctx, func(ctx context.Context) error {
		if err := block(ctx, b); err != nil {
			return err
		}
		b.adding.RLock()
		hasOnlyID, names := b.idKnown.Load() && len(b.conns)+len(b.ops)+len(b.seen) == 0, maps.Keys(b.databases)
		b.adding.RUnlock()
		if hasOnlyID { // The id gets an outcome only if something commits under it.
			_, _ = b.enter(b.running, slices.Min(slices.Collect(names)))
		}
		return nil
	})
}

// open gets the names, unless that can wait, and begins the branches in these of the databases.
func (b *Block) open(ctx context.Context, databases Databases, names []string) error {
	for _, name := range names {
		if b.isDeferred {
			break
		}
		branch, err := b.client.takeName(ctx, nameKey{name, b.options.within})
		if err != nil {
			for _, earlier := range names[:slices.Index(names, name)] {
				b.client.spares.keep(b.unused[earlier])
			}
			return err
		}
		b.unused[name] = branch
		b.setBranch(name, branch)
	}
	if err := b.begin(ctx, databases, names, b.options); err != nil {
		return err
	}
	b.entries.observe(b.conns, names)
	return nil
}

func (b *Block) routeOf(name string) *route {
	r := &route{isolation: b.options.Isolation}
	attach := func(conn BranchConn) {
		own := conn.(*sqlConn)
		r.tx, r.server, r.branch, r.xa = own.tx, own.server, own, own.xa
	}
	if conn, ok := b.conns[name]; ok {
		attach(conn)
		return r
	}
	var isAttached atomic.Bool
	r.enter = func(ctx context.Context) error {
		if isAttached.Load() {
			return nil
		}
		conn, err := b.enterFor(ctx, name)
		if err != nil {
			return err
		}
		return r.whileOpen(func() error {
			if r.tx == nil {
				attach(conn)
				r.connector.pool.holders.Add(1)
				isAttached.Store(true)
			}
			return nil
		})
	}
	return r
}

// renewID dates the id from the commit. For an old one, the gateway would first ask the coordinators about lost receipts.
func (b *Block) renewID() {
	b.id = b.client.newID()
}

func (b *Block) setBranch(database string, name spare) {
	name.Prepare = name.PrepareFor(b.id)
	b.branches[database], b.templates[database] = &name.Branch, name.template
	b.impaired = b.impaired || name.impaired
}

func (b *Block) planOf(database string) branchPlan {
	return branchPlan{b.templates[database], b.id, b.client}
}

// leave exempts databases from the rollback.
func (b *Block) leave(names ...string) {
	b.undecided = slices.DeleteFunc(b.undecided, func(name string) bool { return slices.Contains(names, name) })
}

// reclaim undoes leave.
func (b *Block) reclaim(names ...string) {
	b.leave(names...)
	b.undecided = append(b.undecided, names...)
}

// commitPrepared commits in two phases. The context patient ends prepareGrace later than ctx.
func (b *Block) commitPrepared(ctx, patient context.Context, names []string, o atomicOptions) (*Commit, error) {
	all := Ops{ops: slices.Clone(b.ops), seen: b.seen, label: b.label, err: b.err}
	own, listed := len(all.ops), b.entries.sorted(names)
	for _, name := range listed {
		all.Branch(b.branches[name].Name)
		b.watchdog.change(func() { b.watchdog.conns[name].Branch = b.branches[name].Name })
	}
	r, err := all.request(b.id, o.noWait)
	if err != nil {
		return nil, err
	}
	r.prefer("assent-next")
	if !b.isIDChosen {
		r.prefer("assent-generated-id")
	}
	if err := b.preflight(ctx, o.within); err != nil {
		return nil, err
	}
	b.unused = nil
	p := &prepares{block: b}
	defer p.wait()
	// A failed prepare must leave an id of the application unused.
	if err := p.start(ctx, patient, names, o.id == nil); err != nil {
		return nil, err
	} else if !b.watchdog.seal() {
		return nil, b.cancelled(ctx)
	}
	r.within, r.first = o.within, time.Now()
	commit, err := b.decide(ctx, patient, r, p, names)
	if b.unknown && o.isRetried() && ctx.Err() == nil {
		if commit, err = b.settle(ctx, r, err); errors.Is(err, ErrAborted) {
			b.reclaim(names...)
		}
		r.first = time.Now()
	}
	if err != nil {
		return nil, err
	}
	for i, next := range r.next {
		if next != nil && next.Template != nil && len(r.next) == len(names) {
			b.client.spares.keep(b.client.receive(nameKey{listed[i], o.within}, *next))
		}
	}
	if !o.noWait {
		if err := b.client.confirm(ctx, r, commit); err != nil {
			return nil, err
		}
	}
	commit.Results = commit.Results[:min(len(commit.Results), own)]
	return commit, nil
}

// preflight fails if the block's operations cannot commit now.
func (b *Block) preflight(ctx context.Context, within time.Duration) error {
	if !b.impaired || len(b.ops)+len(b.seen) == 0 {
		return nil
	}
	put, err := b.request(b.id, false)
	if err != nil {
		return err
	}
	r := &request{method: http.MethodPost, path: "/v1/preflight", body: put.body, within: within}
	if err = b.client.call(ctx, r, &struct{}{}); ctx.Err() != nil {
		return b.cancelled(ctx)
	}
	return err
}

// decide sends the commit request. Its answer is the outcome, whatever an overlapped prepare reports, unless
// PostgreSQL has rejected one.
func (b *Block) decide(ctx, patient context.Context, r *request, p *prepares, names []string) (*Commit, error) {
	b.leave(names...)
	b.sent, r.caller = r, ctx
	var commit *Commit
	var err error
	var isAnswered atomic.Bool
	waiting, stop := context.WithCancel(patient)
	go func() { // Until this request arrives, the branches keep their locks.
		defer stop()
		commit, err = b.client.callTxn(context.WithoutCancel(ctx), r)
		isAnswered.Store(true)
	}()
	var rejected *prepare
	select {
	case <-waiting.Done():
	case rejected = <-p.rejected:
	}
	p.wait()
	b.watchdog.stop()
	switch rejected = cmp.Or(rejected, p.rejection()); {
	case rejected != nil:
		b.reclaim(names...)
		failure := b.rollBack(ctx, b.prepareFailed(rejected.database, rejected.err))
		if len(b.ops)+len(b.seen) > 0 {
			<-waiting.Done() // A retry would meet the locks on the keys.
		}
		return nil, failure
	case !isAnswered.Load():
		b.unknown = true
		return nil, b.failure(ErrUnknown, "CONNECTION", "the context ended before the commit was answered", ctx.Err())
	case err == nil:
		return commit, nil
	}
	b.client.entrance.hear(&b.Ops, err)
	if hasReason(err, "MAP_CHANGED") {
		b.client.spares.clear()
	}
	// If the id has aborted, or the only copy of the request was refused, no participant may ever see the branches.
	if !r.inDoubt && !errors.Is(err, ErrUnknown) && !errors.Is(err, ErrMixed) || errors.Is(err, ErrAborted) {
		b.reclaim(names...)
	}
	if b.unknown = r.sent && errors.Is(err, ErrUnknown); b.unknown || errors.Is(err, ErrMixed) {
		return nil, err
	}
	return nil, p.explain(err)
}

// finish releases the connections, and returns the error for the caller.
func (b *Block) finish(ctx context.Context, err error) error {
	b.adding.Lock()
	defer b.adding.Unlock()
	b.dropAheads()
	isAbandoned := b.watchdog != nil && !b.watchdog.isSealed
	err = b.explainInterrupt(ctx, b.rollBack(ctx, err))
	for name, conn := range b.conns {
		own, ok := conn.(*sqlConn)
		if ok && own.keepsWrites && err != nil && !b.unknown && !errors.Is(err, ErrMixed) {
			err = b.mixed("NOT_TRANSACTIONAL", name, errKeptWrites, err)
		}
		if ok && isAbandoned && own.xa && !own.clean && own.server == nil && own.session.mark != 0 {
			own.EndSession() // The driver has only closed its socket, as after its readTimeout. See onBranch.
		}
		conn.Release()
	}
	for _, end := range b.claims {
		end()
	}
	return err
}

func checkBlock(databases Databases, o atomicOptions) error {
	names := slices.Sorted(maps.Keys(databases))
	switch {
	case len(names) == 0:
		return invalid("an atomic block needs a database; for keys alone, use Txn or Run")
	case o.ReadOnly && !databases.canDefer():
		return invalid("ReadOnly needs databases from DB or from the package assentpgx")
	case o.within <= 0:
		return invalid("the time given to Within must be positive")
	}
	switch o.Isolation {
	case sql.LevelDefault, sql.LevelReadUncommitted, sql.LevelReadCommitted, sql.LevelRepeatableRead,
		sql.LevelSerializable:
	default:
		return invalid("the isolation level %v is not supported", o.Isolation)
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

func (b *Block) failure(kind error, reason, message string, cause error) *Error {
	return &Error{Kind: kind, Reason: reason, Message: message, ID: b.id, SQLState: postgresql.State(cause),
		Cause: cause}
}

// mixed does not wrap the cause, so that the error cannot also match ErrAborted.
func (b *Block) mixed(reason, database string, why, cause error) *Error {
	message := fmt.Sprintf("in %s, %v; check its tables (the block failed with: %v)", database, why, cause)
	return b.failure(ErrMixed, reason, message, nil)
}

func (b *Block) prepareFailed(name string, err error) *Error {
	if errors.Is(err, sql.ErrTxDone) {
		err = fmt.Errorf("the block must not call Commit or Rollback: %w", err)
	}
	return b.failure(ErrAborted, "PREPARE_FAILED", "cannot prepare the transaction in "+name, err)
}

// rollBack ends the undecided branches, and returns the caller's error. A failed rollback is not reported: the
// server rolls back when the connection is discarded, and Assent rolls back a prepared branch after its timeout.
func (b *Block) rollBack(ctx context.Context, cause error) error {
	b.watchdog.stop()
	result := cause
	// The others need not wait for the rest of a session in MySQL.
	slices.SortStableFunc(b.undecided, func(x, y string) int { return cmp.Compare(b.planOf(x).rest(), b.planOf(y).rest()) })
	for _, name := range b.undecided {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), b.client.timeout/3)
		if err := b.conns[name].Rollback(ctx); errors.Is(err, postgresql.ErrEnded) {
			result = b.mixed("TRANSACTION_ENDED", name, err, cause)
		} else if unused, ok := b.unused[name]; ok && err == nil {
			b.client.spares.keep(unused)
		} else if err != nil {
			b.hasLostConn = true
		}
		cancel()
	}
	b.undecided = nil
	return result
}
