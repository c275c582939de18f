package assent

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"io"
	"reflect"
)

type resultSet struct {
	columns []*sql.ColumnType
	rows    [][]any
}

// bufferedRows frees the block's connection at once. Code that was written for a pool may send other statements while
// it reads a result.
type bufferedRows struct {
	resultSet
	later []resultSet
	err   error // It follows the last row.
	types *typeMap
	row   []any // the current one
}

func (c *routedConn) queryInBlock(ctx context.Context, tx *sql.Tx, query string, args []any) (driver.Rows, error) {
	return c.buffer(ctx, func(ctx context.Context) (*sql.Rows, error) { return tx.QueryContext(ctx, query, args...) })
}

func (c *routedConn) buffer(ctx context.Context, query func(context.Context) (*sql.Rows, error)) (driver.Rows, error) {
	rows, err := passingPanics(ctx, query)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var sets []resultSet
	for more := true; more; more = rows.NextResultSet() {
		var set resultSet
		if set.columns, err = rows.ColumnTypes(); err != nil {
			return nil, err
		}
		targets := make([]any, len(set.columns))
		for rows.Next() {
			row := make([]any, len(targets))
			for i := range row {
				targets[i] = &row[i]
			}
			if err := rows.Scan(targets...); err != nil {
				return nil, err
			}
			set.rows = append(set.rows, row)
		}
		sets = append(sets, set)
	}
	return &bufferedRows{resultSet: sets[0], later: sets[1:], err: rows.Err(), types: c.session.route.server().types()}, nil
}

func (b *bufferedRows) Columns() (names []string) {
	for _, column := range b.columns {
		names = append(names, column.Name())
	}
	return names
}

func (b *bufferedRows) NextRow() error {
	if len(b.rows) == 0 && len(b.later) == 0 && b.err != nil {
		return b.err
	} else if len(b.rows) == 0 {
		return io.EOF
	}
	b.row, b.rows = b.rows[0], b.rows[1:]
	return nil
}

func (b *bufferedRows) Next(values []driver.Value) error {
	if err := b.NextRow(); err != nil {
		return err
	}
	for i, value := range b.row {
		values[i] = value
	}
	return nil
}

func (b *bufferedRows) NextResultSet() error {
	if len(b.later) == 0 {
		return io.EOF
	}
	b.resultSet, b.later = b.later[0], b.later[1:]
	return nil
}

func (b *bufferedRows) Close() error                          { return b.err }
func (b *bufferedRows) HasNextResultSet() bool                { return len(b.later) > 0 }
func (b *bufferedRows) ColumnTypeScanType(i int) reflect.Type { return b.columns[i].ScanType() }
func (b *bufferedRows) ColumnTypeLength(i int) (int64, bool)  { return b.columns[i].Length() }
func (b *bufferedRows) ColumnTypeNullable(i int) (bool, bool) { return b.columns[i].Nullable() }

func (b *bufferedRows) ColumnTypeDatabaseTypeName(i int) string {
	return b.columns[i].DatabaseTypeName()
}

func (b *bufferedRows) ColumnTypePrecisionScale(i int) (int64, int64, bool) {
	return b.columns[i].DecimalSize()
}
