package assenttest

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"assent.example/assent"
)

// tenantSQL has the statements that set, read and reset a variable of the session.
func tenantSQL(database, tenant string) (set, get, reset string) {
	if database == "ledger" {
		return "SET app.tenant = '" + tenant + "'", "SELECT coalesce(current_setting('app.tenant', true), '')", "RESET app.tenant"
	}
	return "SET @tenant = '" + tenant + "'", "SELECT coalesce(CAST(@tenant AS CHAR), '')", "SET @tenant = NULL"
}

func TestLibrary_a_reserved_connection_is_never_swapped_or_shared(t *testing.T) {
	withEachLibrary(t, func(t usage) {
		t.app.limit(2)
		set, get, reset := tenantSQL(t.name, "mine")
		for _, isUsed := range []bool{false, true} {
			t.refused(t.reserve(ctx, func(conn library) error {
				if isUsed {
					must(conn.text(ctx, get))
				}
				return t.block(func(ctx context.Context) error { return conn.exec(ctx, "DELETE FROM account") })
			}), "began outside")
		}
		t.refused(t.block(func(inside context.Context) error {
			return t.reserve(inside, func(conn library) error {
				t.is(cmp.Or(conn.create(inside, t.id+"a"), t.create(inside, t.id+"b"), conn.exec(inside, set)), nil)
				defer conn.exec(ctx, reset)
				equal(t.T, must(conn.text(ctx, get)), "mine") // The connection stays in the block without its context.
				return errorOf(t.text(inside, get))
			})
		}), "reserved connection")
		t.stored("")
	})
}

func TestConnector_retires_a_connection_whose_settings_outlast_the_block(t *testing.T) {
	withLibrary(t, "connector", func(t usage) {
		set, get, _ := tenantSQL(t.name, "mine")
		var conn *sql.Conn
		t.refused(t.block(func(ctx context.Context) error {
			conn = must(t.db.Conn(ctx))
			return errorOf(conn.ExecContext(ctx, set))
		}), "has ended")
		conn.Close()
		equal(t.T, must(t.text(ctx, get)), "")
	})
}

func TestConnector_lets_goroutines_write_while_a_result_is_read(t *testing.T) {
	withLibrary(t, "connector", func(t usage) {
		t.is(t.block(func(ctx context.Context) error {
			rows := must(t.db.QueryContext(ctx, "SELECT name FROM account"))
			defer rows.Close()
			t.is(<-inGoroutine(func() error { return t.create(ctx, t.id+"a") }), nil)
			return nil
		}), nil)
		t.stored("a")
		equal(t.T, describe(t.block(func(ctx context.Context) error {
			return errorOf(t.db.PrepareContext(ctx, "SELECT * FROM missing"))
		})), describe(errorOf(t.db.Prepare("SELECT * FROM missing"))))
	})
}

func TestConnector_copies_in_a_block(t *testing.T) {
	pq := must(assent.Open("postgres", "user=app password=sesame dbname=bank host="+os.Getenv("WORK")+"/ledger"))
	defer pq.Close()
	withPq := func(ctx context.Context, t usage) error {
		tx, err := pq.BeginTx(ctx, nil)
		return complete(tx, err, func() error {
			stmt := must(tx.PrepareContext(ctx, "COPY account (name, balance) FROM STDIN"))
			return cmp.Or(errorOf(stmt.Exec(t.id+"a", 0)), errorOf(stmt.Exec(t.id+"b", 0)), errorOf(stmt.Exec()), stmt.Close())
		})
	}
	native := assent.OpenDB(sourceOf("ledger"))
	defer native.Close()
	withPgx := func(ctx context.Context, t usage) error {
		return reserve(ctx, native, func(conn *sql.Conn) error {
			return conn.Raw(func(raw any) error {
				own := raw.(interface{ Unwrap() driver.Conn }).Unwrap().(*stdlib.Conn).Conn()
				rows := pgx.CopyFromRows([][]any{{t.id + "a", 0}, {t.id + "b", 0}})
				return errorOf(own.CopyFrom(ctx, pgx.Identifier{"account"}, []string{"name", "balance"}, rows))
			})
		})
	}
	for db, load := range map[*sql.DB]func(context.Context, usage) error{pq: withPq, native: withPgx} {
		t := usage{T: t, name: "ledger", id: newID()}
		t.is(inBlock(db, func(ctx context.Context) error { return cmp.Or(load(ctx, t), errOwn) }), errOwn)
		t.stored("")
		t.is(inBlock(db, func(ctx context.Context) error { return load(ctx, t) }), nil)
		t.stored("ab")
	}
}

func TestLibrary_a_database_that_the_block_has_not_named_is_refused(t *testing.T) {
	for _, kind := range selectedLibraries() {
		withLibrary(t, kind, func(t usage) {
			db := assent.OpenDB(sourceOf(t.name))
			defer db.Close()
			other := libraries[kind](db, dialectOf(t.name))
			for _, use := range []func(context.Context) error{
				func(ctx context.Context) error { return other.create(ctx, t.id+"b") },
				func(ctx context.Context) error { return errorOf(other.balance(ctx, "bob")) },
			} {
				t.refused(t.block(func(ctx context.Context) error { _ = use(ctx); return t.create(ctx, t.id+"a") }), "not among")
				t.refused(client.Snapshot(ctx, t.app.databases, func(ctx context.Context, _ *assent.Point) error {
					return use(ctx)
				}), "not among")
			}
			t.app.limit(2)
			t.is(t.block(func(ctx context.Context) error {
				separate := assent.Outside(ctx)
				return cmp.Or(db.PingContext(ctx), other.create(separate, t.id+"c"), t.create(separate, t.id+"d"), errOwn)
			}), errOwn)
			t.stored("cd")
		})
	}
}

func TestLibrary_a_pool_that_assent_has_not_opened_is_refused(t *testing.T) {
	withEachLibrary(t, func(t usage) {
		plain := assent.Databases{t.name: assent.DB(observer.pools[t.name])}
		t.refused(errorOf(client.Atomic(ctx, plain, returning(errOwn))), "assent.Open")
		t.refused(client.Snapshot(ctx, plain, func(context.Context, *assent.Point) error { return errOwn }), "assent.Open")
	})
}

func TestLibrary_the_rollback_of_a_transaction_undoes_its_operations(t *testing.T) {
	withEachLibrary(t, func(t usage) {
		must(client.Atomic(ctx, t.app.databases, func(ctx context.Context, b *assent.Block) error {
			for letter, result := range map[string]error{"a": errOwn, "b": nil} {
				t.is(t.transaction(ctx, func(tx library) error {
					b.Put("dc1/"+t.id+letter, nil)
					return cmp.Or(tx.create(ctx, t.id+letter), result)
				}), result)
			}
			return errorOf(b.Get(ctx, "dc1/"+t.id+"a"))
		}))
		t.stored("b")
		equal(t.T, []bool{hasKey(t.id + "a"), hasKey(t.id + "b")}, []bool{false, true})
	})
}

func hasKey(name string) bool { return must(client.Get(ctx, "dc1/"+name, nil)).Found }

func TestLibrary_the_victim_of_a_deadlock_gets_the_error_of_the_driver(t *testing.T) {
	withEachLibrary(t, func(t usage) {
		t.app.limit(2)
		t.is(cmp.Or(t.create(ctx, t.id+"a"), t.create(ctx, t.id+"b")), nil)
		update := func(letter int) string {
			return fmt.Sprintf("UPDATE account SET balance = balance + 1 WHERE name = '%s%c'", t.id, 'a'+letter)
		}
		wanted := map[string]string{"postgres": "40P01", "mysql": "1213"}[dialectOf(t.name)]
		for name, second := range map[string]func(context.Context, string) error{
			"in a statement":   t.exec,
			"in a transaction": t.execInTransaction,
			"with a retry inside the block": func(ctx context.Context, statement string) error {
				err := t.execInTransaction(ctx, statement)
				for t.name != "ledger" && strings.Contains(describe(err), wanted) {
					err = t.execInTransaction(ctx, statement)
				}
				return err
			},
		} {
			var met sync.WaitGroup
			met.Add(2)
			err := concurrently(2, func(i int) error {
				return t.block(func(ctx context.Context) error {
					err := t.exec(ctx, update(i))
					met.Done()
					met.Wait()
					return cmp.Or(err, second(ctx, update(1-i)))
				})
			})
			if !strings.Contains(describe(err), wanted) {
				t.Errorf("%s: got %v, want %s", name, err, wanted)
			}
		}
		equal(t.T, []int64{must(t.balance(ctx, t.id+"a")), must(t.balance(ctx, t.id+"b"))}, []int64{3, 3})
	})
}

func TestA_serialization_failure_at_the_commit_has_the_error_of_the_driver(t *testing.T) {
	a := open("connector", "ledger")
	defer a.close()
	for _, onePhase := range []bool{false, true} {
		c := must(assent.NewClient(gatewayURL, assent.Config{Timeout: deadline}))
		c.OnePhase = onePhase
		rival := must(observer.pools["ledger"].BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelSerializable}))
		_, err := c.Atomic(ctx, a.databases, func(ctx context.Context, _ *assent.Block) error {
			for _, l := range []library{plainLibrary(rival), a.libraries["ledger"]} {
				must(l.text(ctx, "SELECT count(*) FROM account"))
				must(0, l.create(ctx, newID()))
			}
			return rival.Commit()
		}, assent.WithIsolation(sql.LevelSerializable))
		equal(t, describe(errors.Unwrap(err)), "*pgconn.PgError 40001")
	}
}

func TestHooks_run_in_order_after_the_commit_and_only_then(t *testing.T) {
	a := open("stdlib")
	defer a.close()
	for _, result := range []error{nil, errOwn} {
		var seen []string
		var block *assent.Block
		id := newID()
		_, err := client.Atomic(ctx, a.databases, a.work(id, func(_ context.Context, b *assent.Block) error {
			block = b
			b.AfterCommit(func(context.Context) { seen = append(seen, a.state(id)) })
			b.AfterCommit(func(ctx context.Context) {
				seen = append(seen, fmt.Sprint(errorOf(client.Atomic(ctx, a.databases, a.work(newID(), nil)))))
			})
			return result
		}))
		equal(t, err, result)
		equal(t, seen, map[error][]string{nil: {"all", "<nil>"}}[result])
		func() {
			defer func() { equal(t, recover() != nil, true) }()
			block.AfterCommit(func(context.Context) {})
		}()
	}
}

func TestA_caller_that_hangs_up_at_the_commit_request_leaves_no_locks(t *testing.T) {
	a := open("stdlib")
	defer a.close()
	for _, isHeldBack := range []bool{false, true} {
		ctx, hangUp := context.WithCancel(ctx)
		returned := make(chan struct{})
		c := intercepted(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
			if r.Method == http.MethodPut {
				if hangUp(); isHeldBack {
					select {
					case <-returned:
					case <-time.After(deadline):
					}
				}
			}
			return next.RoundTrip(r)
		})
		id := newID()
		_, err := c.Atomic(ctx, a.databases, a.work(id, nil), patient)
		close(returned)
		if isHeldBack || err != nil {
			equal(t, errors.Is(fails(t, err, assent.ErrUnknown, "CONNECTION"), context.Canceled), true)
			must(client.Cancel(context.WithoutCancel(ctx), err.(*assent.Error).ID))
		}
		eventually(t, "nothing is prepared", nothingPrepared)
		equal(t, a.state(id) == "all" || err != nil && a.state(id) == "none", true)
	}
}

func TestConnector_scans_arrays_and_json_in_a_block_as_it_does_outside(t *testing.T) {
	withLibrary(t, "connector", func(t usage) {
		if t.name != "ledger" {
			return
		}
		scan := func(ctx context.Context) string {
			var numbers, none []int32
			var words []string
			var object map[string]int
			var uuid [16]byte
			err := t.db.QueryRowContext(ctx, `SELECT ARRAY[1, 2], NULL::int[], ARRAY['a b', 'c,d'], '{"n": 3}'::jsonb,
				'00000000-0000-0000-0000-000000000007'::uuid`).Scan(&numbers, &none, &words, &object, &uuid)
			return fmt.Sprint(numbers, none == nil, words, object, uuid, err)
		}
		outside := scan(ctx)
		equal(t.T, strings.HasSuffix(outside, "<nil>"), true)
		t.is(t.block(func(ctx context.Context) error {
			equal(t.T, scan(ctx), outside)
			return nil
		}), nil)
	})
}
