package assent

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"math"
	"sync"
	"sync/atomic"
)

// lifted replaces the application's limit in its pool while blocks run.
const lifted = math.MaxInt32

// serverPool gives each connection of the application's pool a server connection, which it keeps until database/sql
// closes it. The application's settings therefore work as they do with the plain driver.
//
// The limit is the exception. A statement of a block passes through one of the application's connections, although it
// runs on the block's. It must not wait for one, because all others might be waiting for the block's locks. While
// blocks run, the limit therefore applies only to the server connections, and an idle connection gives its server
// connection to one that waits.
type serverPool struct {
	front   *sql.DB // the application's pool
	servers *sql.DB // It opens the server connections, and queues the requests beyond the limit.
	blocks  atomic.Int32
	dialing atomic.Int32 // So many server connections are being opened.

	mutex  sync.Mutex // database/sql may hold its own lock when it calls a method that takes this one.
	parked map[*lease]bool
	wanted int // the number of leases that have a server connection or wait for one
	limit  int // the limit of servers, or 0

	limiting   sync.Mutex // It guards the following field, and the changes to both limits.
	frontLimit int        // the application's limit on front
}

// lease is the claim of one of the application's connections on a server connection. While the lease is parked, the
// pool's mutex guards conn and server.
type lease struct {
	conn     *sql.Conn
	server   *serverConn
	isTaken  bool        // It has a server connection, and is not parked.
	isOpener bool        // Closing the lease retires a server connection, wherever that is by then.
	hasLent  bool        // It has lost its server connection while parked, and is unused since. The pool's mutex guards it.
	isClosed atomic.Bool // Other leases read it.
}

func newServerPool(front *sql.DB, source driver.Connector) *serverPool {
	p := &serverPool{front: front, parked: map[*lease]bool{}}
	p.servers = sql.OpenDB(serverConnector{source, p})
	return p
}

// resume takes the lease's own server connection, and reports whether it has one.
func (p *serverPool) resume(l *lease) bool {
	if !l.isTaken {
		p.mutex.Lock()
		l.isTaken, l.hasLent = p.parked[l], false
		delete(p.parked, l)
		p.mutex.Unlock()
	}
	return l.isTaken
}

// take gives the lease a server connection. At the limit, it waits for one.
func (p *serverPool) take(ctx context.Context, l *lease) error {
	if p.resume(l) {
		return nil
	}
	p.count(1)
	conn, err := p.servers.Conn(ctx)
	if err == nil {
		err = conn.Raw(func(server any) error { l.server = server.(*serverConn); return nil })
	}
	if err != nil {
		p.count(-1)
		return err
	}
	l.conn, l.isTaken = conn, true
	if l.server.opener == nil {
		l.server.opener, l.isOpener = l, true
	}
	return nil
}

// park lets others have the lease's server connection if they need it. It reports whether the lease is still of use.
func (p *serverPool) park(l *lease) bool {
	p.mutex.Lock()
	if l.isTaken {
		p.parked[l], l.isTaken = true, false
	}
	surplus := p.surplus()
	isUseful := p.parked[l] || l.isOpener
	p.mutex.Unlock()
	closeAll(surplus)
	return isUseful
}

// giveBack returns a parked server connection to the lease that has opened and lent it. A block's first statement
// occupies one connection of the application while its branch borrows for another, which the pool may not keep.
func (p *serverPool) giveBack(l *lease) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if !p.parked[l] || !l.server.opener.hasLent {
		return
	}
	opener := l.server.opener
	opener.conn, opener.server, opener.hasLent, p.parked[opener] = l.conn, l.server, false, true
	l.conn, l.server = nil, nil
	delete(p.parked, l)
}

// discard closes the lease's server connection.
func (p *serverPool) discard(l *lease) {
	if p.resume(l) {
		_ = l.conn.Raw(func(any) error { return driver.ErrBadConn })
		l.conn, l.server, l.isTaken = nil, nil, false
		p.count(-1)
	}
}

func (p *serverPool) count(change int) { p.update(func() { p.wanted += change }) }

func (p *serverPool) update(change func()) {
	p.mutex.Lock()
	change()
	surplus := p.surplus()
	p.mutex.Unlock()
	closeAll(surplus)
}

// surplus takes as many server connections from parked leases as others are waiting for.
func (p *serverPool) surplus() (conns []*sql.Conn) {
	for len(p.parked) > 0 && p.limit > 0 && p.wanted > p.limit {
		for l := range p.parked {
			conns = append(conns, l.conn)
			l.conn, l.server, l.hasLent = nil, nil, true
			delete(p.parked, l)
			break
		}
		p.wanted--
	}
	return conns
}

func closeAll(conns []*sql.Conn) {
	for _, conn := range conns {
		_ = conn.Close()
	}
}

func (p *serverPool) isFull() bool {
	stats := p.servers.Stats()
	return stats.MaxOpenConnections > 0 && stats.InUse >= stats.MaxOpenConnections
}

// countBlock counts a block that begins or ends.
func (p *serverPool) countBlock(change int32) {
	p.blocks.Add(change)
	p.applyLimit()
}

// applyLimit applies the application's current limit to the server connections, and lifts or restores it in front.
func (p *serverPool) applyLimit() {
	p.limiting.Lock()
	defer p.limiting.Unlock()
	stats := p.front.Stats()
	isLifted := stats.MaxOpenConnections == lifted
	if !isLifted {
		p.frontLimit = stats.MaxOpenConnections
	}
	if p.frontLimit != p.servers.Stats().MaxOpenConnections {
		p.servers.SetMaxOpenConns(p.frontLimit)
		p.update(func() { p.limit = p.frontLimit })
	}
	if hasBlocks := p.blocks.Load() > 0; hasBlocks && !isLifted && p.frontLimit > 0 {
		p.front.SetMaxOpenConns(lifted)
	} else if !hasBlocks && isLifted && stats.OpenConnections <= p.frontLimit {
		p.front.SetMaxOpenConns(p.frontLimit) // Above the limit, database/sql would close working connections.
	}
}
