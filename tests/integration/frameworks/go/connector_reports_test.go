package assenttest

import (
	"cmp"
	"context"
	"database/sql/driver"
	"testing"
	"time"

	"assent.example/assent"
)

type panickingValue struct{}

func (panickingValue) Value() (driver.Value, error) { panic(errOwn) }

// go#26332
func TestConnector_rolls_back_after_a_panic_in_an_argument(t *testing.T) {
	withLibrary(t, "connector", func(t usage) {
		db := assent.OpenDB(sourceOf(t.name)) // After a panic, database/sql never releases the query's connection.
		defer db.Close()
		query := "SELECT " + map[string]string{"postgres": "$1::text", "mysql": "?"}[dialectOf(t.name)]
		done := inGoroutine(func() (err error) {
			defer func() { err, _ = recover().(error) }()
			return errorOf(client.Atomic(ctx, assent.Databases{t.name: assent.DB(db)}, func(ctx context.Context, _ *assent.Block) error {
				return cmp.Or(plainLibrary(db).create(ctx, t.id+"a"), errorOf(db.QueryContext(ctx, query, panickingValue{})))
			}))
		})
		eventually(t.T, "the block ends", func() bool { return len(done) > 0 })
		t.is(<-done, errOwn)
		t.is(t.create(ctx, t.id+"a"), nil)
	})
}

// gorm#6791
func TestConnector_leaves_no_locks_if_a_waiting_statement_is_cancelled(t *testing.T) {
	withLibrary(t, "connector", func(t usage) {
		t.is(t.create(ctx, t.id+"a"), nil)
		lock := "UPDATE account SET balance = 1 WHERE name = '" + t.id + "a'"
		holder := must(observer.pools[t.name].Begin())
		defer holder.Rollback()
		must(holder.Exec(lock))
		t.is(t.block(func(ctx context.Context) error {
			if t.name != "ledger" {
				t.is(t.exec(ctx, "SET innodb_lock_wait_timeout = 600"), nil)
			}
			t.is(t.create(ctx, t.id+"b"), nil)
			short, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
			defer cancel()
			return t.exec(short, lock)
		}), context.DeadlineExceeded)
		t.is(t.block(func(ctx context.Context) error { return t.create(ctx, t.id+"b") }), nil)
	})
}

// MariaDB and MySQL round a FLOAT to six digits unless the statement is prepared.
func TestConnector_returns_the_same_values_from_a_prepared_statement_in_a_block(t *testing.T) {
	withLibrary(t, "connector", func(t usage) {
		stmt := must(t.db.Prepare("SELECT CAST(1.23456789 AS FLOAT)"))
		var inside, outside any
		t.is(t.block(func(ctx context.Context) error { return stmt.QueryRowContext(ctx).Scan(&inside) }), nil)
		t.is(stmt.QueryRow().Scan(&outside), nil)
		equal(t.T, inside, outside)
	})
}

// go#81606 shows this way of discarding a connection.
func TestConnector_never_reuses_the_settings_of_a_discarded_connection(t *testing.T) {
	withLibrary(t, "connector", func(t usage) {
		set, get, _ := tenantSQL(t.name, "mine")
		t.refused(t.block(func(ctx context.Context) error {
			conn := must(t.db.Conn(ctx))
			must(conn.ExecContext(ctx, set))
			_ = conn.Raw(func(any) error { return driver.ErrBadConn })
			return errorOf(t.text(ctx, get))
		}), "discarded")
		equal(t.T, must(t.text(ctx, get)), "")
	})
}

// gorm#7173
func TestHooks_follow_savepoints_that_have_the_same_name(t *testing.T) {
	a := open("connector", "ledger")
	defer a.close()
	var seen []int
	must(client.Atomic(ctx, a.databases, func(ctx context.Context, b *assent.Block) error {
		return a.libraries["ledger"].transaction(ctx, func(tx library) error {
			for i, statement := range []string{"SELECT 1", "SAVEPOINT a", "SAVEPOINT a", "RELEASE SAVEPOINT a", `ROLLBACK TO "a"`,
				"SAVEPOINT b", "SAVEPOINT a", "ROLLBACK TO B", "ROLLBACK WORK TO a"} {
				must(0, tx.exec(ctx, statement))
				b.AfterCommit(func(context.Context) { seen = append(seen, i) })
			}
			return nil
		})
	}))
	equal(t, seen, []int{0, 8})
}

// narrowSource hides the optional methods of a driver, as some wrappers do.
type narrowSource struct{ driver.Connector }

type narrowConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.QueryerContext
}

func (s narrowSource) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := s.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return struct{ narrowConn }{conn.(narrowConn)}, nil
}

// sqlhooks#57, dd-trace-go#908
func TestConnector_accepts_a_driver_without_Ping_and_ResetSession(t *testing.T) {
	db := assent.OpenDB(narrowSource{sourceOf("ledger")})
	defer db.Close()
	equal(t, cmp.Or(db.Ping(), db.Ping(), inBlock(db, db.PingContext)), nil)
}
