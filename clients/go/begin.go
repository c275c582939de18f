package assent

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"slices"
	"sync"
)

// reservingDatabase is the adapter in the package assentpgx. Its connections implement reservedConn and deferredConn.
type reservingDatabase interface {
	// Reserve takes a connection, and sends nothing. The branch is nil if it gets its name after the block.
	Reserve(ctx context.Context, branch *Branch, options sql.TxOptions, alone bool) (BranchConn, error)
}

// reservedConn is a connection of this module's own adapters, which the block may use from another goroutine.
type reservedConn interface {
	// Start begins the branch. After an error, it has released the connection.
	Start(ctx context.Context) error
	// Overlap readies the branch for a commit request that leaves during Prepare, and reports whether that is safe.
	Overlap(ctx context.Context) bool
}

// begin begins all branches. As in sql.DB.BeginTx, a pooled connection that the server has closed is replaced.
func (b *Block) begin(ctx context.Context, databases Databases, names []string, o atomicOptions) error {
	retries := map[string]int{}
	for {
		errs := b.tryBegin(ctx, databases, names, o)
		at := slices.IndexFunc(errs, func(err error) bool { return err != nil })
		if at < 0 {
			return nil
		}
		name := names[at]
		if own, ok := databases[name].(sqlDatabase); ok {
			if _, isCounted := retries[name]; !isCounted {
				retries[name] = own.idle() + 1
			}
		}
		if retries[name]--; retries[name] < 0 || !errors.Is(errs[at], driver.ErrBadConn) {
			b.hasMissedConn = true
			return b.beginFailed(name, errs[at])
		}
		// A block must not wait for one pool while it holds a connection of a later one.
		names = names[at:]
		for _, later := range names {
			if conn, ok := b.conns[later]; ok {
				_ = conn.Rollback(ctx)
				conn.Release()
				b.forget(later)
			}
		}
	}
}

func (b *Block) beginFailed(name string, cause error) *Error {
	return b.failure(ErrRefused, "BEGIN_FAILED", "cannot begin a transaction in "+name, cause)
}

// tryBegin takes the connections in the order of the names, and begins distant branches at the same time.
func (b *Block) tryBegin(ctx context.Context, databases Databases, names []string, o atomicOptions) []error {
	errs := make([]error, len(names))
	var running sync.WaitGroup
	defer func() {
		running.Wait()
		for i, err := range errs {
			if err != nil {
				b.forget(names[i])
			}
		}
	}()
	for i, name := range names {
		conn, err := b.reserve(ctx, databases, name, o)
		if errs[i] = err; err != nil {
			break
		}
		b.conns[name], b.undecided = conn, append(b.undecided, name)
		if !isOwn(databases[name]) {
			continue
		}
		site := b.client.site(name)
		if site.isDistant() {
			b.beginAhead(ctx, names)
		}
		start := func() { _, errs[i] = site.measure(func() error { return conn.(reservedConn).Start(ctx) }) }
		if i < len(names)-1 && site.isDistant() {
			spawn(&running, start)
		} else if start(); errs[i] != nil {
			break
		}
	}
	return errs
}

// reserve takes a connection. An adapter of the application also begins its branch.
func (b *Block) reserve(ctx context.Context, databases Databases, name string, o atomicOptions) (BranchConn, error) {
	branch := b.branches[name]
	alone := branch == nil && len(databases) == 1
	switch d := databases[name].(type) {
	case sqlDatabase:
		if branch == nil {
			return d.reserveDeferred(ctx, b.client, nameKey{name, o.within}, o.TxOptions, alone)
		}
		return d.reserveNamed(ctx, *branch, o.Isolation, b.client.site(name))
	case reservingDatabase:
		return d.Reserve(ctx, branch, o.TxOptions, alone)
	default:
		return d.Begin(context.WithValue(ctx, templateKey{}, b.planOf(name)), *branch, o.Isolation)
	}
}

func (b *Block) forget(name string) {
	delete(b.conns, name)
	b.leave(name)
}

func isOwn(database Database) bool {
	switch database.(type) {
	case sqlDatabase, reservingDatabase:
		return true
	}
	return false
}

func spawn(group *sync.WaitGroup, work func()) {
	group.Add(1)
	go func() {
		defer group.Done()
		work()
	}()
}
