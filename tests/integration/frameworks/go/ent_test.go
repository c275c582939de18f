//go:build with_ent

package assenttest

import (
	"context"
	"database/sql"

	entsql "entgo.io/ent/dialect/sql"

	"libraries/ent/model"
	"libraries/ent/model/migrate"
)

func init() {
	libraries["ent"] = func(db *sql.DB, dialect string) library {
		return entLibrary(model.NewClient(model.Driver(entsql.OpenDB(dialect, db))))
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
			return complete(tx, err, func() error { return work(entLibrary(tx.Client())) })
		},
		migrate: func() error { return db.Schema.Create(ctx, migrate.WithDropColumn(true), migrate.WithDropIndex(true)) },
	}
}
