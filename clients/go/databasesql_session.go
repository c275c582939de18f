package assent

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"reflect"
	"strings"
	"sync"
	"time"

	"assent.example/assent/internal/postgresql"
	"assent.example/assent/internal/rules"
)

const (
	killTimeout    = 10 * time.Second
	cachedSessions = 512
	// The server's clock and this one may drift apart by one part in so many.
	driftParts = 1000
)

// sessionID identifies the server's end of a connection. Either number is 0 if it is unknown.
type sessionID struct {
	number uint64
	mark   uint64 // docs/internals/deadlocks.md explains it.
}

func (s sessionID) kill(what string) string {
	return fmt.Sprintf(rules.KillMarked, what, fmt.Sprint(s.mark))
}

// pgConn is the part of pgx's pgconn.PgConn that another goroutine may use.
type pgConn interface {
	PID() uint32
	CancelRequest(ctx context.Context) error
	Conn() net.Conn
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

// identify takes the number of the session from pgx or lib/pq, and the batcher from the driver for MySQL. It
// must be called in the function of Conn.Raw.
func (c *sqlConn) identify(actual any) {
	conn := reflect.ValueOf(actual)
	if conn.Kind() != reflect.Pointer || conn.Elem().Kind() != reflect.Struct {
		return
	}
	c.physical = cmp.Or(c.physical, actual)
	switch wrapper := actual.(type) {
	case interface{ Raw() driver.Conn }:
		c.identify(wrapper.Raw())
	case interface{ Unwrap() driver.Conn }:
		c.identify(wrapper.Unwrap())
	}
	switch conn.Elem().Type().PkgPath() {
	case "github.com/jackc/pgx/v5/stdlib":
		for _, name := range []string{"Conn", "PgConn"} {
			if method := conn.MethodByName(name); method.IsValid() && method.Type().NumIn() == 0 {
				conn = method.Call(nil)[0]
			}
		}
		if c.pgConn, _ = conn.Interface().(pgConn); c.pgConn != nil {
			c.session.number = uint64(c.pgConn.PID())
		}
	case "github.com/go-sql-driver/mysql":
		c.batcher = batcherOf(conn.Elem())
	case "github.com/lib/pq":
		for _, name := range []string{"pid", "processID"} {
			if field := conn.Elem().FieldByName(name); field.CanInt() {
				c.session.number = uint64(uint32(field.Int()))
			}
		}
	}
}

// takeMark asks MariaDB or MySQL once for each physical connection.
func (c *sqlConn) takeMark(ctx context.Context) error {
	if !c.xa || c.session.mark != 0 || c.physical == nil || c.site == nil {
		return nil
	}
	c.session = c.site.sessions.get(c.physical)
	if c.session.mark == 0 {
		session := sessionID{mark: postgresql.NewMark()}
		question := "SELECT CONNECTION_ID()," + strings.TrimPrefix(fmt.Sprintf(rules.TakeMark, fmt.Sprint(session.mark)), "DO")
		if err := c.tx.QueryRowContext(ctx, question).Scan(&session.number, new(any)); err != nil {
			return err
		}
		c.session = session
		c.site.sessions.put(c.physical, session)
	}
	if c.server != nil {
		c.server.kill = c.session.kill("CONNECTION")
	}
	return nil
}

// Session returns 0 behind a pooler, whose number would be another session's.
func (c *sqlConn) Session() uint64 {
	if !c.xa && c.session.mark != 0 {
		return 0
	}
	return c.session.number
}

func (c *sqlConn) Mark() uint64 { return c.session.mark }

// CancelStatement needs a proof: the secret key of PostgreSQL's request, a mark, or for a direct connection of lib/pq
// both the process and the start of the transaction.
func (c *sqlConn) CancelStatement(ctx context.Context) error {
	if c.pgConn != nil {
		return c.pgConn.CancelRequest(ctx)
	} else if c.xa {
		_, err := c.execApart(ctx, c.session.kill("QUERY"))
		return err
	}
	count, err := c.withConnApart(ctx, func() string {
		proof := "application_name = " + strings.SplitN(fmt.Sprintf(rules.ShowMark, fmt.Sprint(c.session.mark)), "= ", 2)[1]
		if least, most := time.Since(c.started), time.Since(c.starting); c.session.mark == 0 {
			// The statement takes no longer to arrive than the begin took, unless the network has become slower.
			most += c.started.Sub(c.starting) + most/driftParts + 100*time.Millisecond
			proof = fmt.Sprintf("pid = %d AND pg_catalog.now() - xact_start BETWEEN '%d ms' AND '%d ms'",
				c.session.number, (least - least/driftParts).Milliseconds(), most.Milliseconds())
		}
		// A default role hides the sessions of the login role.
		return "SET LOCAL ROLE NONE; SELECT pg_catalog.pg_cancel_backend(pid) FROM pg_catalog.pg_stat_activity WHERE " + proof
	})
	if err == nil && count == 0 {
		return errNoSession
	}
	return err
}

var errNoSession = errors.New("the server does not have the block's transaction")

// EndSession closes the block's own connection. database/sql does that only after a running statement, and MariaDB and
// MySQL notice it no sooner, so they are also asked to end the session with the mark.
func (c *sqlConn) EndSession() {
	if c.isEnded.Swap(true) {
		return
	} else if c.pgConn != nil {
		_ = c.pgConn.Conn().Close()
	}
	c.interrupt()
	go func() { _ = c.conn.Raw(func(any) error { return driver.ErrBadConn }) }()
	if c.xa && c.session.mark != 0 {
		go func() {
			ctx, cancel := context.WithTimeout(context.Background(), killTimeout)
			defer cancel()
			_, _ = c.execApart(ctx, c.session.kill("CONNECTION"))
		}()
	}
}

// Driver returns the package of the driver.
func (c *sqlConn) Driver() string {
	if c.physical == nil {
		return "an unknown driver"
	}
	return reflect.TypeOf(c.physical).Elem().PkgPath()
}

func (c *sqlConn) execApart(ctx context.Context, statement string) (int64, error) {
	return c.withConnApart(ctx, func() string { return statement })
}

// withConnApart opens a connection if it can, because the pool may have no free one. It then makes the statement.
func (c *sqlConn) withConnApart(ctx context.Context, statement func() string) (int64, error) {
	pool := c.pool
	if source := sourceOf(pool); source != nil {
		pool = poolApart(source)
		defer pool.Close()
	}
	conn, err := pool.Conn(Outside(ctx))
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	result, err := conn.ExecContext(Outside(ctx), statement())
	if err != nil {
		return 0, err
	}
	return result.RowsAffected()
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

// poolApart returns a new pool. The wrapper hides the source's Close method.
func poolApart(source driver.Connector) *sql.DB {
	return sql.OpenDB(struct{ driver.Connector }{source})
}
