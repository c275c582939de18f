// This program moves money from an account in PostgreSQL to an account in MariaDB or MySQL, and publishes an
// event. All three happen, or none does. Running it again with the same id does not move the money again.
//
//	export LEDGER=postgresql://app@localhost/bank SHOP='app:PASSWORD@tcp(localhost)/bank'
//	go run . order-1 alice bob 30
//
// ASSENT_URL and ASSENT_TOKEN select the gateway. See docs/guides/go.md for the setup.
package main

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"syscall"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"

	"assent.example/assent"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 5 {
		log.Fatal("usage: transfer ID FROM TO AMOUNT")
	}
	amount, err := strconv.Atoi(os.Args[4])
	if err != nil || amount <= 0 {
		log.Fatal("the amount must be a positive integer")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	var failure *assent.Error
	switch err := transfer(ctx, os.Args[1], os.Args[2], os.Args[3], amount); {
	case err == nil:
		fmt.Println("committed")
	case errors.As(err, &failure) && failure.Reason == "ID_REUSED":
		fmt.Println("this id has already been used")
	case errors.Is(err, assent.ErrUnknown):
		log.Fatalf("%v\nRun the same command again. The money moves at most once.", err)
	case errors.Is(err, assent.ErrMixed):
		log.Fatalf("%v\nDo not repeat the transfer. Check the tables.", err)
	default:
		log.Fatalf("this run has changed nothing: %v", err)
	}
}

func transfer(ctx context.Context, id, from, to string, amount int) error {
	ledger, err := assent.Open("pgx", os.Getenv("LEDGER"))
	if err != nil {
		return err
	}
	defer ledger.Close()
	shop, err := assent.Open("mysql", os.Getenv("SHOP"))
	if err != nil {
		return err
	}
	defer shop.Close()
	client, err := assent.NewClient(cmp.Or(os.Getenv("ASSENT_URL"), "http://127.0.0.1:7080"),
		assent.Config{Token: os.Getenv("ASSENT_TOKEN")})
	if err != nil {
		return err
	}
	defer client.Close()

	databases := assent.Databases{"ledger": assent.DB(ledger), "shop": assent.DB(shop)}
	_, err = client.Atomic(ctx, databases, func(ctx context.Context, b *assent.Block) error {
		const take = "UPDATE account SET balance = balance - $1 WHERE name = $2"
		if err := update(ctx, b.Tx("ledger"), take, amount, from); err != nil {
			return err
		}
		const give = "UPDATE account SET balance = balance + ? WHERE name = ?"
		if err := update(ctx, b.Tx("shop"), give, amount, to); err != nil {
			return err
		}
		b.Event("dc1/transfers", id, "Transferred", fmt.Appendf(nil, `{"amount": %d}`, amount))
		return nil
	}, assent.WithID(id))
	return err
}

// update is ordinary database/sql code that does not depend on Assent.
func update(ctx context.Context, tx *sql.Tx, statement string, amount int, name string) error {
	result, err := tx.ExecContext(ctx, statement, amount, name)
	if err != nil {
		return err
	}
	count, err := result.RowsAffected()
	if err == nil && count != 1 {
		return fmt.Errorf("the account %q does not exist", name)
	}
	return err
}
