package assent

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"reflect"
	"strings"
	"time"

	"assent.example/assent/internal/branch"
	"assent.example/assent/internal/rules"
)

const (
	killTimeout = 10 * time.Second
	// The server's clock and this one may drift apart by one part in so many.
	driftParts = 1000

	pgxDriver   = "github.com/jackc/pgx/v5/stdlib"
	pqDriver    = "github.com/lib/pq"
	mysqlDriver = "github.com/go-sql-driver/mysql"
)

func packageOf(value any) string { return reflect.Indirect(reflect.ValueOf(value)).Type().PkgPath() }

// pgConn is the part of pgx's pgconn.PgConn that another goroutine may use.
type pgConn interface {
	PID() uint32
	CancelRequest(ctx context.Context) error
	Conn() net.Conn
}

// innermost returns the driver's own connection, if its wrappers reveal it.
func innermost(conn driver.Conn) driver.Conn {
	switch wrapper := conn.(type) {
	case interface{ Raw() driver.Conn }:
		return innermost(wrapper.Raw())
	case interface{ Unwrap() driver.Conn }:
		return innermost(wrapper.Unwrap())
	}
	return conn
}

// pgConnOf returns nil unless the driver is pgx.
func pgConnOf(conn driver.Conn) pgConn {
	found, _ := callMethods(innermost(conn), "Conn", "PgConn").(pgConn)
	return found
}

// processID returns the number that PostgreSQL or a pooler has announced, or 0. lib/pq has no method for it.
func (s *serverConn) processID() uint64 {
	if s.pgConn != nil {
		return uint64(s.pgConn.PID())
	} else if conn := innermost(s.contextConn); packageOf(conn) == pqDriver {
		for _, name := range []string{"pid", "processID"} {
			if field := reflect.Indirect(reflect.ValueOf(conn)).FieldByName(name); field.CanInt() {
				return uint64(uint32(field.Int()))
			}
		}
	}
	return 0
}

// isXA asks the server once if the driver is not a known one, because the gateway may be down.
func (c *connector) isXA(ctx context.Context, server *serverConn) (bool, error) {
	if name := packageOf(innermost(server.contextConn)); name == pgxDriver || name == pqDriver || name == mysqlDriver {
		return name == mysqlDriver, nil
	} else if c.version.Load() == nil {
		values, err := server.values(ctx, "SELECT version()")
		if err != nil {
			return false, err
		}
		c.version.Store(strings.Join(values, ""))
	}
	return !strings.HasPrefix(c.version.Load().(string), "PostgreSQL"), nil
}

func (c *sqlConn) Session() (session branch.Session) {
	if c.member.xa == nil {
		session = c.postgresql.Session
	} else if c.operations != nil {
		session.Mark = c.member.xa.mark
	}
	session.Driver = packageOf(c.server.Load().contextConn)
	return session
}

var errNoSession = errors.New("the server does not have the block's transaction")

// Interrupt needs a proof: the secret key of PostgreSQL's request, a mark, or for a direct connection of lib/pq both the
// process and the start of the transaction.
func (c *sqlConn) Interrupt(ctx context.Context, endsSession bool) error {
	if server := c.server.Load(); endsSession {
		c.endSession()
		return nil
	} else if server.pgConn != nil {
		return server.pgConn.CancelRequest(ctx)
	} else if c.member.xa != nil {
		return c.killApart(ctx, "QUERY")
	}
	count, err := c.execApart(ctx, func() string {
		session := c.postgresql.Session
		proof := "application_name = " + strings.SplitN(fmt.Sprintf(rules.ShowMark, fmt.Sprint(session.Mark)), "= ", 2)[1]
		if least, most := time.Since(c.started), time.Since(c.starting); session.Mark == 0 {
			// The statement takes no longer to arrive than the begin took, unless the network has become slower.
			most += c.started.Sub(c.starting) + most/driftParts + 100*time.Millisecond
			proof = fmt.Sprintf("pid = %d AND pg_catalog.now() - xact_start BETWEEN '%d ms' AND '%d ms'",
				session.Number, (least - least/driftParts).Milliseconds(), most.Milliseconds())
		}
		// A default role hides the sessions of the login role.
		return "SET LOCAL ROLE NONE; SELECT pg_catalog.pg_cancel_backend(pid) FROM pg_catalog.pg_stat_activity WHERE " + proof
	})
	if err == nil && count == 0 {
		return errNoSession
	}
	return err
}

// endSession closes the block's own connection. database/sql does that only after a running statement, and MariaDB and
// MySQL notice it no sooner, so they are also asked to end the session with the mark.
func (c *sqlConn) endSession() {
	if server := c.server.Load(); c.isEnded.Swap(true) {
		return
	} else if server.pgConn != nil {
		_ = server.pgConn.Conn().Close()
	} else if c.member.xa != nil {
		c.member.xa.kill()
	}
	c.stop()
	go c.discard()
}

// interruptible lets endSession make lib/pq send its own cancel request, which needs no free connection of a pooler.
func (c *sqlConn) interruptible(ctx context.Context) context.Context {
	if c.postgresql == nil || c.server.Load().pgConn != nil || c.postgresql.Session.Mark == 0 {
		return ctx
	} else if c.endStatement != nil {
		c.endStatement()
	}
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(c.life, cancel)
	c.endStatement = func() { stop(); cancel() }
	return ctx
}

func (c *sqlConn) killApart(ctx context.Context, what string) error {
	_, err := c.execApart(ctx, func() string { return fmt.Sprintf(rules.KillMarked, what, fmt.Sprint(c.member.xa.mark)) })
	return err
}

// execApart opens a connection, because the pool may have no free one. It then makes the statement.
func (c *sqlConn) execApart(ctx context.Context, statement func() string) (int64, error) {
	ctx, cancel := context.WithTimeout(Outside(ctx), killTimeout)
	defer cancel()
	pool := sql.OpenDB(struct{ driver.Connector }{c.routed.connector.source}) // This hides the source's Close method.
	defer pool.Close()
	conn, err := pool.Conn(ctx)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	result, err := conn.ExecContext(ctx, statement())
	if err != nil {
		return 0, err
	}
	return result.RowsAffected()
}
