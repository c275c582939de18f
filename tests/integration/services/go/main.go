// The test runs this program as "rooms serve PORT SECRET_FILE" and as "rooms check GATEWAY_URL".
// helper_cases.py describes the service's paths and payloads.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"sync"
	"time"

	"assent.example/assent"
	"assent.example/assent/service"
	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
)

var ctx = context.Background()
var ranOnce sync.Map

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func open(name string) (*sql.DB, service.Dialect) {
	if name == "ledger" {
		return must(assent.Open("pgx", os.Getenv("LEDGER"))), service.PostgreSQL
	}
	source := fmt.Sprintf("app:sesame@unix(%s/%s/socket)/bank", os.Getenv("WORK"), name)
	return must(assent.Open("mysql", source)), service.MySQL
}

func perform(ctx context.Context, tx *sql.Tx, call service.Call, change string) (any, error) {
	var payload struct {
		Hold, Ignore, Once, Refuse, Fail, Panic string
		Result                                  *json.RawMessage
		Echo                                    bool
	}
	if err := json.Unmarshal(call.Payload, &payload); err != nil {
		return nil, err
	}
	if _, err := tx.ExecContext(ctx, "UPDATE stock SET "+change); err != nil {
		return nil, err
	}
	if payload.Hold != "" {
		for err := os.WriteFile(payload.Hold, nil, 0o600); err == nil; _, err = os.Stat(payload.Hold) {
			time.Sleep(5 * time.Millisecond)
		}
	}
	switch {
	case payload.Ignore != "":
		tx.ExecContext(ctx, payload.Ignore)
	case payload.Once != "":
		if _, ran := ranOnce.LoadOrStore(call.ID+change, true); !ran {
			_, err := tx.ExecContext(ctx, payload.Once)
			return nil, err
		}
	case payload.Refuse != "":
		return nil, fmt.Errorf("wrapped: %w", service.Refuse("%s", payload.Refuse))
	case payload.Fail != "":
		return nil, errors.New(payload.Fail)
	case payload.Panic != "":
		panic(payload.Panic)
	case payload.Echo:
		return []any{call.ID, call.Service, call.Created.Unix(), call.Payload, string(call.Payload)}, nil
	case payload.Result != nil:
		return payload.Result, nil
	}
	return nil, nil
}

func configure(name string) service.Config {
	db, dialect := open(name)
	db.SetMaxIdleConns(16)
	return service.Config{DB: db, Dialect: dialect,
		Prepare: func(ctx context.Context, tx *sql.Tx, call service.Call) (any, error) {
			return perform(ctx, tx, call, "available = available - 1, reserved = reserved + 1")
		},
		Commit: func(ctx context.Context, tx *sql.Tx, call service.Call) error {
			_, err := perform(ctx, tx, call, "reserved = reserved - 1, sold = sold + 1")
			return err
		},
		Abort: func(ctx context.Context, tx *sql.Tx, call service.Call) error {
			_, err := perform(ctx, tx, call, "reserved = reserved - 1, available = available + 1")
			return err
		},
	}
}

func serve(port, secretFile string) {
	for _, name := range []string{"ledger", "shop", "depot", "missing"} {
		config := configure(name)
		config.SecretFile = secretFile
		handler := must(service.New(config))
		http.HandleFunc("/"+name+"/create", func(http.ResponseWriter, *http.Request) {
			must(0, handler.CreateTable(ctx))
		})
		http.Handle("/"+name+"/assent", handler)
		config.Retention = time.Hour
		http.Handle("/"+name+"/hourly", must(service.New(config)))
		http.HandleFunc("/"+name+"/purge", func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, must(handler.Purge(ctx)))
		})
		http.HandleFunc("/"+name+"/state", func(w http.ResponseWriter, _ *http.Request) {
			var available, reserved, sold int
			must(0, config.DB.QueryRow("SELECT * FROM stock").Scan(&available, &reserved, &sold))
			fmt.Fprintf(w, "[%d, %d, %d]", available, reserved, sold)
		})
	}
	log.Fatal(http.ListenAndServe("127.0.0.1:"+port, nil))
}

func main() {
	if os.Args[1] == "serve" {
		serve(os.Args[2], os.Args[3])
	} else {
		checkConfiguration()
		checkClient(os.Args[2])
	}
}
