package assent

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"runtime"
	"strings"
	"sync"
)

// DB returns a database whose statements all run in the block, even without its context, and fail after it. The block
// closes it. DB panics unless the database comes from [Open] or [OpenDB].
func (b *Block) DB(database string) *sql.DB { return b.routes.db(database) }

// DB is [Block.DB] for a snapshot.
func (p *Point) DB(database string) *sql.DB { return p.routes.db(database) }

// routes has a route for each of a block's databases that comes from OpenDB.
type routes map[string]*route

func (c *Client) newRoutes(databases Databases, describe func(name string) *route) routes {
	all := routes{}
	for name, database := range databases {
		if own, ok := database.(sqlDatabase); ok && own.front != own.pool {
			r := describe(name)
			r.name, r.patience, r.connector = name, c.timeout, own.front.Driver().(*connector)
			r.turn, r.ended = make(chan struct{}, 1), make(chan struct{})
			r.db = sync.OnceValue(r.openDB)
			all[name] = r
		}
	}
	return all
}

func (all routes) db(database string) *sql.DB {
	r, ok := all[database]
	if !ok {
		panic(fmt.Sprintf("assent: the block has no database %q from assent.Open or assent.OpenDB", database))
	}
	return r.db()
}

func (r *route) openDB() *sql.DB {
	db := sql.OpenDB(r)
	go func() {
		<-r.ended
		_ = db.Close()
	}()
	return db
}

func (r *route) Connect(context.Context) (driver.Conn, error) {
	return &routedConn{connector: r.connector, fixed: r}, nil
}

func (r *route) Driver() driver.Driver { return r.connector.source.Driver() }

// serve calls the block with a context that leads to the routes, and closes them afterwards.
func (all routes) serve(ctx context.Context, block func(context.Context) error) (err error) {
	goroutine := sync.OnceValue(goroutineID)
	for _, r := range all {
		ctx = context.WithValue(ctx, r.connector, r)
		outer, isNested := r.connector.goroutines.Swap(goroutine(), r)
		r.count(1)
		defer func() {
			r.count(-1)
			if r.connector.goroutines.Delete(goroutine()); isNested {
				r.connector.goroutines.Store(goroutine(), outer)
			}
			if violation := r.close(); violation != nil && err == nil {
				err = violation
			}
		}()
	}
	return block(ctx)
}

func (r *route) count(change int32) {
	r.connector.blocks.Add(change)
	if r.isSnapshot {
		r.connector.snapshots.Add(change)
	}
}

// checkOutside refuses a statement that a block sends without its context, because it would commit alone. The
// goroutine never makes a statement join. Identifying it takes microseconds, which plain reads are spared.
func (c *connector) checkOutside(query string) error {
	if c.blocks.Load() == 0 {
		return nil
	}
	isRead := isPlainRead(query)
	if isRead && c.snapshots.Load() == 0 && !c.isExhausted() {
		return nil
	}
	if found, ok := c.goroutines.Load(goroutineID()); ok {
		if r := found.(*route); !isRead || r.isSnapshot || c.isExhausted() {
			return r.refuse("a statement lacks the block's context; pass it, or use assent.Connections for separate work")
		}
	}
	return nil
}

// isExhausted reports whether blocks hold all connections, so that a block would wait forever for a second one.
func (c *connector) isExhausted() bool {
	limit := c.pool.Stats().MaxOpenConnections
	return limit > 0 && int(c.blocks.Load()) >= limit
}

func isPlainRead(query string) bool {
	query = strings.ToUpper(strings.TrimSpace(query))
	for _, word := range []string{"UPDATE", "SHARE", "LOCK"} {
		for _, rest, found := strings.Cut(query, word); found; _, rest, found = strings.Cut(rest, word) {
			if rest == "" || rest[0] < 'A' || rest[0] > 'Z' {
				return false
			}
		}
	}
	return strings.HasPrefix(query, "SELECT")
}

// goroutineID returns the number in the heading of a trace. The runtime has no other name for a goroutine.
func goroutineID() string {
	var buffer [40]byte
	words := strings.Fields(string(buffer[:runtime.Stack(buffer[:], false)]))
	return words[1]
}
