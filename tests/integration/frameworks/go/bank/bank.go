// Package bank is the application whose tests docs/guides/testing.md shows.
package bank

import (
	"context"
	"errors"
	"os"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"

	"assent.example/assent"
)

var (
	client    = must(assent.NewClient(os.Getenv("ASSENT_URL"), assent.Config{Timeout: 90 * time.Second}))
	ledger    = must(assent.Open("pgx", os.Getenv("LEDGER_URL")))
	shop      = must(assent.Open("mysql", "app:sesame@unix("+os.Getenv("WORK")+"/shop/socket)/scratch"))
	databases = assent.Databases{"ledger": assent.DB(ledger), "shop": assent.DB(shop)}
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func deletePayments() {
	must(ledger.Exec("DELETE FROM payment"))
	must(shop.Exec("DELETE FROM payment"))
}

func pay(ctx context.Context, order string) string {
	_, err := client.Retry(ctx, databases, func(ctx context.Context, b *assent.Block) error {
		_, first := b.Tx("ledger").ExecContext(ctx, "INSERT INTO payment VALUES ($1)", order)
		_, second := b.Tx("shop").ExecContext(ctx, "INSERT INTO payment VALUES (?)", order)
		return errors.Join(first, second)
	}, assent.WithID(order))
	if failure, ok := errors.AsType[*assent.Error](err); ok && failure.Reason == "ID_REUSED" {
		return "already paid"
	}
	return must("paid", err)
}
