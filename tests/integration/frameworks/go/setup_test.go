// These tests are run by test_go.sh, which provides the servers, the cluster and the gateway.
package assenttest

import (
	"context"
	"crypto/rand"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/lib/pq"

	"assent.example/assent"
	"assent.example/assent/assentpgx"
)

const deadline = 90 * time.Second

var (
	ctx        = context.Background()
	gatewayURL = os.Getenv("ASSENT_URL")
	names      = strings.Fields(os.Getenv("DATABASES"))
	drivers    = []string{"stdlib", "pq", "pgxpool"} // for PostgreSQL
	client     = must(assent.NewClient(gatewayURL, assent.Config{Timeout: deadline}))
	observer   = openPlain()
	// With this option, a branch that the library leaves prepared outlasts the test.
	patient = assent.Within(10 * time.Minute)
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// app is an application with one connection to each database, so that a leaked or unusable connection shows.
type app struct {
	pools     map[string]*sql.DB
	native    *pgxpool.Pool
	databases assent.Databases
	libraries map[string]library
	isPlain   bool // MariaDB and MySQL take one statement at a time.
	// hook is called before and after each message to a database or the gateway. Its error fails the message.
	hook atomic.Pointer[func() error]
}

func (a *app) step() error {
	if hook := a.hook.Load(); hook != nil {
		return (*hook)()
	}
	return nil
}

type hookedConn struct {
	net.Conn
	app *app
}

func (c hookedConn) Write(message []byte) (n int, err error) {
	if err = c.app.step(); err == nil {
		if n, err = c.Conn.Write(message); err == nil {
			err = c.app.step()
		}
	}
	if err != nil {
		c.Close()
	}
	return n, err
}

func (a *app) dial(_ context.Context, network, address string) (net.Conn, error) {
	return a.Dial(network, address)
}

func (a *app) Dial(network, address string) (net.Conn, error) {
	conn, err := net.Dial(network, address)
	if err != nil {
		return nil, err
	}
	return hookedConn{conn, a}, nil
}

func (a *app) DialTimeout(network, address string, _ time.Duration) (net.Conn, error) {
	return a.Dial(network, address)
}

func (a *app) openMySQL(name, parameters string) *sql.DB {
	return assent.OpenDB(a.mysqlConnector(name, parameters))
}

func (a *app) mysqlConnector(name, parameters string) driver.Connector {
	if name == "depot" && os.Getenv("TLS_PORT") != "" {
		parameters += "tls=skip-verify"
	}
	config := must(mysql.ParseDSN(fmt.Sprintf("app:sesame@unix(%s/%s/socket)/bank?%s", os.Getenv("WORK"), name, parameters)))
	config.DialFunc, config.Logger = a.dial, &mysql.NopLogger{}
	if a.isPlain {
		return must(mysql.NewConnector(config))
	}
	config.MultiStatements = true
	return assent.SingleStatements(must(mysql.NewConnector(config)))
}

// openPlain returns pools that no block sees.
func openPlain() *app {
	a := &app{pools: map[string]*sql.DB{}, isPlain: true}
	for _, name := range names {
		if name == "ledger" {
			a.pools[name] = must(sql.Open("pgx", os.Getenv("LEDGER")))
		} else {
			a.pools[name] = sql.OpenDB(a.mysqlConnector(name, ""))
		}
	}
	return a
}

func open(driver string, only ...string) *app { return openIn("bank", driver, only...) }

// openIn connects to the given database in PostgreSQL.
func openIn(database, driver string, only ...string) *app {
	return openAs("sesame", database, driver, only...)
}

func openAs(password, database, driver string, only ...string) *app {
	a := &app{pools: map[string]*sql.DB{}, databases: assent.Databases{}, libraries: map[string]library{}}
	config := must(pgxpool.ParseConfig(os.Getenv("LEDGER")))
	config.MaxConns, config.ConnConfig.DialFunc, config.ConnConfig.Database = 1, a.dial, database
	config.ConnConfig.Password = password
	address := "host=" + os.Getenv("WORK") + "/ledger"
	if port := os.Getenv("TLS_PORT"); port != "" {
		address = "host=127.0.0.1 sslmode=require port=" + port
	}
	for _, name := range names {
		switch {
		case only != nil && !slices.Contains(only, name):
			continue
		case libraries[driver] != nil:
			a.openLibrary(driver, name, stdlib.GetConnector(*config.ConnConfig))
			continue
		case name != "ledger":
			a.pools[name] = a.openMySQL(name, "")
		case driver == "stdlib":
			a.pools[name] = assent.OpenDB(stdlib.GetConnector(*config.ConnConfig))
		case driver == "pq":
			connector := must(pq.NewConnector("user=app password=" + password + " dbname=" + database + " " + address))
			connector.Dialer(a)
			a.pools[name] = assent.OpenDB(connector)
		default:
			assentpgx.Guard(config.ConnConfig)
			a.native = must(pgxpool.NewWithConfig(ctx, config))
			a.databases[name] = assentpgx.Pool(a.native)
			continue
		}
		a.pools[name].SetMaxOpenConns(1)
		a.databases[name] = assent.DB(a.pools[name])
	}
	return a
}

func (a *app) close() {
	for _, pool := range a.pools {
		pool.Close()
	}
	if a.native != nil {
		a.native.Close()
	}
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// intercepted returns a client whose requests all pass through a function.
func intercepted(f func(*http.Request, http.RoundTripper) (*http.Response, error)) *assent.Client {
	return must(assent.NewClient(gatewayURL, assent.Config{Timeout: deadline,
		WrapTransport: func(next http.RoundTripper) http.RoundTripper {
			return roundTripper(func(r *http.Request) (*http.Response, error) { return f(r, next) })
		}}))
}

func (a *app) exec(ctx context.Context, b *assent.Block, name, statement string) (err error) {
	if library, ok := a.libraries[name]; ok {
		err = library.exec(ctx, statement)
	} else if name == "ledger" && a.native != nil {
		_, err = assentpgx.Tx(b, name).Exec(ctx, statement)
	} else {
		_, err = b.Tx(name).ExecContext(ctx, statement)
	}
	return err
}

func insert(id string) string { return "INSERT INTO item VALUES ('" + id + "')" }

type blockFunc = func(context.Context, *assent.Block) error

// work returns a block that writes the id to every database and to a key, and then calls the optional function.
func (a *app) work(id string, then blockFunc) blockFunc {
	return func(ctx context.Context, b *assent.Block) error {
		for _, name := range names {
			if a.databases[name] != nil {
				if err := a.exec(ctx, b, name, insert(id)); err != nil {
					return err
				}
			}
		}
		b.Put("dc1/item/"+id, nil)
		if then != nil {
			return then(ctx, b)
		}
		return nil
	}
}

// run runs such a block under a new id.
func (a *app) run(then blockFunc, options ...assent.AtomicOption) (string, error) {
	id := rand.Text()
	_, err := client.Atomic(ctx, a.databases, a.work(id, then), append([]assent.AtomicOption{patient}, options...)...)
	return id, err
}

func has(name, id string) bool {
	var count int
	must(0, observer.pools[name].QueryRow("SELECT count(*) FROM item WHERE id = '"+id+"'").Scan(&count))
	return count == 1
}

// state returns "all" or "none" if the key and the application's databases agree about an id.
func (a *app) state(id string) string {
	key := must(client.Get(ctx, "dc1/item/"+id, nil)).Found
	for name := range a.databases {
		if has(name, id) != key {
			return fmt.Sprintf("%s differs from the key (%v)", name, key)
		}
	}
	if key {
		return "all"
	}
	return "none"
}

func prepared() (list []string) {
	for name, pool := range observer.pools {
		query := "XA RECOVER"
		if name == "ledger" {
			query = "SELECT 0, 0, 0, gid FROM pg_prepared_xacts"
		}
		for rows := must(pool.Query(query)); rows.Next(); {
			var skipped int
			var branch string
			must(0, rows.Scan(&skipped, &skipped, &skipped, &branch))
			list = append(list, branch)
		}
	}
	return list
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(deadline); !holds(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("not in time:", what)
		}
	}
}

func nothingPrepared() bool { return len(prepared()) == 0 }

func equal(t *testing.T, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %#v (%v), want %#v", got, got, want)
	}
}

// fails checks the reason of an error, and that it matches this kind and no other.
func fails(t *testing.T, err, kind error, reason string) *assent.Error {
	t.Helper()
	var failure *assent.Error
	if !errors.As(err, &failure) || failure.Reason != reason {
		t.Fatalf("got %v, want %v with %s", err, kind, reason)
	}
	for _, each := range []error{assent.ErrAborted, assent.ErrRefused, assent.ErrUnavailable, assent.ErrUnknown,
		assent.ErrMixed} {
		if errors.Is(err, each) != (each == kind) {
			t.Fatalf("got %v, want only %v", err, kind)
		}
	}
	return failure
}

// works checks that the application's connections can commit a block.
func (a *app) works(t *testing.T) {
	t.Helper()
	id, err := a.run(nil)
	equal(t, err, nil)
	equal(t, a.state(id), "all")
}

// rolledBack checks that the id was written nowhere, that nothing is prepared, and that the connections work.
func (a *app) rolledBack(t *testing.T, id string) {
	t.Helper()
	equal(t, prepared(), []string(nil))
	a.works(t)
	equal(t, a.state(id), "none")
}

func withEachDriver(t *testing.T, test func(*testing.T, *app)) {
	for _, driver := range drivers {
		t.Run(driver, func(t *testing.T) {
			a := open(driver)
			test(t, a)
			a.close()
		})
	}
}

func connectPgx(t *testing.T) *pgx.Conn {
	conn := must(pgx.ConnectConfig(ctx, assentpgx.Guard(must(pgx.ParseConfig(os.Getenv("LEDGER"))))))
	t.Cleanup(func() { conn.Close(ctx) })
	return conn
}
