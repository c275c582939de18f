package assent

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
)

// routedStmt is a statement on a routedConn. Libraries cache statements, so it may run in blocks and outside them.
type routedStmt struct {
	conn     *routedConn
	query    string
	inputs   int         // the number of parameters, or -1 if it is not known
	server   *serverConn // the connection on which it is prepared, or nil
	prepared driver.Stmt
}

// PrepareContext leaves the work to the first execution if it would have to wait for a block. A library may hold the
// lock of its cache meanwhile, for which that block would wait.
func (c *routedConn) PrepareContext(ctx context.Context, query string) (_ driver.Stmt, err error) {
	s, pool := &routedStmt{conn: c, query: query, inputs: -1}, c.connector.pool
	if c.session != nil {
		err = c.session.prepare(ctx, s)
	} else if c.branch != nil {
		if isCopy(query) { // lib/pq already sends it now.
			err = c.branch.member.Before(query)
		}
		if err = cmp.Or(err, c.branch.admit(ctx, query)); err == nil {
			_, err = s.onServer(ctx)
		}
	} else if pool.resume(&c.lease) || pool.blocks.Load() == 0 && !pool.isFull() {
		_, err = onServer(ctx, c, nil, func(ctx context.Context, _ []driver.NamedValue) (driver.Stmt, error) {
			return s.onServer(ctx)
		})
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

// onServer returns the driver's statement on the current server connection.
func (s *routedStmt) onServer(ctx context.Context) (driver.Stmt, error) {
	server := s.conn.lease.server
	if s.server != server {
		stmt, err := server.PrepareContext(ctx, s.query)
		if err != nil {
			return nil, err
		} else if s.server != nil {
			s.server.abandon(s.prepared)
		}
		s.server, s.prepared, s.inputs = server, stmt, stmt.NumInput()
	}
	return s.prepared, nil
}

func (s *routedStmt) ExecContext(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
	if s.conn.needsRows(s.query) {
		return discarded(s.QueryContext(ctx, args))
	}
	return send(ctx, s.conn, s.query, args, s.execInBlock, func(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
		stmt, err := s.onServer(ctx)
		if err != nil {
			return nil, err
		} else if modern, ok := stmt.(driver.StmtExecContext); ok {
			return modern.ExecContext(ctx, args)
		}
		return stmt.Exec(unnamed(args)) // COPY in lib/pq has only this method.
	})
}

// execInBlock sends the statement's text, which saves the round trips for preparing it on the block's connection. Only
// COPY has a state that lasts from one execution to the next.
func (s *routedStmt) execInBlock(ctx context.Context, tx *sql.Tx, query string, args []any) (driver.Result, error) {
	if !isCopy(query) {
		return execInBlock(ctx, tx, query, args)
	}
	stmt, err := s.conn.session.copying(ctx, s)
	if err != nil {
		return nil, err
	}
	return stmt.ExecContext(ctx, args...)
}

// queryInBlock prepares the statement in MariaDB and MySQL, which otherwise return some values with fewer digits.
func (s *routedStmt) queryInBlock(ctx context.Context, tx *sql.Tx, query string, args []any) (driver.Rows, error) {
	if !s.conn.session.route.xa {
		return s.conn.queryInBlock(ctx, tx, query, args)
	}
	stmt, err := tx.PrepareContext(ctx, query)
	if err != nil {
		return nil, err
	}
	defer stmt.Close()
	return s.conn.buffer(ctx, func(ctx context.Context) (*sql.Rows, error) { return stmt.QueryContext(ctx, args...) })
}

func (s *routedStmt) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	return send(ctx, s.conn, s.query, args, s.queryInBlock, func(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
		stmt, err := s.onServer(ctx)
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

// Close may also be called while the connection is idle.
func (s *routedStmt) Close() (err error) {
	pool, l := s.conn.connector.pool, &s.conn.lease
	if session := s.conn.session; session != nil && session.copier == s {
		err = session.route.whileOpen(session.endCopy)
	}
	if s.server == nil {
		return err
	}
	if !l.isTaken && pool.resume(l) {
		defer pool.park(l)
	}
	if l.isTaken && l.server == s.server {
		return cmp.Or(s.prepared.Close(), err)
	}
	s.server.abandon(s.prepared)
	return err
}

func (s *routedStmt) NumInput() int { return s.inputs }

// database/sql calls only the methods with a context.
func (s *routedStmt) Exec([]driver.Value) (driver.Result, error) { return nil, errors.ErrUnsupported }
func (s *routedStmt) Query([]driver.Value) (driver.Rows, error)  { return nil, errors.ErrUnsupported }
