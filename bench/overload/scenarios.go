package main

import (
	"context"
	"errors"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"assent.example/assent"
	_ "github.com/jackc/pgx/v5/stdlib"
)

const (
	accounts   = 50000
	update     = "UPDATE account SET balance = balance + 1 WHERE id = $1"
	slowUpdate = update + " AND pg_sleep(0.02) IS NOT NULL"
	slowCall   = 40 * time.Millisecond
)

// A block waits for its rows on the application's connections, so the application must limit their number.
var errNoConnection = errors.New("the application's pool is exhausted")

type scenario struct {
	name         string
	clients      int  // This many clients in a closed loop measure the capacity.
	competes     bool // The processor is a bottleneck too.
	heavy, light func() error
}

type statement struct {
	database, text string
	row            func() int64
}

var lastRow atomic.Int64

func anyRow() int64 { return 2 + lastRow.Add(1)%(accounts-1) }
func hotRow() int64 { return 1 }

func nothing(*assent.Ops)       {}
func hotKey(o *assent.Ops)      { o.Add("stock", 1, assent.ReturnSum()) }
func callService(o *assent.Ops) { o.Call("seats", 1) }

// application is a client of the one gateway, with its own token and label.
type application struct {
	name   string
	client *assent.Client
}

func newApplication(name string) application {
	config := assent.Config{Timeout: 3 * timeout, Token: os.Getenv(strings.ToUpper(name) + "_TOKEN")}
	config.WrapTransport = func(t http.RoundTripper) http.RoundTripper {
		t.(*http.Transport).MaxIdleConnsPerHost = callsMax
		return t
	}
	return application{name, must(assent.NewClient(os.Getenv("GATEWAY"), config))}
}

func (a application) statements(more func(*assent.Ops), all ...statement) func() error {
	return func() error {
		txn := a.client.Txn()
		txn.Label(a.name)
		for _, s := range all {
			txn.SQL(s.database, s.text, s.row())
		}
		more(&txn.Ops)
		_, err := txn.Commit(context.Background())
		return err
	}
}

func (a application) block(connections int, more func(*assent.Ops), all ...statement) func() error {
	databases, busy := assent.Databases{}, make(chan struct{}, connections)
	for _, s := range all {
		pool := must(assent.Open("pgx", os.Getenv(strings.ToUpper(s.database))))
		pool.SetMaxIdleConns(connections)
		pool.SetConnMaxIdleTime(2 * calm)
		databases[s.database] = assent.DB(pool)
	}
	return func() error {
		select {
		case busy <- struct{}{}:
			defer func() { <-busy }()
		default:
			return errNoConnection
		}
		_, err := a.client.Atomic(context.Background(), databases, func(ctx context.Context, b *assent.Block) error {
			b.Label(a.name)
			more(&b.Ops)
			for _, s := range all {
				if _, err := b.Tx(s.database).ExecContext(ctx, s.text, s.row()); err != nil {
					return err
				}
			}
			return nil
		})
		return err
	}
}

func serve(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	if strings.Contains(r.URL.Path+string(body), "prepare") {
		time.Sleep(slowCall)
	}
	w.WriteHeader(http.StatusNoContent)
}

// The participants "slow" and "seats" have two connections each, and the server of "scarce" has eight slots.
func scenarios() []scenario {
	go func() { log.Fatal(http.ListenAndServe(os.Getenv("SERVICE"), http.HandlerFunc(serve))) }()
	heavy, light := newApplication("heavy"), newApplication("light")
	ledger, shop := statement{"ledger", update, anyRow}, statement{"shop", update, anyRow}
	hot, fastHot := statement{"ledger", slowUpdate, hotRow}, statement{"ledger", update, hotRow}
	slow, scarce := statement{"slow", slowUpdate, anyRow}, statement{"scarce", update, anyRow}
	slowLedger := statement{"ledger", slowUpdate, anyRow}
	// A statement of the participant keeps the block's branches prepared, as a distant database would.
	linger := func(o *assent.Ops) { o.SQL("shop", slowUpdate, anyRow()) }
	lingerOnKey := func(o *assent.Ops) { hotKey(o); linger(o) }
	transfer, blockTransfer := light.statements(nothing, ledger, shop), light.block(16, nothing, ledger, shop)
	return []scenario{
		{"row, statements", 8, false, heavy.statements(nothing, hot, shop), transfer},
		{"fast row, statements", 8, true, heavy.statements(nothing, fastHot, shop), transfer},
		{"key, statements", 8, false, heavy.statements(hotKey, slowLedger), transfer},
		{"fast key, statements", 8, true, heavy.statements(hotKey, ledger), transfer},
		{"database, statements", 8, false, heavy.statements(nothing, slow, shop), light.statements(nothing, slow, shop)},
		{"slots, statements", 6, true, heavy.statements(nothing, statement{"scarce", slowUpdate, anyRow}, shop),
			light.statements(nothing, scarce)},
		{"service, statements", 8, false, heavy.statements(callService, shop), light.statements(callService, shop)},
		{"processor, statements", 256, false, heavy.statements(nothing, ledger, shop), transfer},
		{"row, blocks", 8, false, heavy.block(32, nothing, hot, shop), blockTransfer},
		{"key, blocks", 8, true, heavy.block(150, lingerOnKey, ledger), blockTransfer},
		{"database, blocks", 8, false,
			heavy.block(32, nothing, statement{"slow", "SELECT on_one_of_two_disks($1)", anyRow}, shop), blockTransfer},
		{"slots, blocks", 6, true, heavy.block(300, linger, scarce), light.block(16, nothing, scarce)},
		{"service, blocks", 8, true, heavy.block(150, callService, shop), blockTransfer},
	}
}
