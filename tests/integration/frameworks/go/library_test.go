package assenttest

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"database/sql/driver"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"assent.example/assent"
)

// library has the same few operations for database/sql, and for the libraries that build tags add.
type library struct {
	exec        func(ctx context.Context, statement string) error
	create      func(ctx context.Context, name string) error
	balance     func(ctx context.Context, name string) (int64, error)
	text        func(ctx context.Context, query string) (string, error)
	transaction func(ctx context.Context, work func(library) error) error
	reserve     func(ctx context.Context, work func(library) error) error // It takes one connection from the pool.
	migrate     func() error

	// These are set in a transaction, if the library has such a feature.
	savepoint func(ctx context.Context, work func(library) error) error
	onCommit  func(hook func())
}

var libraries = map[string]func(db *sql.DB, dialect string) library{
	"connector": func(db *sql.DB, _ string) library {
		l := plainLibrary(db)
		l.transaction = func(ctx context.Context, work func(library) error) error {
			tx, err := db.BeginTx(ctx, nil)
			return complete(tx, err, func() error { return work(plainLibrary(tx)) })
		}
		l.reserve = func(ctx context.Context, work func(library) error) error {
			return reserve(ctx, db, func(conn *sql.Conn) error { return work(plainLibrary(conn)) })
		}
		return l
	},
}

func plainLibrary(db interface {
	ExecContext(context.Context, string, ...any) (sql.Result, error)
	QueryRowContext(context.Context, string, ...any) *sql.Row
}) library {
	return library{
		exec: func(ctx context.Context, statement string) error { return errorOf(db.ExecContext(ctx, statement)) },
		create: func(ctx context.Context, name string) error {
			return errorOf(db.ExecContext(ctx, "INSERT INTO account VALUES ('"+name+"', 0)"))
		},
		balance: func(ctx context.Context, name string) (n int64, err error) {
			err = db.QueryRowContext(ctx, "SELECT balance FROM account WHERE name = '"+name+"'").Scan(&n)
			return n, err
		},
		text: func(ctx context.Context, query string) (text string, err error) {
			err = db.QueryRowContext(ctx, query).Scan(&text)
			return text, err
		},
	}
}

func reserve(ctx context.Context, db *sql.DB, work func(*sql.Conn) error) error {
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return work(conn)
}

func newID() string { return rand.Text() }

func errorOf[T any](_ T, err error) error { return err }

func complete(tx driver.Tx, err error, work func() error) error {
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err := work(); err != nil {
		return err
	}
	return tx.Commit()
}

func (l library) execInTransaction(ctx context.Context, statement string) error {
	return l.transaction(ctx, func(tx library) error { return tx.exec(ctx, statement) })
}

func inGoroutine(work func() error) chan error {
	done := make(chan error, 1)
	go func() { done <- work() }()
	return done
}

// concurrently returns the first error, in the order of the numbers.
func concurrently(count int, work func(int) error) (err error) {
	var all []chan error
	for i := range count {
		all = append(all, inGoroutine(func() error { return work(i) }))
	}
	for _, done := range all {
		err = cmp.Or(err, <-done)
	}
	return err
}

func dialectOf(database string) string {
	if database == "ledger" {
		return "postgres"
	}
	return "mysql"
}

func (a *app) openLibrary(kind, name string, source driver.Connector) {
	if name != "ledger" {
		source = a.mysqlConnector(name, "")
	}
	db := assent.OpenDB(source)
	a.pools[name], a.databases[name], a.libraries[name] = db, assent.DB(db), libraries[kind](db, dialectOf(name))
	a.limit(1)
}

// sourceOf returns a connector of the usual driver.
func sourceOf(name string) driver.Connector {
	if name == "ledger" {
		return stdlib.GetConnector(*must(pgx.ParseConfig(os.Getenv("LEDGER"))))
	}
	return observer.mysqlConnector(name, "")
}

func (a *app) limit(connections int) {
	for _, db := range a.pools {
		db.SetMaxOpenConns(connections)
	}
}

// usage is one library in one database, with rows of its own that are named by letters.
type usage struct {
	*testing.T
	library
	app      *app
	db       *sql.DB
	name, id string
}

func selectedLibraries() (kinds []string) {
	for kind := range libraries {
		if strings.Contains(cmp.Or(os.Getenv("LIBRARIES"), "connector"), strings.Split(kind, "+")[0]) {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

func withEachLibrary(t *testing.T, test func(usage)) {
	for _, kind := range selectedLibraries() {
		withLibrary(t, kind, test)
	}
}

func withLibrary(t *testing.T, kind string, test func(usage)) {
	for _, name := range names {
		t.Run(kind+" in "+name, func(t *testing.T) {
			a := open(kind, name)
			defer a.close()
			test(usage{t, a.libraries[name], a, a.pools[name], name, rand.Text()})
			equal(t, a.pools[name].Stats().InUse, 0)
		})
	}
}

func (t usage) block(work func(context.Context) error, options ...assent.AtomicOption) error {
	ctx, cancel := context.WithTimeout(ctx, deadline)
	defer cancel()
	block := func(ctx context.Context, _ *assent.Block) error { return work(ctx) }
	return errorOf(client.Atomic(ctx, t.app.databases, block, options...))
}

// inner writes a row in a transaction, whose function then returns the result.
func (t usage) inner(ctx context.Context, letter string, result error) error {
	return t.transaction(ctx, func(tx library) error { return cmp.Or(tx.create(ctx, t.id+letter), result) })
}

func (t usage) stored(letters string) {
	t.Helper()
	found := ""
	for _, letter := range strings.Split("abcd", "") {
		if _, err := plainLibrary(observer.pools[t.name]).balance(ctx, t.id+letter); !errors.Is(err, sql.ErrNoRows) {
			found += must(letter, err)
		}
	}
	equal(t.T, found, letters)
}

func (t usage) is(err, wanted error) {
	t.Helper()
	if !errors.Is(err, wanted) {
		t.Fatalf("got %v, want %v", err, wanted)
	}
}

func (t usage) refused(err error, words string) {
	t.Helper()
	if t.is(err, assent.ErrRefused); !strings.Contains(err.Error(), words) {
		t.Fatalf("got %v, want %q", err, words)
	}
}
