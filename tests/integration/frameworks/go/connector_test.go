package assenttest

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"testing"
	"time"

	"assent.example/assent"
)

// A name such as gorm#7465 refers to a bug report of that project.

func TestLibrary_transactions_have_the_same_results_inside_and_outside_a_block(t *testing.T) {
	withEachLibrary(t, func(t usage) {
		work := func(ctx context.Context) error {
			t.is(t.inner(ctx, "a", nil), nil)
			t.is(t.inner(ctx, "b", errOwn), errOwn)
			equal(t.T, t.inner(ctx, "a", nil) != nil, true)
			return cmp.Or(errorOf(t.balance(ctx, t.id+"a")), t.create(ctx, t.id+"c"))
		}
		// A cached statement outlives each of these (sqlair#117).
		t.is(t.block(func(ctx context.Context) error { return cmp.Or(work(ctx), errOwn) }), errOwn)
		t.stored("")
		t.is(work(ctx), nil)
		t.stored("ac")
		t.id += "2"
		t.is(t.block(work), nil)
		t.stored("ac")
	})
}

// ent#3423
func TestLibrary_goroutines_of_a_block_take_turns(t *testing.T) {
	withEachLibrary(t, func(t usage) {
		t.is(t.block(func(ctx context.Context) (err error) {
			t.is(t.create(ctx, t.id+"a"), nil)
			increment := func(tx library) error {
				n, err := tx.balance(ctx, t.id+"a")
				return cmp.Or(err, tx.exec(ctx, fmt.Sprintf("UPDATE account SET balance = %d WHERE name = '%sa'", n+1, t.id)))
			}
			failing := inGoroutine(func() error { return t.inner(ctx, "b", errOwn) })
			others := []chan error{inGoroutine(func() error { return t.create(ctx, t.id+"c") })}
			for range 8 {
				others = append(others, inGoroutine(func() error { return t.transaction(ctx, increment) }))
			}
			for _, done := range others {
				err = cmp.Or(err, <-done)
			}
			t.is(<-failing, errOwn)
			return err
		}), nil)
		t.stored("ac")
		equal(t.T, must(t.balance(ctx, t.id+"a")), int64(8))
	})
}

// isWaitingForServerConnection reads the stacks, because no pool of the application counts that wait.
func isWaitingForServerConnection() bool {
	stacks := make([]byte, 1<<20)
	waiting := regexp.MustCompile(`\[select[^\n]*\ndatabase/sql\.\(\*DB\)\.conn\((.+\n)+?.*serverPool\)\.take`)
	return waiting.Match(stacks[:runtime.Stack(stacks, true)])
}

// gorm#7465, go#16873
func TestLibrary_a_block_proceeds_while_the_same_query_waits_for_the_pool(t *testing.T) {
	withEachLibrary(t, func(t usage) {
		var waiter chan error
		t.is(t.block(func(inside context.Context) error {
			waiter = inGoroutine(func() error { return errorOf(t.balance(ctx, "bob")) })
			eventually(t.T, "the query waits", isWaitingForServerConnection)
			return errorOf(t.balance(inside, "bob"))
		}), nil)
		t.is(<-waiter, nil)
	})
}

func TestLibrary_a_statement_without_the_context_is_refused(t *testing.T) {
	withEachLibrary(t, func(t usage) {
		read := func() error { return errorOf(t.balance(ctx, "bob")) }
		t.refused(t.block(func(context.Context) error { return read() }), "lacks")
		t.app.limit(2)
		t.refused(t.block(func(context.Context) error { return read() }), "lacks")
		t.refused(t.block(func(inside context.Context) error {
			t.refused(t.create(ctx, t.id+"a"), "lacks")
			t.refused(t.inner(ctx, "b", nil), "lacks")
			t.refused(t.exec(ctx, "select * from account for update"), "lacks")
			return t.create(inside, t.id+"c")
		}), "lacks")
		t.refused(client.Snapshot(ctx, t.app.databases, func(context.Context, *assent.Point) error { return read() }), "lacks")
		t.stored("")
	})
}

func TestLibrary_a_context_works_only_in_its_own_block(t *testing.T) {
	withEachLibrary(t, func(t usage) {
		var old context.Context
		t.is(t.block(func(ctx context.Context) error { old = context.WithoutCancel(ctx); return nil }), nil)
		t.refused(t.create(old, t.id+"a"), "has ended")
		t.refused(t.block(func(context.Context) error { return t.inner(old, "b", nil) }), "has ended")
		t.app.limit(2)
		t.refused(t.transaction(ctx, func(tx library) error {
			return t.block(func(ctx context.Context) error { return tx.create(ctx, t.id+"c") })
		}), "began outside")
		t.stored("")
	})
}

// go-txdb#30, sqlx#668, go#34775
func TestLibrary_a_cancelled_context_undoes_only_its_transaction(t *testing.T) {
	withEachLibrary(t, func(t usage) {
		t.is(t.block(func(ctx context.Context) error {
			short, cancel := context.WithCancel(ctx)
			defer cancel()
			t.is(cmp.Or(t.create(short, t.id+"a"), errorOf(t.balance(short, "bob"))), nil)
			equal(t.T, nil != t.transaction(short, func(tx library) error {
				t.is(tx.create(short, t.id+"b"), nil)
				cancel()
				_ = tx.create(ctx, t.id+"c")
				return nil
			}), true)
			return nil
		}), nil)
		t.stored("a")
	})
}

// database/sql rolls a cancelled transaction back in the background. This test takes its place, and is late.
func TestConnector_accepts_the_rollback_of_a_cancelled_transaction_after_the_block(t *testing.T) {
	withLibrary(t, "connector", func(t usage) {
		var conn *sql.Conn
		var tx driver.Tx
		t.is(t.block(func(ctx context.Context) error {
			short, cancel := context.WithCancel(ctx)
			defer cancel()
			t.is(t.create(ctx, t.id+"a"), nil)
			conn = must(t.db.Conn(ctx))
			t.is(conn.Raw(func(raw any) (err error) {
				tx, err = raw.(driver.ConnBeginTx).BeginTx(short, driver.TxOptions{})
				return err
			}), nil)
			return plainLibrary(conn).create(ctx, t.id+"b")
		}), nil)
		t.is(tx.Rollback(), nil)
		t.is(conn.Close(), nil)
		t.stored("a")
	})
}

func TestConnector_refuses_what_a_savepoint_cannot_provide(t *testing.T) {
	withLibrary(t, "connector", func(t usage) {
		serializable := func(ctx context.Context) error {
			tx, err := t.db.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelSerializable, ReadOnly: true})
			return cmp.Or(complete(tx, err, func() error { return nil }), t.create(ctx, t.id+"a"))
		}
		t.refused(t.block(serializable), "WithIsolation")
		t.is(t.block(serializable, assent.WithIsolation(sql.LevelSerializable)), nil)
		t.refused(t.block(func(ctx context.Context) error {
			return plainLibrary(must(t.db.BeginTx(ctx, nil))).create(ctx, t.id+"b")
		}), "has ended")
		t.refused(t.block(func(ctx context.Context) error {
			return t.transaction(ctx, func(library) error { return t.create(ctx, t.id+"c") })
		}), "waits for")
		if t.name == "ledger" {
			t.refused(t.block(func(ctx context.Context) error { return t.execInTransaction(ctx, "SET LOCAL a.b = 1") }), "local")
			hasty := must(assent.NewClient(gatewayURL, assent.Config{Timeout: 100 * time.Millisecond}))
			t.refused(errorOf(hasty.Atomic(ctx, t.app.databases, func(ctx context.Context, _ *assent.Block) error {
				write := func() error { return t.create(ctx, t.id+"d") }
				return t.transaction(ctx, func(library) error { return <-inGoroutine(write) })
			})), "waits for")
		}
		t.stored("a")
	})
}

func TestConnector_gives_the_block_a_database_that_needs_no_context(t *testing.T) {
	withLibrary(t, "connector", func(t usage) {
		var db *sql.DB
		t.is(errorOf(client.Atomic(ctx, t.app.databases, func(_ context.Context, b *assent.Block) error {
			db = b.DB(t.name)
			for rows := must(db.Query("SELECT 'a' UNION SELECT 'b'")); rows.Next(); {
				var letter string
				t.is(rows.Scan(&letter), nil)
				t.is(plainLibrary(db).create(ctx, t.id+letter), nil)
			}
			return cmp.Or(errorOf(plainLibrary(b.Tx(t.name)).balance(ctx, t.id+"b")), errOwn)
		})), errOwn)
		equal(t.T, plainLibrary(db).create(ctx, t.id+"c") != nil, true)
		t.stored("")
		t.is(client.Snapshot(ctx, t.app.databases, func(_ context.Context, p *assent.Point) error {
			t.is(plainLibrary(observer.pools[t.name]).create(ctx, t.id+"d"), nil)
			return errorOf(plainLibrary(p.DB(t.name)).balance(ctx, t.id+"d"))
		}), sql.ErrNoRows)
	})
}

func TestConnector_keeps_sessions_and_replaces_lost_connections(t *testing.T) {
	withLibrary(t, "connector", func(t usage) {
		session, kill := "SELECT connection_id()", "KILL %d"
		if t.name == "ledger" {
			session, kill = "SELECT pg_backend_pid()", "SELECT pg_terminate_backend(%d, 60000)"
		}
		t.app.limit(2)
		conn, stmt := must(t.db.Conn(ctx)), must(t.db.Prepare(session))
		var first, other, again int
		t.is(cmp.Or(conn.QueryRowContext(ctx, session).Scan(&first), stmt.QueryRow().Scan(&other)), nil)
		t.is(conn.QueryRowContext(ctx, session).Scan(&again), nil)
		equal(t.T, []bool{first == again, first == other}, []bool{true, false})
		must(observer.pools[t.name].Exec(fmt.Sprintf(kill, first)))
		eventually(t.T, "the session ends", func() bool { return conn.PingContext(ctx) != nil })
		equal(t.T, conn.QueryRowContext(ctx, session).Scan(&again) != nil, true)
		conn.Close()
		t.is(stmt.QueryRow().Scan(&again), nil)
		equal(t.T, errorOf(t.db.Prepare("SELECT * FROM missing")) != nil, true)
	})
}

func TestConnector_works_with_pq_and_closes_statements(t *testing.T) {
	db := must(assent.Open("postgres", "user=app password=sesame dbname=bank host="+os.Getenv("WORK")+"/ledger"))
	defer db.Close()
	var n int
	for i := range 10 {
		stmt := must(db.Prepare(fmt.Sprint("SELECT count(*) FROM pg_prepared_statements WHERE $1 >= ", i)))
		equal(t, cmp.Or(stmt.QueryRow(uint8(i)).Scan(&n), stmt.Close()), nil)
	}
	equal(t, n, 1)
	must(client.Atomic(ctx, assent.Databases{"ledger": assent.DB(db)}, func(ctx context.Context, _ *assent.Block) error {
		return db.QueryRowContext(ctx, "SELECT $1::int", sql.NullInt16{Int16: 7, Valid: true}).Scan(&n)
	}))
	equal(t, n, 7)
	conn := must(db.Conn(ctx))
	defer conn.Close()
	must(0, conn.Raw(func(raw any) error {
		equal(t, fmt.Sprintf("%T", raw.(interface{ Unwrap() driver.Conn }).Unwrap()), "*pq.conn")
		return nil
	}))
}
