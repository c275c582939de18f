package assentpgx

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"assent.example/assent"
)

// PointTx is like [Tx], for the function of [assent.Client.Snapshot].
func PointTx(point *assent.Point, database string) pgx.Tx {
	conn, ok := point.Conn(database).(snapshotConn)
	if !ok {
		panic(fmt.Sprintf("assentpgx: the database %q does not use pgx", database))
	}
	return conn.tx
}

type snapshotConn struct{ *branchConn }

func (d database) Connect(ctx context.Context) (assent.SnapshotConn, error) {
	c := snapshotConn{&branchConn{}}
	return c, d.acquire(ctx, c.branchConn)
}

func (c snapshotConn) Begin(ctx context.Context, statements []string) (err error) {
	if !strings.HasPrefix(statements[0], "BEGIN") {
		return errNotPostgreSQL
	}
	c.tx, err = c.conn.BeginTx(ctx, pgx.TxOptions{BeginQuery: strings.Join(statements, "; ")})
	return err
}

func (c snapshotConn) HasRows(ctx context.Context, statement string) (bool, error) {
	rows, err := c.counting(ctx)(statement)
	return rows > 0, err
}

func (c snapshotConn) Close(ctx context.Context) {
	if c.tx != nil {
		_ = c.tx.Rollback(ctx)
	}
	c.Release()
}
