package assent

import (
	"context"
	"database/sql/driver"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
)

type contextConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.QueryerContext
}

type serverConnector struct {
	driver.Connector
	pool *serverPool
}

func (s serverConnector) Connect(ctx context.Context) (driver.Conn, error) {
	s.pool.dialing.Add(1)
	defer s.pool.dialing.Add(-1)
	conn, err := s.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	modern, ok := conn.(contextConn)
	if !ok {
		_ = conn.Close()
		return nil, invalid("the driver's %T lacks methods with a context; use pgx, lib/pq or go-sql-driver/mysql", conn)
	}
	_, isSingle := s.Connector.(singleStatements)
	return &serverConn{contextConn: modern, allowsOneStatement: isSingle, pgConn: pgConnOf(conn),
		types: sync.OnceValue(func() *typeMap { return typeMapOf(conn) })}, nil
}

// serverConn is a driver's connection.
type serverConn struct {
	contextConn
	opener    *lease      // the first lease that has had it, with which it ages
	isRetired atomic.Bool // It must not be used again.
	pgConn    pgConn      // It is nil unless the driver is pgx.
	types     func() *typeMap

	allowsOneStatement bool // The application must not use the option for several statements.

	mutex     sync.Mutex
	abandoned []driver.Stmt // The application has closed these statements while another lease had the connection.
}

// Unwrap gives the function of [sql.Conn.Raw] the driver's own connection.
func (s *serverConn) Unwrap() driver.Conn { return s.contextConn }

func (s *serverConn) IsValid() bool {
	return !s.hasExpired() && !s.isBroken()
}

func (s *serverConn) isBroken() bool {
	validator, ok := s.contextConn.(driver.Validator)
	return ok && !validator.IsValid()
}

func (s *serverConn) hasExpired() bool {
	return s.isRetired.Load() || s.opener != nil && s.opener.isClosed.Load()
}

// ResetSession precedes each reuse of the connection.
func (s *serverConn) ResetSession(ctx context.Context) error {
	if s.hasExpired() {
		return driver.ErrBadConn
	}
	s.mutex.Lock()
	abandoned := s.abandoned
	s.abandoned = nil
	s.mutex.Unlock()
	for _, stmt := range abandoned {
		_ = stmt.Close()
	}
	if resetter, ok := s.contextConn.(driver.SessionResetter); ok {
		return resetter.ResetSession(ctx)
	}
	return nil
}

func (s *serverConn) Ping(ctx context.Context) error {
	if pinger, ok := s.contextConn.(driver.Pinger); ok {
		return pinger.Ping(ctx)
	}
	return nil
}

// values runs a query of the package, and returns all values of its first result, also after an error.
func (s *serverConn) values(ctx context.Context, query string) (values []string, err error) {
	rows, err := s.contextConn.QueryContext(ctx, query, nil)
	if err != nil {
		return nil, err
	}
	row := make([]driver.Value, len(rows.Columns()))
	for err = rows.Next(row); err == nil; err = rows.Next(row) {
		for _, value := range row {
			if bytes, ok := value.([]byte); ok {
				value = string(bytes)
			}
			values = append(values, fmt.Sprint(value))
		}
	}
	if closing := rows.Close(); err == io.EOF {
		err = closing
	}
	return values, err
}

func (s *serverConn) abandon(stmt driver.Stmt) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.abandoned = append(s.abandoned, stmt)
}

func (s *serverConn) CheckNamedValue(value *driver.NamedValue) error {
	if checker, ok := s.contextConn.(driver.NamedValueChecker); ok {
		return checker.CheckNamedValue(value)
	}
	return driver.ErrSkip
}

// convert applies the conversions that database/sql applies for this driver.
func (s *serverConn) convert(args []driver.NamedValue) ([]driver.NamedValue, error) {
	converted := make([]driver.NamedValue, 0, len(args))
	for _, arg := range args {
		converted = append(converted, arg)
		last := &converted[len(converted)-1]
		last.Ordinal = len(converted)
		err := s.CheckNamedValue(last)
		if err == driver.ErrSkip {
			last.Value, err = driver.DefaultParameterConverter.ConvertValue(last.Value)
		}
		if err == driver.ErrRemoveArgument {
			converted = converted[:len(converted)-1]
		} else if err != nil {
			return nil, fmt.Errorf("sql: converting argument $%d type: %w", arg.Ordinal, err)
		}
	}
	return converted, nil
}
