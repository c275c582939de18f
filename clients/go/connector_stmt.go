package assent

import (
	"context"
	"database/sql/driver"
	"errors"
)

// routedStmt belongs to no block and no server connection, because libraries cache statements across both.
type routedStmt struct {
	conn  *routedConn
	query string
}

// PrepareContext leaves the work to the first execution if it would have to wait for a connection. A library may hold
// the lock of its cache meanwhile, for which the blocks that have the connections would wait.
func (c *routedConn) PrepareContext(ctx context.Context, query string) (driver.Stmt, error) {
	now := c.fixed == nil && c.savepoint == nil && ctx.Value(c.connector) == nil
	if now && c.borrowed == nil {
		stats := c.connector.pool.Stats()
		now = stats.MaxOpenConnections == 0 || stats.InUse < stats.MaxOpenConnections && c.connector.blocks.Load() == 0
	}
	if now {
		_, err := onServer(ctx, c, nil, func([]driver.NamedValue) (driver.Stmt, error) {
			return c.server.statement(ctx, c.connector, query)
		})
		if err != nil {
			return nil, err
		}
	}
	c.connector.addUser(query, 1)
	return &routedStmt{c, query}, nil
}

func (s *routedStmt) ExecContext(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
	return send(ctx, s.conn, s.query, args, execInBlock, func(args []driver.NamedValue) (driver.Result, error) {
		stmt, err := s.conn.server.statement(ctx, s.conn.connector, s.query)
		if err != nil {
			return nil, err
		} else if modern, ok := stmt.(driver.StmtExecContext); ok {
			return modern.ExecContext(ctx, args)
		}
		return stmt.Exec(unnamed(args)) // COPY in lib/pq has only this method.
	})
}

func (s *routedStmt) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	return send(ctx, s.conn, s.query, args, queryInBlock, func(args []driver.NamedValue) (driver.Rows, error) {
		stmt, err := s.conn.server.statement(ctx, s.conn.connector, s.query)
		if err != nil {
			return nil, err
		} else if modern, ok := stmt.(driver.StmtQueryContext); ok {
			return modern.QueryContext(ctx, args)
		}
		return stmt.Query(unnamed(args))
	})
}

func unnamed(args []driver.NamedValue) (values []driver.Value) {
	for _, arg := range args {
		values = append(values, arg.Value)
	}
	return values
}

func (s *routedStmt) Close() error {
	s.conn.connector.addUser(s.query, -1)
	if s.conn.server == nil {
		return nil
	}
	return s.conn.server.closeStatement(s.query)
}

// NumInput leaves the count of the arguments to the driver.
func (s *routedStmt) NumInput() int { return -1 }

// database/sql calls only the methods with a context.
func (s *routedStmt) Exec([]driver.Value) (driver.Result, error) { return nil, errors.ErrUnsupported }
func (s *routedStmt) Query([]driver.Value) (driver.Rows, error)  { return nil, errors.ErrUnsupported }
