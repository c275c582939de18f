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

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func add(db *gorm.DB, name string, amount int) error {
	return db.Table("account").Where("name = ?", name).Update("balance", gorm.Expr("balance + ?", amount)).Error
}

func main() {
	client, err := assent.NewClient(os.Getenv("ASSENT_URL"), assent.Config{}) // http://127.0.0.1:7080
	check(err)
	ledgerDB, err := assent.Open("pgx", os.Getenv("LEDGER")) // postgres://app:secret@localhost/bank
	check(err)
	ledgerDB.SetMaxOpenConns(20)
	shopDB, err := assent.Open("mysql", os.Getenv("SHOP")) // app:secret@tcp(localhost)/bank
	check(err)
	ledger, err := gorm.Open(postgres.New(postgres.Config{Conn: ledgerDB}))
	check(err)
	shop, err := gorm.Open(mysql.New(mysql.Config{Conn: shopDB}))
	check(err)

	databases := assent.Databases{"ledger": assent.DB(ledgerDB), "shop": assent.DB(shopDB)}
	_, err = client.Atomic(context.Background(), databases, func(ctx context.Context, b *assent.Block) error {
		b.AfterCommit(func(context.Context) { fmt.Println("Alice has paid Bob.") })
		if err := add(ledger.WithContext(ctx), "alice", -30); err != nil {
			return err
		}
		return add(shop.WithContext(ctx), "bob", 30)
	})
	check(err)
}
