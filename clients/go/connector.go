package assent

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"hash/maphash"
	"io"
	"sync/atomic"

	"assent.example/assent/internal/postgresql"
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
	batching := ""
	if packageOf(opener) == mysqlDriver {
		batching = withBatches(dataSourceName)
	}
	source, err := opener.OpenConnector(cmp.Or(batching, dataSourceName))
	if err != nil {
		return nil, err
	} else if batching != "" {
		source = SingleStatements(source)
	}
	return OpenDB(source), nil
}

// OpenDB is like [sql.OpenDB], but a statement or a [sql.Conn] with the context of a block or a snapshot belongs to
// that block, and a transaction with that context is a savepoint. Give the result to a library such as GORM, sqlx or
// ent, and to [DB]. The caller configures and closes it as usual.
//
// A statement returns [ErrRefused] if its block has ended, or does not include this database. So does a statement
// that the block's own goroutine sends without the block's context. [Outside] exempts a statement.
func OpenDB(source driver.Connector) *sql.DB {
	c := &connector{source: source, seed: maphash.MakeSeed()}
	c.pool = newServerPool(sql.OpenDB(c), source)
	return c.pool.front
}

// connector makes the connections of a database from OpenDB.
type connector struct {
	source driver.Connector
	pool   *serverPool

	pooler  postgresql.Pooler
	version atomic.Value // the server's, as a string, if the driver is not a known one
	batches atomic.Int32 // It says whether a request to MariaDB or MySQL can have several statements.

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

type namedSource struct {
	driver driver.Driver
	name   string
}

func (s namedSource) Connect(context.Context) (driver.Conn, error) { return s.driver.Open(s.name) }
func (s namedSource) Driver() driver.Driver                        { return s.driver }
