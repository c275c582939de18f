package assent

import (
	"context"
	"database/sql/driver"
	"reflect"
	"slices"
	"strings"
)

// These are the values of connector.batches. The first request with several statements decides.
const (
	batchesUntried = iota
	batchesPass
	batchesFail
)

// errNotPreparable is the number of the error for a single statement that the server cannot prepare.
const errNotPreparable = 1295

// SingleStatements takes a connector of go-sql-driver/mysql that has the option MultiStatements, and returns one for
// [OpenDB] in which only Assent may use that option. A block in MySQL then takes fewer requests, and an SQL injection
// still cannot add a statement. [Open] does this by itself, unless the data source name has that option.
func SingleStatements(source driver.Connector) driver.Connector { return singleStatements{source} }

type singleStatements struct{ driver.Connector }

// withBatches returns the data source name with the option for several statements, or "" if that is already decided.
func withBatches(name string) string {
	at := strings.LastIndex(name, "/")
	if at < 0 || strings.Contains(name[at:], "multiStatements=") {
		return ""
	} else if strings.Contains(name[at:], "?") {
		return name + "&multiStatements=true"
	}
	return name + "?multiStatements=true"
}

// checkSingle precedes each query that the application sends as text. The server never prepares several statements, so
// its own parser decides what a semicolon means. With driver.ErrSkip, database/sql prepares the query.
func (s *serverConn) checkSingle(ctx context.Context, query string, args []driver.NamedValue) error {
	if !s.allowsOneStatement || !strings.Contains(strings.TrimRight(query, "; \t\r\n"), ";") &&
		!slices.ContainsFunc(args, hasSemicolon) {
		return nil
	} else if len(args) > 0 {
		return driver.ErrSkip
	}
	stmt, err := s.PrepareContext(ctx, query)
	if err == nil {
		return stmt.Close()
	} else if errorNumber(err) == errNotPreparable {
		return nil
	}
	return err
}

// hasSemicolon matters if the driver puts the arguments into the text.
func hasSemicolon(arg driver.NamedValue) bool {
	switch value := reflect.ValueOf(arg.Value); {
	case value.Kind() == reflect.String:
		return strings.Contains(value.String(), ";")
	case value.Kind() == reflect.Slice && value.Type().Elem().Kind() == reflect.Uint8:
		return slices.Contains(value.Bytes(), ';')
	}
	return false
}

func (s *serverConn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	if err := s.checkSingle(ctx, query, args); err != nil {
		return nil, err
	}
	return s.contextConn.ExecContext(ctx, query, args)
}

func (s *serverConn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	if err := s.checkSingle(ctx, query, args); err != nil {
		return nil, err
	}
	return s.contextConn.QueryContext(ctx, query, args)
}
