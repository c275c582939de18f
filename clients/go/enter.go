package assent

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// pooledDatabase is a database of this module's own adapters.
type pooledDatabase interface {
	// PoolSize returns the pool's limit, or 0 if it has none. A single connection is not a pool.
	PoolSize() (size int, isPool bool)
}

func (d sqlDatabase) PoolSize() (int, bool) {
	if d.connector != nil {
		return d.connector.pool.servers.Stats().MaxOpenConnections, true
	}
	return d.pool.Stats().MaxOpenConnections, true
}

func poolSize(database Database) (size int, isPool bool) {
	if pooled, ok := database.(pooledDatabase); ok {
		return pooled.PoolSize()
	}
	return 0, false
}

// eager returns the databases that begin before the block's function: its only one, or those that are not pools.
func (databases Databases) eager() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(databases)), func(name string) bool {
		_, isPool := poolSize(databases[name])
		return isPool && len(databases) > 1
	})
}

// enter begins the branch in one of the block's databases, unless it has begun. A failure also fails the block.
func (b *Block) enter(ctx context.Context, name string) (BranchConn, error) {
	b.adding.RLock()
	conn, ok := b.conns[name]
	b.adding.RUnlock()
	if ok {
		return conn, nil
	}
	b.adding.Lock()
	defer b.adding.Unlock()
	if _, isNamed := b.databases[name]; !isNamed {
		return nil, nil
	} else if conn, ok = b.conns[name]; ok {
		return conn, nil
	} else if b.entryFailure == nil {
		b.entryFailure = b.openLate(ctx, b.databases, []string{name})
	}
	if b.entryFailure != nil {
		return nil, b.entryFailure
	}
	return b.conns[name], nil
}

// enterFor is enter for a statement, whose context also ends the wait.
func (b *Block) enterFor(statement context.Context, name string) (BranchConn, error) {
	ctx, cancel := context.WithCancel(b.running)
	defer cancel()
	defer context.AfterFunc(statement, cancel)()
	conn, err := b.enter(ctx, name)
	if err != nil && statement.Err() != nil {
		return nil, statement.Err()
	}
	return conn, err
}

// openLate begins branches of a running block. Nobody can see a cycle that leads through a pool, so a block that holds
// a connection waits for another one only as long as the client's timeout.
func (b *Block) openLate(ctx context.Context, databases Databases, names []string) error {
	if b.scope.isOver.Load() {
		return invalid("the block has ended; finish its statements before it returns")
	} else if b.watchdog.isDoomed() {
		return b.cancelled(ctx)
	}
	patient := ctx
	if len(b.conns) == 0 {
		if err := b.claimFirst(ctx, databases, names[0]); err != nil {
			return err
		}
	} else {
		var cancel context.CancelFunc
		patient, cancel = context.WithTimeout(ctx, b.client.timeout)
		defer cancel()
	}
	var err error
	if len(names) > 1 || !b.adoptAhead(patient, names[0]) {
		err = b.open(patient, databases, names)
	}
	if err == nil {
		b.addWatched(slices.Sorted(maps.Keys(b.conns)))
	} else if ctx.Err() == nil && errors.Is(patient.Err(), context.DeadlineExceeded) {
		failure := b.failure(ErrAborted, "TIMED_OUT", fmt.Sprintf("%s has given the block no connection for %v; "+
			"enlarge its pool", names[0], b.client.timeout.Round(time.Millisecond)), nil)
		failure.isRepeatable = true
		return failure
	}
	return err
}

// FailedConn is the result of [Block.Conn] for a database in which the branch could not begin. Only adapters need it.
type FailedConn struct{ Err error }

func (c FailedConn) Prepare(context.Context) error  { return c.Err }
func (c FailedConn) Rollback(context.Context) error { return nil }
func (c FailedConn) Release()                       {}

// failedTx returns a transaction whose statements all return the error.
func failedTx(err error) *sql.Tx {
	db := sql.OpenDB(failedDriver{err})
	defer db.Close()
	tx, _ := db.Begin()
	return tx
}

type failedDriver struct{ err error }

func (d failedDriver) Connect(context.Context) (driver.Conn, error) { return d, nil }
func (d failedDriver) Open(string) (driver.Conn, error)             { return d, nil }
func (d failedDriver) Driver() driver.Driver                        { return d }
func (d failedDriver) Prepare(string) (driver.Stmt, error)          { return nil, d.err }
func (d failedDriver) Begin() (driver.Tx, error)                    { return d, nil }
func (d failedDriver) Commit() error                                { return d.err }
func (d failedDriver) Rollback() error                              { return nil }
func (d failedDriver) Close() error                                 { return nil }
