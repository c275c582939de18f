package assentpgx

import (
	"context"
	"errors"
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
	c, err := d.acquire(ctx)
	if err == nil {
		stateOf(c.conn).isOutside = true
	}
	return snapshotConn{c}, err
}

func (c snapshotConn) Begin(ctx context.Context, statements []string) (err error) {
	if !strings.HasPrefix(statements[0], "BEGIN") {
		return errors.New("the participant's database is not PostgreSQL")
	}
	c.tx, err = c.conn.BeginTx(ctx, pgx.TxOptions{BeginQuery: strings.Join(statements, "; ")})
	return err
}

func (c snapshotConn) HasRows(ctx context.Context, statement string) (bool, error) {
	rows, err := c.Exec(ctx, statement)
	return rows > 0, err
}

func (c snapshotConn) Close(ctx context.Context) {
	if c.tx != nil {
		_ = c.tx.Rollback(ctx)
	}
	c.Release()
}
