package assent

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"io"
	"reflect"

	"assent.example/assent/internal/rules"
)

// carrier is the context key of a *any, which takes a panic past the block's sql.Tx. A panic in one of its queries, as
// in a driver.Valuer, would make its Rollback wait forever.
type carrier struct{}

var errPanicked = invalid("the driver or an argument has panicked")

// passingPanics runs a query on the block's sql.Tx, and repeats the driver's panic.
func passingPanics(ctx context.Context, query func(context.Context) (*sql.Rows, error)) (*sql.Rows, error) {
	var carried any
	rows, err := query(context.WithValue(ctx, carrier{}, &carried))
	if carried != nil {
		panic(carried)
	}
	return rows, err
}

// admit precedes each use of the connection by the application. It needs the connection's lock.
func (c *sqlConn) admit(ctx context.Context, query string) error {
	m := c.member
	if c.operations == nil {
		m.xa.countsWrites = !rules.WritingStatement.MatchString(query)
		defer m.block.watchdog.change(func() { m.Mark = m.xa.mark })
	}
	if err := c.begin(Outside(ctx)); err != nil {
		return m.block.scope.fail(m.block.beginFailed(m.Database, err))
	}
	return nil
}

// expose precedes statements that the block cannot see, and which may therefore write or commit.
func (c *sqlConn) expose(ctx context.Context) error {
	if err := cmp.Or(c.member.Before(""), c.admit(ctx, "")); err != nil || c.postgresql == nil {
		return err
	}
	return c.postgresql.ForbidCommit(ctx)
}

// onBranch sends a statement of the application in the block's transaction. Every such statement passes through it.
func onBranch[T any](ctx context.Context, c *sqlConn, query string, args []driver.NamedValue,
	work func(context.Context, []driver.NamedValue) (T, error)) (result T, err error) {
	if carried, ok := ctx.Value(carrier{}).(*any); ok {
		defer func() {
			if *carried = recover(); *carried != nil {
				err = errPanicked
			}
		}()
	}
	if err = c.member.Before(query); err != nil {
		return result, err
	} else if err = c.admit(ctx, query); err != nil {
		return result, err
	} else if args, err = c.server.Load().convert(args); err != nil {
		return result, err
	} else if result, err = work(c.interruptible(admitted(ctx)), args); err == driver.ErrSkip {
		return result, err // The statement will be prepared.
	}
	count := int64(1)
	if changed, ok := any(result).(driver.Result); ok && err == nil {
		count, _ = changed.RowsAffected()
	}
	c.member.After(query, count > 0, err)
	if rows, ok := any(result).(driver.Rows); ok && err == nil && c.member.xa != nil {
		return watchRows(rows, c.member.xa, query).(T), nil
	} else if c.member.xa != nil {
		c.member.xa.noteResult(query, count, err)
	}
	return result, err
}

// needsRows reports whether the number of a query's rows matters, even if the application discards them.
func (c *routedConn) needsRows(query string) bool {
	return c.branch != nil && c.branch.member.xa != nil && mayLockGaps(query) && rules.ReadingStart.MatchString(query)
}

// discarded gives the result that the driver's Exec has for a query.
func discarded(rows driver.Rows, err error) (driver.Result, error) {
	if err != nil {
		return nil, err
	}
	return noChange{}, rows.Close()
}

type noChange struct{}

func (noChange) LastInsertId() (int64, error) { return 0, nil }
func (noChange) RowsAffected() (int64, error) { return 0, nil }

// watchedRows shows the result of a query to an XA branch.
type watchedRows struct {
	driver.Rows
	branch *xaBranch
	query  string
	count  int64
	end    error
}

// rowDetails has the optional methods of the rows of go-sql-driver/mysql.
type rowDetails interface {
	HasNextResultSet() bool
	NextResultSet() error
	ColumnTypeScanType(index int) reflect.Type
	ColumnTypeDatabaseTypeName(index int) string
	ColumnTypeNullable(index int) (nullable, ok bool)
	ColumnTypePrecisionScale(index int) (precision, scale int64, ok bool)
}

// watchRows leaves the rows of a wrapper alone if it can, because they may have other methods.
func watchRows(rows driver.Rows, branch *xaBranch, query string) any {
	watched := &watchedRows{Rows: rows, branch: branch, query: query}
	if details, ok := rows.(rowDetails); ok {
		return struct {
			*watchedRows
			rowDetails
		}{watched, details}
	} else if !mayLockGaps(query) {
		branch.noteResult(query, 1, nil)
		return rows
	}
	return watched
}

func (r *watchedRows) Next(values []driver.Value) error {
	if r.end = r.Rows.Next(values); r.end == nil {
		r.count++
	}
	return r.end
}

func (r *watchedRows) Close() error {
	for r.end == nil && r.count < 2 && mayLockGaps(r.query) {
		_ = r.Next(make([]driver.Value, len(r.Columns())))
	}
	if r.end == io.EOF {
		r.end = nil
	}
	err := cmp.Or(r.end, r.Rows.Close())
	if r.branch.noteResult(r.query, r.count, err); err != nil {
		r.branch.conn.member.After("", false, err)
	}
	return err
}
