package assent

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"io"
	"math"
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

// OpenDB is like [sql.OpenDB], but a statement with the context of a block or a snapshot runs inside that block, and
// a transaction with that context is a savepoint. Give the result to a library such as GORM, sqlx or ent, and to [DB].
// The caller closes it. Set its limits on [Connections].
//
// A statement returns [ErrRefused] if its block has ended. So does a statement that the block's own goroutine sends
// without the block's context, except for a SELECT that takes no locks in an atomic block.
func OpenDB(source driver.Connector) *sql.DB {
	db := sql.OpenDB(&connector{pool: sql.OpenDB(serverConnector{source}), source: source, users: map[string]int{}})
	db.SetMaxIdleConns(math.MaxInt) // An idle routedConn holds no connection to the server.
	return db
}

// Connections returns the pool of server connections behind a database from [Open] or [OpenDB], which owns that pool.
// Use it for limits, for statistics, and for statements that belong to no block. It returns any other database itself.
func Connections(db *sql.DB) *sql.DB {
	if c, ok := db.Driver().(*connector); ok {
		return c.pool
	}
	return db
}

// connector makes connections that borrow one from the pool only outside a block. With a single pool, a block's
// statement would wait for a second connection, while all others might be waiting for the block's locks.
type connector struct {
	pool   *sql.DB
	source driver.Connector

	blocks     atomic.Int32 // the running blocks, including snapshots
	snapshots  atomic.Int32
	goroutines sync.Map // the route of each goroutine that runs a block

	mutex sync.Mutex
	users map[string]int // the number of open routedStmt values for each query
}

func (c *connector) Connect(context.Context) (driver.Conn, error) {
	return &routedConn{connector: c}, nil
}

func (c *connector) Driver() driver.Driver                 { return c }
func (c *connector) Open(name string) (driver.Conn, error) { return c.source.Driver().Open(name) }

func (c *connector) Close() error {
	err := c.pool.Close()
	if closer, ok := c.source.(io.Closer); ok && err == nil {
		return closer.Close()
	}
	return err
}

func (c *connector) addUser(query string, change int) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.users[query] += change; c.users[query] == 0 {
		delete(c.users, query)
	}
}

// unused returns the queries for which the application no longer has a statement.
func (c *connector) unused(prepared map[string]driver.Stmt) (queries []string) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for query := range prepared {
		if c.users[query] == 0 {
			queries = append(queries, query)
		}
	}
	return queries
}

type namedSource struct {
	driver driver.Driver
	name   string
}

func (s namedSource) Connect(context.Context) (driver.Conn, error) { return s.driver.Open(s.name) }
func (s namedSource) Driver() driver.Driver                        { return s.driver }
