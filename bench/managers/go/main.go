// Command transfer is the Go application of cost.py. It runs one transfer at a time.
package main

import (
	"context"
	"database/sql"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"time"

	"assent.example/assent"
	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
)

type session interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func work(ctx context.Context, ledger, shop session, account int) {
	must(ledger.ExecContext(ctx, fmt.Sprint("UPDATE account SET balance = balance - 1 WHERE id = ", account)))
	must(shop.ExecContext(ctx, fmt.Sprint("UPDATE account SET balance = balance + 1 WHERE id = ", account)))
}

func bare(ctx context.Context, ledger, shop session, account int) {
	must(ledger.ExecContext(ctx, "BEGIN"))
	must(shop.ExecContext(ctx, "XA START 'bare'"))
	work(ctx, ledger, shop, account)
	must(ledger.ExecContext(ctx, "PREPARE TRANSACTION 'bare'"))
	must(shop.ExecContext(ctx, "XA END 'bare'"))
	must(shop.ExecContext(ctx, "XA PREPARE 'bare'"))
	must(ledger.ExecContext(ctx, "COMMIT PREPARED 'bare'"))
	must(shop.ExecContext(ctx, "XA COMMIT 'bare'"))
}

func main() {
	ctx := context.Background()
	client := must(assent.NewClient(os.Getenv("GATEWAY"), assent.Config{}))
	ledgerURL, shopDSN := os.Getenv("LEDGER_URL"), "root@tcp(127.0.0.1:"+os.Getenv("SHOP_PORT")+")/bench"
	ledger, shop := must(assent.Open("pgx", ledgerURL)), must(assent.Open("mysql", shopDSN))
	databases := assent.Databases{"ledger": assent.DB(ledger), "shop": assent.DB(shop)}
	bareLedger, bareShop := must(must(sql.Open("pgx", ledgerURL)).Conn(ctx)), must(must(sql.Open("mysql", shopDSN)).Conn(ctx))
	ways := map[string]func(account int){
		"bare": func(account int) { bare(ctx, bareLedger, bareShop, account) },
		"Assent": func(account int) {
			must(client.Atomic(ctx, databases, func(ctx context.Context, b *assent.Block) error {
				work(ctx, b.Tx("ledger"), b.Tx("shop"), account)
				return nil
			}))
		},
	}
	for {
		var way string
		var threads, seconds, accounts, transfers int
		if _, err := fmt.Scan(&way, &threads, &seconds, &accounts); err != nil {
			return
		}
		for start := time.Now(); time.Since(start) < time.Duration(seconds)*time.Second; transfers++ {
			ways[way](1 + rand.IntN(accounts))
		}
		fmt.Println("done", transfers, 0)
	}
}
