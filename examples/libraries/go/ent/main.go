//go:build generated

package main

import (
	"context"
	"os"

	entsql "entgo.io/ent/dialect/sql"
	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
	"libraries/ent/model"

	"assent.example/assent"
	"libraries/must"
)

func main() {
	client := must.Get(assent.NewClient(os.Getenv("ASSENT_URL"), assent.Config{}))
	ledgerDB := must.Get(assent.Open("pgx", os.Getenv("LEDGER")))
	shopDB := must.Get(assent.Open("mysql", os.Getenv("SHOP")))
	ledger := model.NewClient(model.Driver(entsql.OpenDB("postgres", ledgerDB)))
	shop := model.NewClient(model.Driver(entsql.OpenDB("mysql", shopDB)))

	databases := assent.Databases{"ledger": assent.DB(ledgerDB), "shop": assent.DB(shopDB)}
	must.Get(client.Atomic(context.Background(), databases, func(ctx context.Context, _ *assent.Block) error {
		if err := ledger.Account.UpdateOneID("alice").AddBalance(-30).Exec(ctx); err != nil {
			return err
		}
		return shop.Account.UpdateOneID("bob").AddBalance(30).Exec(ctx)
	}))
}
