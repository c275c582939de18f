package assent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"
)

type op = map[string]any

// Ops collects the operations of a [Txn] or a [Block]. Only Get and Scan contact the gateway; the other
// operations run at the commit, which also reports their errors. Ops is not safe for concurrent use.
type Ops struct {
	client   *Client
	ops      []op
	seen     []op // the conditions that Get and Scan have added
	written  []string
	snapshot Timestamp
	label    string
	err      error
	block    *Block // It is nil in a Txn.
}

func (o *Ops) add(members op, written ...string) {
	if b := o.block; b != nil {
		b.scope.mutex.Lock()
		defer b.scope.mutex.Unlock()
		b.record(&step{ops: len(o.ops), written: len(o.written)})
	}
	o.ops, o.written = append(o.ops, members), append(o.written, written...)
}

func (o *Ops) write(key string, members op) {
	members["key"] = data(key)
	o.add(members, key)
}

// participants returns the databases and services that the statements and calls name.
func (o *Ops) participants() (names []string) {
	for _, each := range o.ops {
		if name, ok := cmp.Or(each["database"], each["service"]).(string); ok {
			names = append(names, name)
		}
	}
	return names
}

// Put writes a value.
func (o *Ops) Put(key string, value []byte) { o.write(key, op{"op": "put", "value": data(value)}) }

// Delete deletes a key.
func (o *Ops) Delete(key string) { o.write(key, op{"op": "delete"}) }

// AddOption is an option of [Ops.Add].
type AddOption func(op)

// Min aborts the transaction with OUT_OF_BOUNDS if the sum is less than n.
func Min(n int64) AddOption { return func(o op) { o["min"] = n } }

// Max aborts the transaction with OUT_OF_BOUNDS if the sum is greater than n.
func Max(n int64) AddOption { return func(o op) { o["max"] = n } }

// ReturnSum puts the sum into the commit's results.
func ReturnSum() AddOption { return func(o op) { o["returns"] = true } }

// Add adds to an integer. A missing key counts as 0.
func (o *Ops) Add(key string, by int64, options ...AddOption) {
	members := op{"op": "add", "by": by}
	for _, option := range options {
		option(members)
	}
	o.write(key, members)
}

// Condition is a condition of [Ops.Check].
type Condition struct {
	name  string
	value any
}

// Exists holds if the key exists.
func Exists() Condition { return Condition{"exists", true} }

// Absent holds if the key does not exist.
func Absent() Condition { return Condition{"exists", false} }

// HasValue holds if the key has this value.
func HasValue(value []byte) Condition { return Condition{"value", data(value)} }

// HasVersion holds if the key has this version.
func HasVersion(version string) Condition { return Condition{"version", version} }

// AtLeast holds if the key's value is an integer of at least n.
func AtLeast(n int64) Condition { return Condition{"at_least", n} }

// Check aborts the transaction with CHECK_FAILED unless the condition holds.
func (o *Ops) Check(key string, condition Condition) {
	o.add(op{"op": "check", "key": data(key), condition.name: condition.value})
}

// Unchanged aborts the transaction with CHANGED if one of the keys was written after a snapshot.
func (o *Ops) Unchanged(keys Keys, since Timestamp) { o.add(unchanged(keys, since)) }

func unchanged(keys Keys, since Timestamp) op {
	return keys.addTo(op{"op": "unchanged", "since": since.String()})
}

// Read puts the key's state from before the transaction into the commit's results.
func (o *Ops) Read(key string) { o.add(op{"op": "get", "key": data(key)}) }

// ReadRange does the same for a prefix or a range. A limit of 0 selects the gateway's default.
func (o *Ops) ReadRange(keys Keys, limit int) {
	members := keys.addTo(op{"op": "scan"})
	if limit != 0 {
		members["limit"] = limit
	}
	o.add(members)
}

// Event publishes an event if the transaction commits.
func (o *Ops) Event(topic, key, eventType string, payload []byte) {
	o.add(op{"op": "event", "topic": text(topic), "key": data(key), "type": text(eventType), "payload": data(payload)})
}

// Statement is an operation that [Ops.SQL] has added.
type Statement struct{ members op }

// ExpectRows aborts the transaction with CHECK_FAILED unless the statement matches or returns exactly n rows.
func (s Statement) ExpectRows(n int) { s.members["expect_rows"] = n }

// SQL makes a database's participant run a statement at the commit. Placeholders are $1 in PostgreSQL, and ? in
// MariaDB and MySQL. A parameter is nil, a bool, a number, a string, a []byte, a time.Time, a json.Number, a
// json.RawMessage, a driver.Valuer, or a pointer to one of these. Any other slice is a PostgreSQL array.
func (o *Ops) SQL(database, statement string, parameters ...any) Statement {
	values := make([]any, len(parameters))
	for i, value := range parameters {
		var err error
		if values[i], err = parameter(value); err != nil && o.err == nil {
			o.err = invalid("cannot send parameter %d of %.60q: %v", i+1, statement, err)
		}
	}
	members := op{"op": "sql", "database": database, "statement": text(statement), "parameters": values}
	o.add(members)
	return Statement{members}
}

// Guard locks a name in all databases in which [Ops.SQL] runs statements.
func (o *Ops) Guard(name string) { o.add(op{"op": "guard", "name": data(name)}) }

// Branch includes a branch that was prepared under a name from [Client.NewBranch].
func (o *Ops) Branch(name string) { o.add(op{"op": "branch", "name": name}) }

// Call makes a service take part in the transaction. The payload is encoded with [json.Marshal] at once, and must
// not exceed 64 KiB; pass JSON text as a [json.RawMessage]. A transaction can call each service once. If the service
// refuses, the transaction aborts with SERVICE_REFUSED. [Result.Decode] decodes the service's result.
func (o *Ops) Call(service string, payload any) {
	encoded, err := json.Marshal(payload)
	if err != nil && o.err == nil {
		o.err = invalid("cannot encode the payload for the service %s: %v", service, err)
	}
	o.add(op{"op": "call", "service": service, "payload": json.RawMessage(encoded)})
}

// Get reads a key now, at the transaction's snapshot. The commit aborts with CHANGED if the key has been written
// since. Get refuses a key that this transaction has written.
func (o *Ops) Get(ctx context.Context, key string) (Entry, error) {
	entries, err := o.Scan(ctx, Key(key))
	if len(entries) == 0 {
		return Entry{Key: key, Timestamp: o.snapshot}, err
	}
	return entries[0], nil
}

// Scan does the same as [Ops.Get] for a prefix or a range.
func (o *Ops) Scan(ctx context.Context, keys Keys) ([]Entry, error) {
	if slices.ContainsFunc(o.written, keys.contains) {
		return nil, invalid("cannot read a key that this transaction has written; read before writing")
	}
	var entries []Entry
	options := &ReadOptions{Level: Snapshot, Timestamp: o.snapshot}
	err := o.client.pages(ctx, options.path(keys), func(page *pageJSON) bool {
		o.snapshot = page.Timestamp
		entries = append(entries, page.entries()...)
		return true
	})
	if err != nil {
		return nil, err
	}
	o.seen = append(o.seen, unchanged(keys, o.snapshot))
	return entries, nil
}

func (o *Ops) request(id string, noWait bool) (*request, error) {
	if o.err != nil {
		return nil, o.err
	}
	body := op{"ops": slices.Concat(o.ops, o.seen)}
	if noWait {
		body["nowait"] = true
	}
	r := txnRequest(http.MethodPut, id)
	var err error
	if r.preference, err = labelPreference(o.label); err != nil {
		return nil, err
	}
	if r.body, err = json.Marshal(body); err != nil {
		return nil, invalid("cannot encode the transaction: %v", err)
	}
	if len(r.body) > maxBodyBytes {
		return nil, &Error{Kind: ErrRefused, Reason: "TOO_LARGE", ID: id,
			Message: fmt.Sprintf("the transaction is too large (%d bytes); split it", len(r.body))}
	}
	return r, nil
}

// Txn is a list of operations that take effect together or not at all. Create it with [Client.Txn].
type Txn struct {
	Ops
	// ID is the idempotency key: at most one transaction commits under it. It can be replaced before the commit.
	ID string
	// NoWait makes the commit return as soon as it is decided, before the databases and services have applied it.
	NoWait bool

	unsent  string    // the generated id, until the first call of Commit
	inDoubt string    // the id, if an earlier call of Commit may have had an effect
	first   time.Time // when the first such call began
}

// Txn returns an empty transaction with a new id.
func (c *Client) Txn() *Txn {
	id := c.newID()
	return &Txn{Ops: Ops{client: c}, ID: id, unsent: id}
}

func (c *Client) newID() string {
	// The time comes first so that receipts are stored side by side.
	return fmt.Sprintf("%s%012x%016x%08x", c.idPrefix, time.Now().UnixMilli(), rand.Uint64(), rand.Uint32())
}

// Commit commits the transaction at most once. After [ErrUnknown], call it again to learn the outcome. Inside
// a block, it is refused unless the context comes from [Outside].
func (t *Txn) Commit(ctx context.Context) (commit *Commit, err error) {
	if err := checkCommit(ctx, "a Txn would commit separately from the running block; add its operations to the block"); err != nil {
		return nil, err
	}
	isNew, began := t.ID == t.unsent && t.err == nil, time.Now()
	if isNew {
		refusal := t.client.entrance.check(&t.Ops, t.ID)
		if refusal == nil {
			t.client.start.enter(ctx, t.client.timeout/3)
			defer func() { t.client.start.leave(commit != nil) }()
			refusal = t.client.entrance.check(&t.Ops, t.ID)
		}
		if refusal != nil {
			return nil, refusal
		}
	}
	t.unsent = ""
	r, err := t.request(t.ID, t.NoWait)
	if err != nil {
		return nil, err
	}
	r.waited = time.Since(began)
	if isNew {
		r.prefer("assent-generated-id")
	}
	if t.inDoubt == t.ID {
		r.inDoubt, r.first = true, t.first
	}
	commit, err = t.client.callTxn(ctx, r)
	if isNew {
		t.client.entrance.hear(&t.Ops, err)
	}
	if err == nil || errors.Is(err, ErrUnknown) {
		t.inDoubt, t.first = t.ID, r.first
	}
	if err != nil {
		return nil, err
	}
	commit.Results = commit.Results[:min(len(commit.Results), len(t.ops))]
	return commit, nil
}

// Run calls build with a new transaction and commits it. If a key that build has read has changed, Run starts
// again, until the client's timeout. It returns nil, nil if build neither reads nor adds an operation.
func (c *Client) Run(ctx context.Context, build func(*Txn) error) (*Commit, error) {
	for tries := c.newRetry(); ; {
		t := c.Txn()
		if err := build(t); err != nil || len(t.ops)+len(t.seen) == 0 {
			return nil, err
		}
		commit, err := t.Commit(ctx)
		if !errors.Is(err, ErrAborted) || !hasReason(err, "CHANGED") || !tries.wait(ctx) {
			return commit, err
		}
	}
}
