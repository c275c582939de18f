//go:build with_ent

package assenttest

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"testing"

	entsql "entgo.io/ent/dialect/sql"

	"libraries/ent/model"
	"libraries/ent/model/migrate"
)

func init() {
	libraries["ent"] = func(db *sql.DB, dialect string) library {
		l := entLibrary(model.NewClient(model.Driver(entsql.OpenDB(dialect, db))))
		l.reserve = func(ctx context.Context, work func(library) error) error {
			return reserve(ctx, db, func(conn *sql.Conn) error {
				return work(entLibrary(model.NewClient(model.Driver(entsql.NewDriver(dialect, entsql.Conn{ExecQuerier: conn})))))
			})
		}
		return l
	}
}

func entLibrary(db *model.Client) library {
	return library{
		exec: func(ctx context.Context, statement string) error { return errorOf(db.ExecContext(ctx, statement)) },
		create: func(ctx context.Context, name string) error {
			return db.Account.Create().SetID(name).SetBalance(0).Exec(ctx)
		},
		balance: func(ctx context.Context, name string) (int64, error) {
			row, err := db.Account.Get(ctx, name)
			if err != nil {
				return 0, err
			}
			return row.Balance, nil
		},
		transaction: func(ctx context.Context, work func(library) error) error {
			tx, err := db.Tx(ctx)
			return complete(tx, err, func() error {
				l := entLibrary(tx.Client())
				l.onCommit = func(hook func()) { tx.OnCommit(afterCommit(hook)) }
				return work(l)
			})
		},
		text:    func(ctx context.Context, query string) (string, error) { return firstText(db.QueryContext(ctx, query)) },
		migrate: func() error { return db.Schema.Create(ctx, migrate.WithDropColumn(true), migrate.WithDropIndex(true)) },
	}
}

func afterCommit(hook func()) model.CommitHook {
	return func(next model.Committer) model.Committer {
		return model.CommitFunc(func(ctx context.Context, tx *model.Tx) error {
			err := next.Commit(ctx, tx)
			if err == nil {
				hook()
			}
			return err
		})
	}
}

func firstText(rows entsql.ColumnScanner, err error) (text string, _ error) {
	if err != nil {
		return "", err
	} else if rows.Next() {
		err = rows.Scan(&text)
	}
	return text, cmp.Or(err, rows.Err(), rows.Close())
}

func TestLibrary_ent_has_its_commit_hooks_only_outside_a_block(t *testing.T) {
	withLibrary(t, "ent", func(t usage) {
		receipts := 0
		pay := func(ctx context.Context) error {
			return t.transaction(ctx, func(tx library) error {
				tx.onCommit(func() { receipts++ })
				return tx.create(ctx, t.id+"a")
			})
		}
		t.refused(t.block(func(ctx context.Context) error { _ = pay(ctx); return nil }), "AfterCommit")
		t.stored("")
		t.is(pay(ctx), nil)
		equal(t.T, receipts, 1)
	})
}

func TestLibrary_ent_keeps_the_session_variables_of_goroutines_apart(t *testing.T) {
	a := open("ent", "ledger")
	defer a.close()
	driver := entsql.OpenDB("postgres", a.pools["ledger"])
	equal(t, nil, usage{T: t, app: a}.block(func(ctx context.Context) error {
		return concurrently(40, func(i int) error {
			var rows entsql.Rows
			tenant := fmt.Sprint("t", i)
			err := driver.Query(entsql.WithVar(ctx, "app.tenant", tenant), "SELECT current_setting('app.tenant')", []any{}, &rows)
			if seen, err := firstText(&rows, err); err != nil || seen != tenant {
				return fmt.Errorf("%s has seen %q: %v", tenant, seen, err)
			}
			return nil
		})
	}))
}
