// This program moves 30 from Alice to Bob with GORM.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"gorm.io/driver/mysql"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"assent.example/assent"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func add(db *gorm.DB, name string, amount int) error {
	return db.Table("account").Where("name = ?", name).Update("balance", gorm.Expr("balance + ?", amount)).Error
}

func main() {
	client := must(assent.NewClient(os.Getenv("ASSENT_URL"), assent.Config{})) // http://127.0.0.1:7080
	ledgerDB := must(assent.Open("pgx", os.Getenv("LEDGER")))                  // postgres://app:secret@localhost/bank
	shopDB := must(assent.Open("mysql", os.Getenv("SHOP")))                    // app:secret@tcp(localhost)/bank
	ledgerDB.SetMaxOpenConns(20)
	ledger := must(gorm.Open(postgres.New(postgres.Config{Conn: ledgerDB})))
	shop := must(gorm.Open(mysql.New(mysql.Config{Conn: shopDB})))

	databases := assent.Databases{"ledger": assent.DB(ledgerDB), "shop": assent.DB(shopDB)}
	must(client.Atomic(context.Background(), databases, func(ctx context.Context, b *assent.Block) error {
		b.AfterCommit(func(context.Context) { fmt.Println("Alice has paid Bob.") })
		if err := add(ledger.WithContext(ctx), "alice", -30); err != nil {
			return err
		}
		return add(shop.WithContext(ctx), "bob", 30)
	}))
}
