package assent

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"

	"assent.example/assent/internal/branch"
)

// routedConn is a connection in the application's pool. The context with which its user takes it from the pool decides
// whether it leads to a block or to a server connection of its own. That holds until the user releases it.
type routedConn struct {
	connector  *connector
	lease      lease
	fixed      *route   // set in the database that Block.DB returns
	session    *session // set while it leads to a block
	branch     *sqlConn // set while a block runs its own transaction on it
	isOutside  bool     // Its user has taken it, or has begun a transaction, with a context from Outside.
	isSnapshot bool     // A snapshot runs its own transaction on it.
	isNew      bool     // It has not been used yet.
}

// join is called when a user takes the connection from the pool.
func (c *routedConn) join(ctx context.Context) {
	r := c.fixed
	if r == nil {
		r = scopeOf(ctx).routeTo(c.connector)
	}
	if r != nil {
		c.session = &session{route: r}
	}
	c.isOutside = scopeOf(ctx) == outside
}

func (c *routedConn) ResetSession(ctx context.Context) error {
	if c.join(ctx); c.session != nil || !c.connector.pool.resume(&c.lease) {
		return nil
	}
	return c.lease.server.ResetSession(ctx)
}

// IsValid is called whenever a user releases the connection.
func (c *routedConn) IsValid() bool {
	c.leave()
	if c.lease.isTaken && !c.lease.server.IsValid() {
		return false
	}
	return c.connector.pool.park(&c.lease) || c.fixed != nil
}

func (c *routedConn) Close() error {
	if c.session != nil {
		c.session.discard()
	}
	c.leave()
	c.lease.isClosed.Store(true)
	c.connector.pool.giveBack(&c.lease)
	c.connector.pool.discard(&c.lease)
	return nil
}

func (c *routedConn) leave() {
	if c.session != nil {
		c.session.release()
	}
	c.session, c.branch, c.isOutside, c.isSnapshot, c.isNew = nil, nil, false, false, false
}

// check refuses a statement that would run in another place than its context asks for.
func (c *routedConn) check(ctx context.Context) error {
	if c.branch != nil || c.isSnapshot {
		return nil
	}
	s, wasNew := scopeOf(ctx), c.isNew
	r := s.routeTo(c.connector)
	c.isNew = false
	switch {
	case c.session != nil && (r != nil && r != c.session.route || s != nil && s.isOutside):
		return c.session.route.refuse("a statement has another context than its connection or transaction in the block")
	case c.session != nil:
		return c.session.route.ready(ctx)
	case r != nil:
		refusal := invalid("in %s, a statement has the block's context, but its connection or transaction began "+
			"outside the block; take it inside the block, with that context", r.name)
		if wasNew {
			// database/sql may have opened it in the background. It then repeats the statement on another one.
			refusal.Cause = driver.ErrBadConn
			return refusal
		}
		return r.scope.fail(refusal)
	case s != nil && s.isOutside:
		c.isOutside = c.isOutside || wasNew
		return nil
	case s.isRunning():
		return s.fail(invalid("a statement has the block's context, but its pool is not among the block's databases; " +
			"add that database, read from the primary instead of a replica, or pass assent.Outside(ctx) for separate work"))
	case c.isOutside:
		return nil
	}
	return CheckOutside(ctx, "a statement lacks the block's context; pass it")
}

// onServer does work outside a block. Like database/sql, it replaces a pooled connection that the server has closed.
func onServer[T any](ctx context.Context, c *routedConn, args []driver.NamedValue,
	work func(context.Context, []driver.NamedValue) (T, error)) (result T, err error) {
	pool := c.connector.pool
	for isBorrowed := !pool.resume(&c.lease); ; pool.discard(&c.lease) {
		if err = pool.take(ctx, &c.lease); err != nil {
			return result, err
		}
		converted, err := c.lease.server.convert(args)
		if err == nil {
			result, err = work(ctx, converted)
		}
		if !isBorrowed || !errors.Is(err, driver.ErrBadConn) || pool.servers.Stats().Idle == 0 {
			return result, err
		}
	}
}

// admitted tells the guard of the package assentpgx, which may be beneath the driver, that a statement may run.
func admitted(ctx context.Context) context.Context {
	return context.WithValue(ctx, branch.AdmittedKey{}, true)
}

// send runs a statement in the block or on the server.
func send[T any](ctx context.Context, c *routedConn, query string, args []driver.NamedValue,
	inside func(context.Context, *sql.Tx, string, []any) (T, error),
	outside func(context.Context, []driver.NamedValue) (T, error)) (result T, err error) {
	if err = c.check(ctx); err != nil {
		return result, err
	} else if c.branch != nil {
		return onBranch(ctx, c.branch, query, args, outside)
	} else if c.session == nil {
		return onServer(admitted(ctx), c, args, outside)
	}
	values := make([]any, len(args))
	for i, arg := range args {
		values[i] = sql.Named(arg.Name, arg.Value)
	}
	err = c.session.run(ctx, query, func() (err error) {
		result, err = inside(ctx, c.session.route.tx, query, values)
		if rows, ok := any(result).(*bufferedRows); ok {
			_ = c.session.note(rows.err)
		}
		return err
	})
	if _, isRows := any(result).(*bufferedRows); isRows {
		c.session.yieldAfter(query)
	}
	return result, err
}

func execInBlock(ctx context.Context, tx *sql.Tx, query string, args []any) (driver.Result, error) {
	return tx.ExecContext(ctx, query, args...)
}

func (c *routedConn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	if c.needsRows(query) {
		return discarded(c.QueryContext(ctx, query, args))
	}
	return send(ctx, c, query, args, execInBlock, func(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
		return c.lease.server.ExecContext(ctx, query, args)
	})
}

func (c *routedConn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	return send(ctx, c, query, args, c.queryInBlock, func(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
		return c.lease.server.QueryContext(ctx, query, args)
	})
}

func (c *routedConn) Ping(ctx context.Context) error {
	if s := scopeOf(ctx); s != nil && c.session == nil && s.routeTo(c.connector) == nil {
		ctx = Outside(ctx) // A block may check the health of any database.
	}
	_, err := send(ctx, c, "SELECT 1", nil, execInBlock, func(ctx context.Context, _ []driver.NamedValue) (driver.Result, error) {
		return nil, c.lease.server.Ping(ctx)
	})
	return err
}

func (c *routedConn) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	if err := c.check(ctx); err != nil {
		return nil, err
	} else if c.session != nil {
		return c.session.begin(ctx, options)
	} else if c.branch != nil {
		return branchTx{c.branch}, nil
	}
	return onServer(ctx, c, nil, func(ctx context.Context, _ []driver.NamedValue) (driver.Tx, error) {
		if server, ok := ctx.Value(snapshotServer{}).(**serverConn); ok {
			c.isSnapshot, *server = true, c.lease.server
		}
		c.isOutside = c.isOutside || scopeOf(ctx) == outside
		return c.lease.server.BeginTx(ctx, options)
	})
}

// Unwrap gives the function of [sql.Conn.Raw] the driver's own connection. In a block, that is the block's connection.
// It returns nil if it cannot get the connection.
func (c *routedConn) Unwrap() driver.Conn {
	if c.session != nil {
		return c.session.unwrap()
	} else if c.check(context.Background()) != nil || c.connector.pool.take(context.Background(), &c.lease) != nil {
		return nil
	}
	return c.lease.server.Unwrap()
}

// CheckNamedValue leaves the conversion to the connection that will run the statement.
func (c *routedConn) CheckNamedValue(*driver.NamedValue) error { return nil }

func (c *routedConn) Begin() (driver.Tx, error) {
	return c.BeginTx(context.Background(), driver.TxOptions{})
}

func (c *routedConn) Prepare(query string) (driver.Stmt, error) {
	return c.PrepareContext(context.Background(), query)
}
