package assent

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"hash/maphash"
	"io"
	"sync"
	"sync/atomic"
)

// Open is like [sql.Open], but returns a database as [OpenDB] does.
func Open(driverName, dataSourceName string) (*sql.DB, error) {
	probe, err := sql.Open(driverName, dataSourceName)
	if err != nil {
		return nil, err
	}
	defer probe.Close()
	opener, ok := probe.Driver().(driver.DriverContext)
	if !ok {
		return OpenDB(namedSource{probe.Driver(), dataSourceName}), nil
	}
	source, err := opener.OpenConnector(dataSourceName)
	if err != nil {
		return nil, err
	}
	return OpenDB(source), nil
}

// OpenDB is like [sql.OpenDB], but a statement or a [sql.Conn] with the context of a block or a snapshot belongs to
// that block, and a transaction with that context is a savepoint. Give the result to a library such as GORM, sqlx or
// ent, and to [DB]. The caller configures and closes it as usual.
//
// A statement returns [ErrRefused] if its block has ended, or does not include this database. So does a statement
// that the block's own goroutine sends without the block's context, except for a SELECT that takes no locks in an
// atomic block. [Outside] exempts a statement.
func OpenDB(source driver.Connector) *sql.DB {
	c := &connector{source: source, seed: maphash.MakeSeed()}
	c.pool = newServerPool(sql.OpenDB(c), source)
	return c.pool.front
}

// connector makes the connections of a database from OpenDB.
type connector struct {
	source driver.Connector
	pool   *serverPool

	snapshots  atomic.Int32 // the running snapshots
	goroutines sync.Map     // the route of each goroutine that runs a block

	seed  maphash.Seed
	valid [1024]atomic.Uint64 // the hashes of some queries that the server has prepared in a block
}

// Connect connects to the server, unless it would have to wait for a free connection or the context has a block.
func (c *connector) Connect(ctx context.Context) (driver.Conn, error) {
	c.pool.applyLimit()
	conn := &routedConn{connector: c, isNew: true}
	if conn.join(ctx); conn.session == nil && !c.pool.isFull() {
		if err := c.pool.take(ctx, &conn.lease); err != nil {
			return nil, err
		}
		c.pool.park(&conn.lease) // database/sql may leave a new connection idle without a word.
	}
	return conn, nil
}

func (c *connector) Driver() driver.Driver                 { return c }
func (c *connector) Open(name string) (driver.Conn, error) { return c.source.Driver().Open(name) }

func (c *connector) Close() error {
	err := c.pool.servers.Close()
	if closer, ok := c.source.(io.Closer); ok && err == nil {
		return closer.Close()
	}
	return err
}

// checkWithoutContext refuses a statement that a block sends without its context, because it would commit alone. The
// goroutine never makes a statement join. Identifying it takes microseconds, which plain reads are spared.
func (c *connector) checkWithoutContext(query string) error {
	if c.pool.blocks.Load() == 0 {
		return nil
	}
	mayRun := func() bool { return isPlainRead(query) && !c.pool.isHeldByBlocks() }
	if c.snapshots.Load() == 0 && mayRun() {
		return nil
	}
	if found, ok := c.goroutines.Load(goroutineID()); ok {
		if r := found.(*route); r.scope.isSnapshot || !mayRun() {
			return r.refuse("a statement lacks the block's context; pass it, or pass assent.Outside(ctx) for separate work")
		}
	}
	return nil
}

type namedSource struct {
	driver driver.Driver
	name   string
}

func (s namedSource) Connect(context.Context) (driver.Conn, error) { return s.driver.Open(s.name) }
func (s namedSource) Driver() driver.Driver                        { return s.driver }
