package assent

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"reflect"
	"sync"
	"time"
)

const (
	// serverIdentity tells apart the servers behind one address, whose sessions have the same numbers.
	serverIdentity = "HEX(CONCAT_WS(' ', @@hostname, @@port, @@server_id))"
	killTimeout    = 10 * time.Second
	cachedSessions = 512
)

// sessionID identifies the server's end of a connection.
type sessionID struct {
	number uint64 // It is 0 if it is unknown.
	server string // the result of serverIdentity in MariaDB and MySQL
}

func (s sessionID) kill(what string) string {
	return fmt.Sprintf("KILL %s IF(%s = '%s', %d, 0)", what, serverIdentity, s.server, s.number)
}

// sessionCache remembers the sessions of the drivers that do not. A pool does not say when it closes a connection, so
// the cache drops those that were not used during a whole generation.
type sessionCache struct {
	mutex        sync.Mutex
	young, older map[any]sessionID
}

func (s *sessionCache) get(conn any) sessionID {
	s.mutex.Lock()
	id, isYoung := s.young[conn]
	if !isYoung {
		id = s.older[conn]
	}
	if s.mutex.Unlock(); !isYoung && id.number != 0 {
		s.put(conn, id)
	}
	return id
}

func (s *sessionCache) put(conn any, id sessionID) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.young == nil || len(s.young) == cachedSessions {
		s.older, s.young = s.young, map[any]sessionID{}
	}
	s.young[conn] = id
}

// identify takes the number of the session from pgx or lib/pq. It must be called in the function of Conn.Raw.
func (c *sqlConn) identify(actual any) {
	conn := reflect.ValueOf(actual)
	if conn.Kind() != reflect.Pointer || conn.Elem().Kind() != reflect.Struct {
		return
	}
	c.physical = actual
	switch conn.Elem().Type().PkgPath() {
	case "github.com/jackc/pgx/v5/stdlib":
		for _, name := range []string{"conn", "pgConn", "pid"} {
			if conn = reflect.Indirect(conn); conn.Kind() == reflect.Struct {
				conn = conn.FieldByName(name)
			}
		}
		if conn.CanUint() {
			c.session.number = conn.Uint()
		}
	case "github.com/lib/pq":
		for _, name := range []string{"pid", "processID"} {
			if field := conn.Elem().FieldByName(name); field.CanInt() {
				c.session.number = uint64(uint32(field.Int()))
			}
		}
	}
}

// noteSession asks the server once for each physical connection, if the driver does not know the session.
func (c *sqlConn) noteSession(ctx context.Context, query func(context.Context, string, ...any) *sql.Row) error {
	if c.session.number != 0 || c.physical == nil || c.site == nil {
		return nil
	}
	c.session = c.site.sessions.get(c.physical)
	isRouted := c.server != nil && c.xa
	if c.session.number == 0 && (c.needsSession || isRouted) {
		question := "SELECT pg_catalog.pg_backend_pid(), ''"
		if c.xa {
			question = "SELECT CONNECTION_ID(), " + serverIdentity
		}
		if err := query(ctx, question).Scan(&c.session.number, &c.session.server); err != nil {
			return err
		}
		c.site.sessions.put(c.physical, c.session)
	}
	if isRouted {
		c.server.kill = c.session.kill("CONNECTION")
	}
	return nil
}

func (c *sqlConn) Session() uint64 { return c.session.number }

func (c *sqlConn) CancelStatement(ctx context.Context) error {
	return c.signal(ctx, "QUERY", "pg_cancel_backend")
}

func (c *sqlConn) EndSession() {
	c.isEnded.Store(true)
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), killTimeout)
		defer cancel()
		_ = c.signal(ctx, "CONNECTION", "pg_terminate_backend")
	}()
}

// signal spares a younger transaction in PostgreSQL, because a pooler or a failover can give the number to another.
func (c *sqlConn) signal(ctx context.Context, what, function string) error {
	statement := c.session.kill(what)
	if !c.xa {
		statement = fmt.Sprintf("SELECT pg_catalog.%s(pid) FROM pg_catalog.pg_stat_activity WHERE pid = %d AND "+
			"xact_start <= pg_catalog.now() - interval '%d ms'",
			function, c.session.number, time.Since(c.started).Milliseconds()*9/10)
	}
	if source := sourceOf(c.pool); source != nil {
		return execApart(ctx, source, statement)
	}
	_, err := c.pool.ExecContext(Outside(ctx), statement)
	return err
}

// sourceOf returns the connector of a pool, or nil. database/sql keeps it in a private field.
func sourceOf(pool *sql.DB) driver.Connector {
	if own, ok := pool.Driver().(*connector); ok {
		return own.source
	}
	field := reflect.ValueOf(pool).Elem().FieldByName("connector")
	if !field.IsValid() || field.Type() != reflect.TypeFor[driver.Connector]() {
		return nil
	}
	return *(*driver.Connector)(field.Addr().UnsafePointer())
}

// execApart opens a connection for the statement, because the pool may have no free one.
func execApart(ctx context.Context, source driver.Connector, statement string) error {
	db := sql.OpenDB(struct{ driver.Connector }{source}) // The wrapper hides the source's Close method.
	defer db.Close()
	_, err := db.ExecContext(ctx, statement)
	return err
}
