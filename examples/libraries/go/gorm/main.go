// This program moves 30 from Alice to Bob with GORM.
package main

import (
	"context"
	"os"

	"gorm.io/driver/mysql"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"assent.example/assent"
	"libraries/must"
)

func add(db *gorm.DB, name string, amount int) error {
	return db.Table("account").Where("name = ?", name).Update("balance", gorm.Expr("balance + ?", amount)).Error
}

func main() {
	client := must.Get(assent.NewClient(os.Getenv("ASSENT_URL"), assent.Config{}))
	ledgerDB := must.Get(assent.Open("pgx", os.Getenv("LEDGER")))
	shopDB := must.Get(assent.Open("mysql", os.Getenv("SHOP")))
	ledger := must.Get(gorm.Open(postgres.New(postgres.Config{Conn: ledgerDB})))
	shop := must.Get(gorm.Open(mysql.New(mysql.Config{Conn: shopDB})))

	databases := assent.Databases{"ledger": assent.DB(ledgerDB), "shop": assent.DB(shopDB)}
	must.Get(client.Atomic(context.Background(), databases, func(ctx context.Context, _ *assent.Block) error {
		if err := add(ledger.WithContext(ctx), "alice", -30); err != nil {
			return err
		}
		return add(shop.WithContext(ctx), "bob", 30)
	}))
}
