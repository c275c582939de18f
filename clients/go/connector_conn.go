package assent

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
)

// routedConn sends each statement either to a block, or to a connection that it borrows until its user releases it.
type routedConn struct {
	connector *connector
	fixed     *route     // set in the database that Block.DB returns
	savepoint *savepoint // the open transaction inside a block
	tx        driver.Tx  // the open transaction outside a block
	borrowed  *sql.Conn
	server    *serverConn // that of borrowed
}

// routeOf returns nil if the statement belongs to no block.
func (c *routedConn) routeOf(ctx context.Context, query string) (*route, error) {
	r, _ := ctx.Value(c.connector).(*route)
	own := c.fixed
	if c.savepoint != nil {
		own = c.savepoint.route
	}
	switch {
	case r != nil && (c.tx != nil || own != nil && own != r):
		return nil, r.refuse("a statement has the block's context, but its transaction began outside the block")
	case own != nil:
		return own, nil
	case r != nil || c.tx != nil:
		return r, nil
	}
	return nil, c.connector.checkOutside(query)
}

// onServer does work outside a block. Like database/sql, it replaces a pooled connection that the server has closed.
func onServer[T any](ctx context.Context, c *routedConn, args []driver.NamedValue,
	work func([]driver.NamedValue) (T, error)) (result T, err error) {
	isFirst := c.borrowed == nil
	for {
		if c.borrowed == nil {
			if c.borrowed, err = c.connector.pool.Conn(ctx); err != nil {
				return result, err
			}
		}
		err = c.borrowed.Raw(func(conn any) error {
			c.server = conn.(*serverConn)
			converted, err := c.server.convert(args)
			if err == nil {
				result, err = work(converted)
			}
			return err
		})
		if errors.Is(err, sql.ErrConnDone) {
			err = driver.ErrBadConn
		}
		if !errors.Is(err, driver.ErrBadConn) {
			return result, err
		}
		c.server = nil // Raw has closed it.
		if !isFirst || c.connector.pool.Stats().Idle == 0 {
			return result, err
		}
		c.borrowed = nil
	}
}

func (c *routedConn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	return send(ctx, c, query, args, execInBlock, func(args []driver.NamedValue) (driver.Result, error) {
		return c.server.ExecContext(ctx, query, args)
	})
}

func (c *routedConn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	return send(ctx, c, query, args, queryInBlock, func(args []driver.NamedValue) (driver.Rows, error) {
		return c.server.QueryContext(ctx, query, args)
	})
}

func send[T any](ctx context.Context, c *routedConn, query string, args []driver.NamedValue,
	inside func(context.Context, *sql.Tx, string, []any) (T, error),
	outside func([]driver.NamedValue) (T, error)) (result T, err error) {
	r, err := c.routeOf(ctx, query)
	if err != nil {
		return result, err
	} else if r == nil {
		return onServer(ctx, c, args, outside)
	}
	values := make([]any, len(args))
	for i, arg := range args {
		values[i] = sql.Named(arg.Name, arg.Value)
	}
	err = r.run(ctx, c.savepoint, query, func() (err error) {
		result, err = inside(ctx, r.tx, query, values)
		return err
	})
	return result, err
}

func execInBlock(ctx context.Context, tx *sql.Tx, query string, args []any) (driver.Result, error) {
	return tx.ExecContext(ctx, query, args...)
}

func (c *routedConn) Ping(ctx context.Context) error {
	_, err := send(ctx, c, "SELECT 1", nil, execInBlock, func([]driver.NamedValue) (driver.Result, error) {
		return nil, c.server.Ping(ctx)
	})
	return err
}

func (c *routedConn) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	r, err := c.routeOf(ctx, "BEGIN")
	if r != nil {
		begun, err := r.begin(ctx, options)
		if err == nil {
			c.savepoint = begun
		}
		return routedTx{c, begun}, err
	} else if err != nil {
		return nil, err
	}
	tx, err := onServer(ctx, c, nil, func([]driver.NamedValue) (driver.Tx, error) {
		return c.server.BeginTx(ctx, options)
	})
	if err == nil {
		c.tx = tx
	}
	return routedTx{c, tx}, err
}

type routedTx struct {
	conn *routedConn
	tx   driver.Tx
}

func (t routedTx) Commit() error   { return t.end(t.tx.Commit) }
func (t routedTx) Rollback() error { return t.end(t.tx.Rollback) }

func (t routedTx) end(how func() error) error {
	t.conn.tx, t.conn.savepoint = nil, nil
	return how()
}

// CheckNamedValue leaves the conversion to the connection that will run the statement.
func (c *routedConn) CheckNamedValue(*driver.NamedValue) error { return nil }

// IsValid is called whenever the connection's user releases it.
func (c *routedConn) IsValid() bool {
	if c.borrowed != nil {
		_ = c.borrowed.Close()
		c.borrowed, c.server = nil, nil
	}
	return true
}

// Close finds a borrowed connection only if database/sql distrusts it.
func (c *routedConn) Close() error {
	if c.borrowed != nil {
		_ = c.borrowed.Raw(func(any) error { return driver.ErrBadConn })
		c.borrowed, c.server = nil, nil
	}
	return nil
}

func (c *routedConn) Begin() (driver.Tx, error) {
	return c.BeginTx(context.Background(), driver.TxOptions{})
}

func (c *routedConn) Prepare(query string) (driver.Stmt, error) {
	return c.PrepareContext(context.Background(), query)
}
