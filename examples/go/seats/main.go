// Usage: seats ADDRESS DATABASE_URL SECRET_FILE
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"log"
	"net/http"
	"os"
	"time"

	"assent.example/assent/service"
	_ "github.com/jackc/pgx/v5/stdlib"
)

// update changes the flight that the payload names, and returns the number of available seats.
func update(ctx context.Context, tx *sql.Tx, call service.Call, change string) (left int, err error) {
	var booking struct{ Flight string }
	if err := json.Unmarshal(call.Payload, &booking); err != nil {
		return 0, err
	}
	statement := "UPDATE flight SET " + change + " WHERE name = $1 RETURNING available"
	err = tx.QueryRowContext(ctx, statement, booking.Flight).Scan(&left)
	return left, err
}

func prepare(ctx context.Context, tx *sql.Tx, call service.Call) (any, error) {
	left, err := update(ctx, tx, call, "available = available - 1, reserved = reserved + 1")
	if errors.Is(err, sql.ErrNoRows) || left < 0 {
		return nil, service.Refuse("no seat is available")
	}
	return map[string]int{"left": left}, err
}

func commit(ctx context.Context, tx *sql.Tx, call service.Call) error {
	_, err := update(ctx, tx, call, "reserved = reserved - 1, sold = sold + 1")
	return err
}

func abort(ctx context.Context, tx *sql.Tx, call service.Call) error {
	_, err := update(ctx, tx, call, "reserved = reserved - 1, available = available + 1")
	return err
}

func main() {
	db, err := sql.Open("pgx", os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	db.SetMaxOpenConns(16)
	db.SetMaxIdleConns(16)
	handler, err := service.New(service.Config{DB: db, Dialect: service.PostgreSQL, SecretFile: os.Args[3],
		Prepare: prepare, Commit: commit, Abort: abort})
	if err != nil {
		log.Fatal(err)
	}
	if err := handler.CreateTable(context.Background()); err != nil {
		log.Fatal(err)
	}
	http.Handle("/assent", handler)
	server := http.Server{Addr: os.Args[1], ReadTimeout: time.Minute}
	log.Fatal(server.ListenAndServe())
}
