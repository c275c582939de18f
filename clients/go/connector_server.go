package assent

import (
	"context"
	"database/sql/driver"
	"fmt"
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

type serverConnector struct{ driver.Connector }

func (s serverConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := s.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	modern, ok := conn.(contextConn)
	if !ok {
		_ = conn.Close()
		return nil, invalid("the driver's %T lacks methods with a context; use pgx, lib/pq or go-sql-driver/mysql", conn)
	}
	return &serverConn{contextConn: modern, types: sync.OnceValue(func() *typeMap { return typeMapOf(conn) })}, nil
}

// serverConn is a driver's connection.
type serverConn struct {
	contextConn
	opener    *lease      // the first lease that has had it, with which it ages
	isRetired atomic.Bool // It must not be used again.
	kill      string      // the statement that ends its session, once it has had an XA branch
	types     func() *typeMap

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
