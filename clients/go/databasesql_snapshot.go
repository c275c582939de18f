package assent

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
)

// Tx returns the snapshot's transaction in a database. Do not call its Commit or Rollback method. Tx panics unless
// the database was passed to Snapshot with [DB].
func (p *Point) Tx(database string) *sql.Tx {
	conn, ok := p.Conn(database).(sqlSnapshot)
	if !ok {
		panic(fmt.Sprintf("assent: the database %q does not use database/sql", database))
	}
	return conn.tx
}

// snapshotServer is the context key of a **serverConn, in which the connector stores the connection of a snapshot.
type snapshotServer struct{}

type sqlSnapshot struct {
	tx     *sql.Tx
	server *serverConn
}

func (d sqlDatabase) Connect(ctx context.Context) (SnapshotConn, error) {
	var server *serverConn
	tx, err := d.connector.pool.front.BeginTx(context.WithValue(Outside(ctx), snapshotServer{}, &server), nil)
	return sqlSnapshot{tx, server}, err
}

// Begin replaces the driver's own transaction in MariaDB and MySQL, and configures it in PostgreSQL.
func (c sqlSnapshot) Begin(ctx context.Context, statements []string) error {
	first := plainRollback
	if modes, ok := strings.CutPrefix(statements[0], "BEGIN"); ok {
		first, statements = "SET TRANSACTION"+modes, statements[1:]
	}
	return execAll(ctx, c.tx, append([]string{first}, statements...))
}

func (c sqlSnapshot) HasRows(ctx context.Context, statement string) (bool, error) {
	rows, err := c.tx.QueryContext(ctx, statement)
	if err != nil {
		return false, err
	}
	return rows.Next(), errors.Join(rows.Err(), rows.Close())
}

func (c sqlSnapshot) Close(context.Context) { _ = c.tx.Rollback() }
