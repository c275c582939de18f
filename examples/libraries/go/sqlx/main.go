// This program moves 30 from Alice to Bob with sqlx.
package main

import (
	"context"
	"os"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/jmoiron/sqlx"

	"assent.example/assent"
	"libraries/must"
)

const add = "UPDATE account SET balance = balance + :amount WHERE name = :name"

func main() {
	client := must.Get(assent.NewClient(os.Getenv("ASSENT_URL"), assent.Config{}))
	ledgerDB := must.Get(assent.Open("pgx", os.Getenv("LEDGER")))
	shopDB := must.Get(assent.Open("mysql", os.Getenv("SHOP")))
	ledger, shop := sqlx.NewDb(ledgerDB, "pgx"), sqlx.NewDb(shopDB, "mysql")

	databases := assent.Databases{"ledger": assent.DB(ledgerDB), "shop": assent.DB(shopDB)}
	must.Get(client.Atomic(context.Background(), databases, func(ctx context.Context, _ *assent.Block) error {
		_, err := ledger.NamedExecContext(ctx, add, map[string]any{"name": "alice", "amount": -30})
		if err == nil {
			_, err = shop.NamedExecContext(ctx, add, map[string]any{"name": "bob", "amount": 30})
		}
		return err
	}))
}
