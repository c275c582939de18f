// Command bank moves money from PostgreSQL to MariaDB in atomic blocks. The script `bank` starts it.
package main

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"log"
	mathrand "math/rand/v2"
	"net"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"assent.example/assent"
	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
)

// Each of these records one side of a transfer. A trigger adds the amount to the account.
const (
	withdraw = "INSERT INTO transfer VALUES ($1, $2, -10)"
	deposit  = "INSERT INTO transfer VALUES (?, ?, 10)"
)

var (
	accounts = must(strconv.Atoi(os.Getenv("BANK_ACCOUNTS")))
	threads  = must(strconv.Atoi(os.Getenv("BANK_THREADS")))
	client   = newClient()
	ledger   = openLedger()
	shop     = openShop()
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func newClient() *assent.Client {
	urls := strings.Split(os.Getenv("ASSENT_URLS"), ",")
	return must(assent.NewClient(urls[0], assent.Config{Fallbacks: urls[1:]}))
}

func openLedger() *sql.DB {
	// A ping before the reuse of a connection would cost a round trip.
	never := func(context.Context, stdlib.ShouldPingParams) bool { return false }
	return assent.OpenDB(stdlib.GetConnector(*must(pgx.ParseConfig(os.Getenv("LEDGER_URL"))), stdlib.OptionShouldPing(never)))
}

func openShop() *sql.DB {
	config := mysql.NewConfig()
	config.Net, config.Addr = "tcp", net.JoinHostPort(os.Getenv("SHOP_HOST"), os.Getenv("SHOP_PORT"))
	config.User, config.Passwd = os.Getenv("SHOP_USER"), os.Getenv("SHOP_PASSWORD")
	config.DBName = os.Getenv("SHOP_DATABASE")
	config.InterpolateParams = true // Preparing each statement would cost a round trip.
	config.MultiStatements = true
	return assent.OpenDB(assent.SingleStatements(must(mysql.NewConnector(config))))
}

func book(ctx context.Context, tx *sql.Tx, statement, id string) error {
	_, err := tx.ExecContext(ctx, statement, id, 1+mathrand.IntN(accounts))
	return err
}

func transferAtomically(ctx context.Context, id string) error {
	databases := assent.Databases{"ledger": assent.DB(ledger), "shop": assent.DB(shop)}
	statements, first, second := map[string]string{"ledger": withdraw, "shop": deposit}, "ledger", "shop"
	if os.Getenv("BANK_ORDER") == "random" && mathrand.IntN(2) == 0 {
		first, second = second, first
	}
	run := client.Atomic
	if os.Getenv("BANK_RETRY") == "1" {
		run = client.Retry
	}
	_, err := run(ctx, databases, func(ctx context.Context, b *assent.Block) error {
		if err := book(ctx, b.Tx(first), statements[first], id); err != nil {
			return err
		}
		return book(ctx, b.Tx(second), statements[second], id)
	})
	return err
}

// transferSeparately loses the money if it fails between its two commits.
func transferSeparately(ctx context.Context, id string) error {
	commit := func(db *sql.DB, statement string) error {
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		defer tx.Rollback()
		if err := book(ctx, tx, statement, id); err != nil {
			return err
		}
		return tx.Commit()
	}
	if err := commit(ledger, withdraw); err != nil {
		return err
	}
	return commit(shop, deposit)
}

func answerOf(err error) string {
	switch {
	case err == nil:
		return "committed"
	case errors.Is(err, assent.ErrUnknown):
		return "unknown"
	case errors.Is(err, assent.ErrMixed):
		return "mixed"
	default: // After any other error, including a driver's, nothing has committed.
		return "failed"
	}
}

// attempt runs one transfer, prints its answer for assent-chaos, and reports whether it has committed.
func attempt(transfer func(context.Context, string) error) bool {
	id, began, reason := rand.Text(), time.Now(), ""
	err := transfer(context.Background(), id)
	if failure := (*assent.Error)(nil); errors.As(err, &failure) {
		reason = failure.Reason + ": " + failure.Message
	} else if err != nil {
		reason = err.Error()
	}
	milliseconds := 1000 * time.Since(began).Seconds()
	fmt.Printf("attempt %s %s %.1f %s\n", id, answerOf(err), milliseconds, strings.Join(strings.Fields(reason), " "))
	return err == nil
}

func main() {
	ledger.SetMaxIdleConns(threads)
	shop.SetMaxIdleConns(threads)
	if os.Args[1] == "separately" {
		if err := transferSeparately(context.Background(), rand.Text()); err != nil { // This opens the connections.
			log.Fatal(err)
		}
		for range 10 {
			if !attempt(transferSeparately) {
				os.Exit(1)
			}
		}
		return
	}
	running, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	var workers sync.WaitGroup
	for range threads {
		workers.Go(func() {
			for running.Err() == nil {
				if !attempt(transferAtomically) {
					time.Sleep(100 * time.Millisecond)
				}
			}
		})
	}
	workers.Wait()
}
