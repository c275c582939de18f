package assent

import (
	"context"
	"database/sql/driver"
	"fmt"
)

type contextConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.QueryerContext
	driver.Pinger
	driver.SessionResetter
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
	return &serverConn{modern, map[string]driver.Stmt{}}, nil
}

// serverConn is a driver's connection, which keeps its prepared statements from one borrower to the next.
type serverConn struct {
	contextConn
	prepared map[string]driver.Stmt
}

// Unwrap gives the function of [sql.Conn.Raw] the driver's own connection.
func (s *serverConn) Unwrap() driver.Conn { return s.contextConn }

func (s *serverConn) IsValid() bool {
	validator, ok := s.contextConn.(driver.Validator)
	return !ok || validator.IsValid()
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

// statement prepares the query unless it is prepared. It first closes the statements that the application has closed
// while it did not hold this connection.
func (s *serverConn) statement(ctx context.Context, c *connector, query string) (driver.Stmt, error) {
	if stmt, ok := s.prepared[query]; ok {
		return stmt, nil
	}
	for _, unused := range c.unused(s.prepared) {
		_ = s.closeStatement(unused)
	}
	stmt, err := s.PrepareContext(ctx, query)
	if err == nil {
		s.prepared[query] = stmt
	}
	return stmt, err
}

func (s *serverConn) closeStatement(query string) error {
	stmt, ok := s.prepared[query]
	if !ok {
		return nil
	}
	delete(s.prepared, query)
	return stmt.Close()
}
