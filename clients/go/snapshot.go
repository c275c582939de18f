package assent

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// SnapshotDatabase is a [Database] that [Client.Snapshot] can use. Only adapters need this interface.
type SnapshotDatabase interface {
	// Connect takes a connection.
	Connect(ctx context.Context) (SnapshotConn, error)
}

// SnapshotConn is a connection for one snapshot. Only adapters need this interface.
type SnapshotConn interface {
	// Begin begins a transaction with the gateway's statements.
	Begin(ctx context.Context, statements []string) error
	// HasRows runs a statement in that transaction.
	HasRows(ctx context.Context, statement string) (bool, error)
	// Close rolls back, and returns the connection to its owner.
	Close(ctx context.Context)
}

// Point gives the function of [Client.Snapshot] its database transactions, and reads keys at the same instant.
type Point struct {
	Timestamp Timestamp
	client    *Client
	conns     map[string]SnapshotConn
	scope     *scope
}

// Conn returns the adapter's connection to a database. It panics if the snapshot has no such database.
// Applications use [Point.Tx] or assentpgx.PointTx instead.
func (p *Point) Conn(database string) SnapshotConn {
	conn, ok := p.conns[database]
	if !ok {
		panic(fmt.Sprintf("assent: the database %q was not passed to Snapshot", database))
	}
	return conn
}

// Get is [Client.Get] at the point.
func (p *Point) Get(ctx context.Context, key string) (Entry, error) {
	return p.client.Get(ctx, key, &ReadOptions{Timestamp: p.Timestamp})
}

// Scan is [Client.Scan] at the point.
func (p *Point) Scan(ctx context.Context, keys Keys) iter.Seq2[Entry, error] {
	return p.client.Scan(ctx, keys, &ReadOptions{Timestamp: p.Timestamp})
}

// SnapshotOption is an option of [Client.Snapshot].
type SnapshotOption func(query url.Values)

// PauseLimit sets the longest time for which a snapshot may pause commits, up to five seconds.
func PauseLimit(d time.Duration) SnapshotOption {
	return func(query url.Values) { query.Set("limit", milliseconds(d)) }
}

// Snapshot calls block once, with read-only transactions that show the same instant in all databases. Commits pause
// briefly before the call. If something prevents such a point, Snapshot returns the reason NO_POINT. Use what the
// block has read only if Snapshot returns nil.
func (c *Client) Snapshot(ctx context.Context, databases Databases, block func(context.Context, *Point) error,
	options ...SnapshotOption) error {
	names := slices.Sorted(maps.Keys(databases))
	if err := checkCommit(ctx, "a snapshot cannot be taken inside an atomic block; take it before the block"); err != nil {
		return err
	} else if err := checkBlock(databases, atomicOptions{within: time.Second}); err != nil {
		return err
	}
	query := url.Values{"databases": {strings.Join(names, ",")}}
	for _, option := range options {
		option(query)
	}
	p := &Point{client: c, conns: map[string]SnapshotConn{}}
	defer p.close(ctx)
	for tries := c.newRetry(); ; p.close(ctx) {
		err := p.connect(ctx, databases, names)
		again := false
		if err == nil {
			again, err = p.capture(ctx, "/v1/points?"+query.Encode())
		}
		if err == nil {
			break
		} else if !again || !tries.wait(ctx) {
			return err
		}
	}
	p.scope = c.newScope(nil)
	p.scope.addRoutes(databases, func(name string) *route {
		own := p.conns[name].(sqlSnapshot)
		return &route{tx: own.tx, server: func() *serverConn { return own.server }}
	})
	if err := p.scope.serve(ctx, func(ctx context.Context) error { return block(ctx, p) }, func() {}); err != nil {
		return err
	}
	for name, conn := range p.conns {
		if _, err := conn.HasRows(ctx, "ROLLBACK TO assent_snapshot"); err != nil {
			return &Error{Kind: ErrRefused, Reason: "TRANSACTION_ENDED", Cause: err,
				Message: "the snapshot in " + name + " ended inside the block, so discard what the block read"}
		}
	}
	return nil
}

func beginFailed(name string, err error) error {
	return &Error{Kind: ErrRefused, Reason: "BEGIN_FAILED", Message: "cannot begin a snapshot in " + name, Cause: err}
}

// connect precedes the point, so that commits do not pause while it waits for a pool.
func (p *Point) connect(ctx context.Context, databases Databases, names []string) error {
	for _, name := range names {
		database, ok := databases[name].(SnapshotDatabase)
		if !ok {
			return invalid("the adapter for %s does not support snapshots", name)
		}
		conn, err := database.Connect(ctx)
		if err != nil {
			return beginFailed(name, err)
		}
		p.conns[name] = conn
	}
	return nil
}

func (p *Point) capture(ctx context.Context, path string) (again bool, err error) {
	var point struct {
		Point     string
		Timestamp Timestamp `json:",string"`
		Databases map[string]struct {
			Begin []string
			Check string
		}
	}
	var end struct{ Valid bool }
	if err = p.client.call(ctx, &request{method: http.MethodPost, path: path}, &point); err != nil {
		return false, err
	}
	for name, conn := range p.conns {
		if begin := point.Databases[name].Begin; len(begin) == 0 {
			err = invalid("the response is not a gateway's")
		} else if cause := conn.Begin(ctx, begin); cause != nil {
			err = errors.Join(err, beginFailed(name, cause))
		}
	}
	void := p.client.call(ctx, &request{method: http.MethodDelete, path: "/v1/points/" + point.Point}, &end)
	switch {
	case err != nil:
		return false, err
	case void != nil:
		return true, void
	case !end.Valid:
		return true, invalid("the response is not a gateway's")
	}
	for name, conn := range p.conns {
		right, err := conn.HasRows(ctx, point.Databases[name].Check)
		if err == nil {
			_, err = conn.HasRows(ctx, "SAVEPOINT assent_snapshot")
		}
		if err != nil {
			return false, beginFailed(name, err)
		} else if !right {
			return false, &Error{Kind: ErrRefused, Reason: "WRONG_SERVER", Message: "the connection for " + name +
				" leads to a replica, or to another database than the one that its participant uses"}
		}
	}
	p.Timestamp = point.Timestamp
	return false, nil
}

func (p *Point) close(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), p.client.timeout/3)
	defer cancel()
	for _, conn := range p.conns {
		conn.Close(ctx)
	}
	clear(p.conns)
}
