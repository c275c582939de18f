package assenttest

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"

	"assent.example/assent"
	"assent.example/assent/assentpgx"
)

var errOwn = errors.New("the application's own error")

func TestA_block_commits_in_all_databases_with_its_keys_and_events(t *testing.T) {
	withEachDriver(t, func(t *testing.T, a *app) {
		id := rand.Text()
		watcher := must(client.Watch(ctx, assent.Prefix("dc1/event/"+id), 0))
		defer watcher.Close()
		time.AfterFunc(deadline, watcher.Close)
		commit, err := client.Atomic(ctx, a.databases, a.work(id, func(_ context.Context, b *assent.Block) error {
			b.Event("dc1/event/"+id, "key", "Created", []byte("{}"))
			b.Add("dc1/count/"+id, 7, assent.ReturnSum())
			return nil
		}), patient)
		equal(t, err, nil)
		equal(t, commit.Databases, "committed")
		equal(t, len(commit.Results), 3)
		equal(t, string(commit.Results[2].Entry.Value), "7")
		equal(t, a.state(id), "all")
		equal(t, must(watcher.Next()).Events, []assent.Event{{TxID: commit.TxID, Topic: "dc1/event/" + id,
			Key: "key", Type: "Created", Payload: []byte("{}")}})
	})
}

func TestA_block_sends_its_label(t *testing.T) {
	withEachDriver(t, func(t *testing.T, a *app) {
		var preference string
		observed := intercepted(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
			if r.Method == http.MethodPut {
				preference = r.Header.Get("Prefer")
			}
			return next.RoundTrip(r)
		})
		must(observed.Atomic(ctx, a.databases, a.work(rand.Text(), func(_ context.Context, b *assent.Block) error {
			b.Label("a b")
			return nil
		}), patient))
		equal(t, preference, "assent-label=a%20b, assent-next, assent-generated-id")
	})
}

func TestA_block_may_leave_its_databases_unchanged(t *testing.T) {
	withEachDriver(t, func(t *testing.T, a *app) {
		commit := must(client.Atomic(ctx, a.databases, func(context.Context, *assent.Block) error { return nil }, patient))
		equal(t, commit.Databases, "committed")
	})
}

func TestAn_error_a_panic_or_Goexit_rolls_back(t *testing.T) {
	withEachDriver(t, func(t *testing.T, a *app) {
		id, err := a.run(func(context.Context, *assent.Block) error { return errOwn })
		equal(t, err, errOwn)
		a.rolledBack(t, id)
		for want, end := range map[any]func(){errOwn: func() { panic(errOwn) }, nil: runtime.Goexit} {
			recovered := make(chan any)
			go func() {
				defer func() { recovered <- recover() }()
				client.Atomic(ctx, a.databases, a.work(id, func(context.Context, *assent.Block) error {
					end()
					return nil
				}), patient)
			}()
			equal(t, <-recovered, want)
			a.rolledBack(t, id)
		}
	})
}

func TestA_rollback_keeps_the_connections(t *testing.T) {
	a := open("pq")
	defer a.close()
	a.run(func(context.Context, *assent.Block) error { return errOwn })
	for _, pool := range a.pools {
		equal(t, pool.Stats().Idle, 1)
	}
}

func TestA_swallowed_PostgreSQL_error_aborts(t *testing.T) {
	withEachDriver(t, func(t *testing.T, a *app) {
		id, err := a.run(func(ctx context.Context, b *assent.Block) error {
			_ = a.exec(ctx, b, "ledger", "SELECT 1/0")
			return nil
		})
		equal(t, fails(t, err, assent.ErrAborted, "PREPARE_FAILED").SQLState, "25P02")
		a.rolledBack(t, id)
	})
}

func TestA_failed_prepare_rolls_back(t *testing.T) {
	withEachDriver(t, func(t *testing.T, a *app) {
		id, err := a.run(func(ctx context.Context, b *assent.Block) error { return a.exec(ctx, b, "ledger", "NOTIFY x") })
		equal(t, fails(t, err, assent.ErrAborted, "PREPARE_FAILED").SQLState, "0A000")
		a.rolledBack(t, id)
	})
}

func TestCancellation_rolls_back_prepared_branches(t *testing.T) {
	for _, driver := range drivers {
		a := open(driver)
		defer a.close()
		id := rand.Text()
		ctx, cancel := context.WithCancel(ctx)
		hook := func() error {
			if len(prepared()) > 0 {
				cancel()
			}
			return nil
		}
		a.hook.Store(&hook)
		// With an id, the commit request waits for the prepares.
		_, err := withDistance(false, func() {}).Atomic(ctx, a.databases, a.work(id, nil), patient, assent.WithID(id))
		a.hook.Store(nil)
		cancel()
		fails(t, err, assent.ErrAborted, "CANCELLED")
		equal(t, errors.Is(err, context.Canceled), true)
		a.rolledBack(t, id)
	}
}

func TestA_commit_request_that_was_never_sent_rolls_back_even_without_autocommit(t *testing.T) {
	withEachDriver(t, func(t *testing.T, a *app) {
		if a.native != nil {
			for name := range a.pools {
				a.pools[name] = a.openMySQL(name, "autocommit=0")
				a.databases[name] = assent.DB(a.pools[name])
			}
		}
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		c := intercepted(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
			if r.Method == http.MethodPut {
				cancel()
				return nil, &net.OpError{Op: "dial", Err: errOwn}
			}
			return next.RoundTrip(r)
		})
		id := rand.Text()
		_, err := c.Atomic(ctx, a.databases, a.work(id, nil), patient)
		fails(t, err, assent.ErrUnavailable, "CONNECTION")
		a.rolledBack(t, id)
	})
}

func TestAfter_an_unknown_outcome_the_branches_can_still_commit(t *testing.T) {
	withEachDriver(t, func(t *testing.T, a *app) {
		var delayed atomic.Pointer[http.Request] // The client goes on sending after Atomic has returned.
		cancellable, cancel := context.WithCancel(ctx)
		defer cancel()
		c := intercepted(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
			if r.Method == http.MethodPut {
				delayed.CompareAndSwap(nil, r.Clone(ctx))
				cancel()
				return nil, errOwn
			}
			return next.RoundTrip(r)
		})
		id := rand.Text()
		_, err := c.Atomic(cancellable, a.databases, a.work(id, nil), patient)
		failure := fails(t, err, assent.ErrUnknown, "CONNECTION")
		equal(t, len(prepared()), len(names))
		must(new(http.Transport).RoundTrip(delayed.Load())).Body.Close()
		equal(t, must(client.Cancel(ctx, failure.ID)).ID, failure.ID)
		equal(t, a.state(id), "all")
	})
}

func TestAn_abort_by_Assent_rolls_back(t *testing.T) {
	a := open("stdlib")
	defer a.close()
	id, err := a.run(func(_ context.Context, b *assent.Block) error {
		b.Check("dc1/missing", assent.Exists())
		return nil
	})
	fails(t, err, assent.ErrAborted, "CHECK_FAILED")
	eventually(t, "nothing is prepared", nothingPrepared)
	a.rolledBack(t, id)
}

func TestCommit_or_Rollback_by_the_block_commits_nothing(t *testing.T) {
	withEachDriver(t, func(t *testing.T, a *app) {
		for _, name := range names {
			for _, method := range []string{"commit", "rollback"} {
				id, err := a.run(func(ctx context.Context, b *assent.Block) error {
					_ = a.call(ctx, b, name, method)
					return nil
				})
				fails(t, err, assent.ErrAborted, "PREPARE_FAILED")
				a.rolledBack(t, id)
			}
		}
	})
}

func TestCOMMIT_or_ROLLBACK_as_a_PostgreSQL_statement_is_refused(t *testing.T) {
	withEachDriver(t, func(t *testing.T, a *app) {
		for _, statement := range []string{"COMMIT", "ROLLBACK", "ROLLBACK; BEGIN", "COMMIT AND CHAIN"} {
			for _, result := range []error{nil, errOwn} {
				id, err := a.run(func(ctx context.Context, b *assent.Block) error {
					refusal := a.exec(ctx, b, "ledger", statement)
					equal(t, refusal != nil && strings.Contains(refusal.Error(), "not allowed inside an atomic block"), true)
					return result
				})
				equal(t, errors.Is(err, cmp.Or(result, assent.ErrAborted)), true)
				a.rolledBack(t, id)
			}
		}
	})
}

func TestMariaDB_and_MySQL_reject_statements_that_end_the_branch(t *testing.T) {
	a := open("stdlib")
	defer a.close()
	for _, name := range names[1:] {
		for _, statement := range []string{"COMMIT", "ROLLBACK", "BEGIN", "CREATE TABLE other (id int)"} {
			id, err := a.run(func(ctx context.Context, b *assent.Block) error { return a.exec(ctx, b, name, statement) })
			equal(t, errors.Is(err, &mysql.MySQLError{Number: 1399}), true)
			a.rolledBack(t, id)
		}
	}
}

func TestA_swallowed_deadlock_in_an_XA_branch_aborts(t *testing.T) {
	for _, name := range names[1:] {
		var locked, done sync.WaitGroup
		locked.Add(2)
		rows, later := []string{"alice", "bob"}, []string{rand.Text(), rand.Text()}
		apps := []*app{open("stdlib"), open("stdlib")}
		ids, errs := make([]string, 2), make([]error, 2)
		for i, a := range apps {
			defer a.close()
			done.Go(func() {
				ids[i], errs[i] = a.run(func(ctx context.Context, b *assent.Block) error {
					const lock = "SELECT 1 FROM account WHERE name = '"
					err := a.exec(ctx, b, name, lock+rows[i]+"' FOR UPDATE")
					locked.Done()
					locked.Wait()
					_ = a.exec(ctx, b, name, lock+rows[1-i]+"' FOR UPDATE")
					_ = a.exec(ctx, b, name, insert(later[i]))
					return err
				})
			})
		}
		done.Wait()
		winner := slices.Index(errs, nil)
		equal(t, winner >= 0, true)
		fails(t, errs[1-winner], assent.ErrAborted, "PREPARE_FAILED")
		equal(t, apps[winner].state(ids[winner]), "all")
		equal(t, has(name, later[1-winner]), false)
		apps[1-winner].rolledBack(t, ids[1-winner])
	}
}

func TestRows_that_the_block_leaves_open_cause_no_hang_and_no_half(t *testing.T) {
	withEachDriver(t, func(t *testing.T, a *app) {
		for _, name := range names {
			for _, result := range []error{nil, errOwn} {
				var closeRows func()
				id, err := a.run(func(_ context.Context, b *assent.Block) error {
					if name == "ledger" && a.native != nil {
						closeRows = must(assentpgx.Tx(b, name).Query(ctx, "SELECT * FROM account")).Close
					} else {
						rows := must(b.Tx(name).Query("SELECT * FROM account"))
						closeRows = func() { rows.Close() }
					}
					return result
				})
				closeRows()
				// As at its own commit, database/sql closes the rows.
				if equal(t, err == nil, result == nil && (name != "ledger" || a.native == nil)); err == nil {
					equal(t, a.state(id), "all")
				} else {
					a.rolledBack(t, id)
				}
			}
		}
	})
}

func TestA_transaction_cannot_be_used_after_its_block(t *testing.T) {
	a := open("stdlib")
	defer a.close()
	var kept []*sql.Tx
	must(a.run(func(_ context.Context, b *assent.Block) error {
		for _, name := range names {
			kept = append(kept, b.Tx(name))
		}
		return nil
	}))
	for _, tx := range kept {
		_, err := tx.Exec("SELECT 1")
		equal(t, err, sql.ErrTxDone)
	}
}

func TestA_connection_that_is_in_a_transaction_is_not_used(t *testing.T) {
	for _, driver := range []string{"stdlib", "pq"} {
		for _, name := range names {
			a, leaked := open(driver), rand.Text()
			conn := must(a.pools[name].Conn(ctx))
			must(conn.ExecContext(ctx, "BEGIN"))
			must(conn.ExecContext(ctx, insert(leaked)))
			conn.Close()
			// Some drivers replace such a connection, in which case the block succeeds.
			if id, err := a.run(nil); err != nil {
				fails(t, err, assent.ErrRefused, "BEGIN_FAILED")
				a.rolledBack(t, id)
			}
			equal(t, has(name, leaked), false)
			a.close()
		}
	}
}

func TestA_single_pgx_connection_works_unless_it_is_in_a_transaction(t *testing.T) {
	conn, id := connectPgx(t), rand.Text()
	run := func() error {
		_, err := client.Atomic(ctx, assent.Databases{"ledger": assentpgx.Conn(conn)},
			func(ctx context.Context, b *assent.Block) error {
				_, err := assentpgx.Tx(b, "ledger").CopyFrom(ctx, pgx.Identifier{"item"}, []string{"id"},
					pgx.CopyFromRows([][]any{{id}}))
				return err
			}, patient)
		return err
	}
	tx := must(conn.Begin(ctx))
	fails(t, run(), assent.ErrRefused, "BEGIN_FAILED")
	equal(t, tx.Commit(ctx), nil)
	equal(t, run(), nil)
	equal(t, has("ledger", id), true)
}

func TestMisuse_is_refused(t *testing.T) {
	a := open("stdlib")
	defer a.close()
	ledger, shop := a.databases["ledger"], a.databases["shop"]
	try := func(ctx context.Context, databases assent.Databases, options ...assent.AtomicOption) error {
		_, err := client.Atomic(ctx, databases, func(context.Context, *assent.Block) error { return errOwn }, options...)
		return err
	}
	for _, databases := range []assent.Databases{nil, {"ledger": assent.DB(nil)},
		{"ledger": ledger, "shop": assent.DB(a.pools["ledger"])}} {
		fails(t, try(ctx, databases), assent.ErrRefused, "INVALID")
	}
	for _, databases := range []assent.Databases{{"unknown": ledger}, {"ledger": shop}, {"shop": ledger},
		{"shop": assentpgx.Conn(connectPgx(t))}} {
		_, err := client.Atomic(ctx, databases, returning(nil), assent.WithID(rand.Text()))
		fails(t, err, assent.ErrRefused, "INVALID")
	}
	for _, option := range []assent.AtomicOption{assent.WithID(""), assent.WithID("a~attempt-2"), assent.Within(0),
		assent.WithIsolation(sql.LevelLinearizable)} {
		fails(t, try(ctx, a.databases, option), assent.ErrRefused, "INVALID")
	}
	id, err := a.run(func(ctx context.Context, _ *assent.Block) error {
		return try(ctx, a.databases, assent.WithID(rand.Text()))
	})
	fails(t, err, assent.ErrRefused, "INVALID")
	a.rolledBack(t, id)
}

func TestA_repeated_id_never_commits_new_work(t *testing.T) {
	a := open("stdlib")
	defer a.close()
	committed, cancelled, raced := rand.Text(), rand.Text(), rand.Text()
	must(a.run(nil, assent.WithID(committed)))
	id, err := a.run(nil, assent.WithID(committed))
	fails(t, err, assent.ErrRefused, "ID_REUSED")
	a.rolledBack(t, id)

	must(client.Cancel(ctx, cancelled))
	id, err = a.run(nil, assent.WithID(cancelled))
	fails(t, err, assent.ErrAborted, "ROLLED_BACK")
	a.rolledBack(t, id)

	id, err = a.run(func(ctx context.Context, _ *assent.Block) error {
		other := client.Txn()
		other.ID = raced
		other.Put("dc1/raced", nil)
		_, err := other.Commit(assent.Outside(ctx))
		return err
	}, assent.WithID(raced), assent.Within(time.Second))
	fails(t, err, assent.ErrRefused, "ID_REUSED")
	eventually(t, "nothing is prepared", nothingPrepared)
	a.rolledBack(t, id)
}

func TestThe_isolation_level_applies_in_every_database(t *testing.T) {
	withEachDriver(t, func(t *testing.T, a *app) {
		_, err := a.run(func(ctx context.Context, b *assent.Block) error {
			for _, name := range names[1:] {
				// Only a serializable transaction locks the rows that it reads.
				must(0, a.exec(ctx, b, name, "SELECT * FROM account"))
				_, err := observer.pools[name].Exec("SELECT * FROM account FOR UPDATE NOWAIT")
				equal(t, err == nil, false)
			}
			return a.exec(ctx, b, "ledger", "SELECT 1 / (current_setting('transaction_isolation') = 'serializable')::int")
		}, assent.WithIsolation(sql.LevelSerializable))
		equal(t, err, nil)
	})
}

func TestConcurrent_blocks_share_small_pools(t *testing.T) {
	a := open("pgxpool")
	defer a.close()
	var done sync.WaitGroup
	ids, errs := make([]string, 16), make([]error, 16)
	for i := range ids {
		done.Go(func() { ids[i], errs[i] = a.run(nil, assent.NoWait()) })
	}
	done.Wait()
	equal(t, errors.Join(errs...), nil)
	eventually(t, "nothing is prepared", nothingPrepared)
	for _, id := range ids {
		equal(t, a.state(id), "all")
	}
}

func TestA_MySQL_session_that_does_not_detach_its_branch_aborts(t *testing.T) {
	if !slices.Contains(names, "depot") {
		t.Skip("MySQL is not installed")
	}
	a := open("stdlib")
	defer a.close()
	must(a.pools["depot"].Exec("SET xa_detach_on_prepare = OFF"))
	id, err := a.run(nil)
	fails(t, err, assent.ErrAborted, "PREPARE_FAILED")
	equal(t, strings.Contains(err.Error(), "xa_detach_on_prepare"), true)
	must(a.pools["depot"].Exec("SET xa_detach_on_prepare = ON"))
	a.rolledBack(t, id)
}

func TestA_swallowed_statement_timeout_aborts_and_does_not_spoil_the_pool(t *testing.T) {
	withEachDriver(t, func(t *testing.T, a *app) {
		for _, name := range names {
			const lock = "SELECT 1 FROM account WHERE name = 'alice' FOR UPDATE"
			holder := must(observer.pools[name].Begin())
			must(holder.Exec(lock))
			id, err := a.run(func(ctx context.Context, b *assent.Block) error {
				ctx, cancel := context.WithCancel(ctx)
				defer cancel()
				// The time starts when the statement is sent.
				hook := func() error {
					time.AfterFunc(50*time.Millisecond, cancel)
					return nil
				}
				a.hook.Store(&hook)
				defer a.hook.Store(nil)
				_ = a.exec(ctx, b, name, lock)
				return nil
			})
			equal(t, holder.Rollback(), nil)
			fails(t, err, assent.ErrAborted, "PREPARE_FAILED")
			a.rolledBack(t, id)
		}
	})
}

func TestA_pooled_connection_that_the_server_has_closed_is_replaced(t *testing.T) {
	a := open("pq")
	defer a.close()
	for _, name := range names {
		own, kill := "SELECT connection_id()", "KILL %s"
		if name == "ledger" {
			own, kill = "SELECT pg_backend_pid()", "SELECT pg_terminate_backend(%s, 90000)"
		}
		var session string
		equal(t, a.pools[name].QueryRow(own).Scan(&session), nil)
		must(observer.pools[name].Exec(fmt.Sprintf(kill, session)))
	}
	a.works(t)
}

func TestThe_context_of_a_finished_block_can_begin_another(t *testing.T) {
	a := open("stdlib")
	defer a.close()
	var kept context.Context
	must(a.run(func(ctx context.Context, _ *assent.Block) error {
		kept = ctx
		return nil
	}))
	must(client.Atomic(kept, a.databases, a.work(rand.Text(), nil), patient))
}
