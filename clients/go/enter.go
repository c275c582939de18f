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

	"assent.example/assent/internal/branch"
)

// Nobody can see a cycle that leads through a pool, so a block that has a connection waits only this long for another.
const poolPatience = 2 * time.Second

// eager returns the databases that begin before the block's function: its only one, those that are not pools, and
// those for which an earlier attempt has waited in vain.
func (b *Block) eager(databases Databases) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(databases)), func(name string) bool {
		return len(databases) > 1 && b.lessons.early[name] == nil && !databases[name].Pool().IsSingle
	})
}

func (b *Block) memberIn(database string) *member {
	if at := slices.IndexFunc(b.members, func(m *member) bool { return m.Database == database }); at >= 0 {
		return b.members[at]
	}
	return nil
}

// enter begins the branch in one of the block's databases, unless it has begun. A failure also fails the block. The end
// of the block's function, or of the context, ends the wait for a connection.
func (b *Block) enter(ctx context.Context, name string) (*member, error) {
	b.adding.RLock()
	m, isNamed := b.memberIn(name), b.databases[name] != nil
	b.adding.RUnlock()
	if !isNamed {
		panic(fmt.Sprintf("assent: the database %q is not among the block's databases", name))
	} else if m != nil {
		return m, nil
	}
	b.adding.Lock()
	defer b.adding.Unlock()
	if m = b.memberIn(name); m != nil {
		return m, nil
	} else if violation := b.scope.violation.Load(); violation != nil {
		return nil, violation
	} else if b.running.Err() != nil {
		return nil, b.scope.fail(b.cancelled(b.running))
	}
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(b.running, cancel)()
	m, failure := b.open(waiting, name)
	if failure != nil {
		return nil, b.scope.fail(failure)
	}
	return m, nil
}

// open takes a connection, and begins the branch.
func (b *Block) open(ctx context.Context, name string) (*member, *Error) {
	if b.watchdog.isDoomed() {
		return nil, b.cancelled(ctx)
	}
	m := &member{Database: name, block: b}
	var err error
	if m.conn, err = b.take(ctx, m); errors.Is(err, errNoConnection) {
		for _, each := range append(slices.Clip(b.members), m) {
			b.lessons.early[each.Database] = b.databases[each.Database]
		}
		failure := b.failure(ErrAborted, "TIMED_OUT", name+" has given the block no connection in time; "+
			"enlarge its pool, or use Retry", nil)
		failure.isRepeatable = true
		return nil, failure
	} else if err == nil {
		if err = m.conn.Begin(ctx); err != nil {
			m.conn.Release()
		}
	}
	if err != nil {
		return nil, b.beginFailed(name, err)
	}
	m.Session = m.conn.Session()
	b.watchdog.change(func() { b.members = append(b.members, m) })
	return m, nil
}

var errNoConnection = errors.New("the pool is full")

func (b *Block) take(ctx context.Context, m *member) (branch.Conn, error) {
	database := b.databases[m.Database]
	if len(b.members) == 0 {
		if err := b.claim(ctx, m.Database); err != nil {
			return nil, err
		}
		return database.Take(ctx, m, b.options.TxOptions)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	began, isOrdered := time.Now(), b.lessons.early[m.Database] != nil
	var expire func()
	expire = func() { // A slow login is no cycle, and neither are blocks that take their connections in one order.
		isPatient := isOrdered || database.Pool().IsConnecting
		if isPatient && ctx.Err() == nil && time.Since(began) < b.client.timeout {
			time.AfterFunc(poolPatience, expire)
		} else {
			cancel(errNoConnection)
		}
	}
	defer time.AfterFunc(poolPatience, expire).Stop()
	conn, err := database.Take(ctx, m, b.options.TxOptions)
	if err != nil && context.Cause(ctx) == errNoConnection {
		return nil, errNoConnection
	}
	return conn, err
}

func (b *Block) beginFailed(name string, cause error) *Error {
	if refusal, ok := cause.(*Error); ok { // The gateway has refused a name.
		return refusal
	}
	b.hasMissedConn.Store(true)
	return b.failure(ErrRefused, "BEGIN_FAILED", "cannot begin a transaction in "+name, cause)
}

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
