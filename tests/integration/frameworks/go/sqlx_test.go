//go:build with_sqlx

package assenttest

import (
	"context"
	"database/sql"

	"github.com/jmoiron/sqlx"
)

func init() {
	libraries["sqlx"] = func(db *sql.DB, dialect string) library { return sqlxLibrary(sqlx.NewDb(db, dialect)) }
}

// sqlxConn adds the methods that sqlx.Conn lacks.
type sqlxConn struct {
	*sqlx.Conn
	pool sqlx.ExtContext
}

func (c sqlxConn) DriverName() string { return c.pool.DriverName() }
func (c sqlxConn) BindNamed(query string, arg any) (string, []any, error) {
	return c.pool.BindNamed(query, arg)
}

func sqlxLibrary(db sqlx.ExtContext) library {
	return library{
		exec: func(ctx context.Context, statement string) error { return errorOf(db.ExecContext(ctx, statement)) },
		create: func(ctx context.Context, name string) error {
			return errorOf(sqlx.NamedExecContext(ctx, db, "INSERT INTO account VALUES (:name, 0)", struct{ Name string }{name}))
		},
		balance: func(ctx context.Context, name string) (n int64, err error) {
			err = sqlx.GetContext(ctx, db, &n, db.Rebind("SELECT balance FROM account WHERE name = ?"), name)
			return n, err
		},
		text: func(ctx context.Context, query string) (text string, err error) {
			err = sqlx.GetContext(ctx, db, &text, query)
			return text, err
		},
		reserve: func(ctx context.Context, work func(library) error) error {
			conn, err := db.(*sqlx.DB).Connx(ctx)
			if err != nil {
				return err
			}
			defer conn.Close()
			return work(sqlxLibrary(sqlxConn{conn, db}))
		},
		transaction: func(ctx context.Context, work func(library) error) error {
			tx, err := db.(*sqlx.DB).BeginTxx(ctx, nil)
			return complete(tx, err, func() error { return work(sqlxLibrary(tx)) })
		},
	}
}
