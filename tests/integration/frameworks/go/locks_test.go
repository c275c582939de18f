package assenttest

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/lib/pq"

	"assent.example/assent"
)

// atOnce runs a test for each driver and each MariaDB or MySQL server. Unlike t.Parallel, it lets all of them wait.
func atOnce(t *testing.T, test func(t *testing.T, driver, other string)) {
	var all sync.WaitGroup
	for _, driver := range []string{"stdlib", "pq", "pgxpool", "connector"} {
		for _, other := range names[1:] {
			all.Go(func() { t.Run(driver+"_"+other, func(t *testing.T) { test(t, driver, other) }) })
		}
	}
	all.Wait()
}

func openFor(t *testing.T, driver string, only ...string) *app {
	a := open(driver, only...)
	t.Cleanup(a.close)
	return a
}

// newAccount returns the name of an empty account in both databases.
func newAccount(t *testing.T, other string) string {
	account := rand.Text()
	for _, name := range []string{"ledger", other} {
		must(observer.pools[name].Exec("INSERT INTO account VALUES ('" + account + "', 0)"))
		t.Cleanup(func() { must(observer.pools[name].Exec("DELETE FROM account WHERE name = '" + account + "'")) })
	}
	return account
}

func credit(account string, amount int) string {
	return fmt.Sprintf("UPDATE account SET balance = balance + %d WHERE name = '%s'", amount, account)
}

// lockedBalances waits for the locks on the account.
func lockedBalances(other, account string) (balances [2]int) {
	for i, name := range []string{"ledger", other} {
		a := openPlain()
		must(0, a.pools[name].QueryRow("SELECT balance FROM account WHERE name = '"+account+"' FOR UPDATE").Scan(&balances[i]))
		a.close()
	}
	return balances
}

// senior returns a client whose blocks are an hour older in their reports. Otherwise the delay of a report could make
// the first of two blocks seem younger.
func senior() *assent.Client {
	return intercepted(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		if r.URL.Path != "/v1/blocks" {
			return next.RoundTrip(r)
		}
		var report map[string]json.RawMessage
		must(0, json.NewDecoder(must(r.GetBody())).Decode(&report))
		report["age_ms"] = []byte("3600000")
		aged := must(http.NewRequestWithContext(r.Context(), r.Method, r.URL.String(), bytes.NewReader(must(json.Marshal(report)))))
		aged.Header = r.Header
		return next.RoundTrip(aged)
	})
}

// collide runs two blocks that lock in opposite orders. The second one is younger, and adds 10 instead of 1.
func collide(t *testing.T, driver, account string, order [2]string, swallows bool,
	run func(*assent.Client, context.Context, assent.Databases, blockFunc, ...assent.AtomicOption) (*assent.Commit, error)) (errs [2]error) {
	var both sync.WaitGroup
	clients := [2]*assent.Client{senior(), client}
	hasLocked := [2]chan struct{}{make(chan struct{}), make(chan struct{})}
	for i, amount := range []int{1, 10} {
		a, signal := openFor(t, driver, order[:]...), sync.OnceFunc(func() { close(hasLocked[i]) })
		both.Go(func() {
			defer signal()
			_, errs[i] = run(clients[i], ctx, a.databases, func(ctx context.Context, b *assent.Block) error {
				must(0, a.exec(ctx, b, order[i], credit(account, amount)))
				signal()
				<-hasLocked[1-i]
				if err := a.exec(ctx, b, order[1-i], credit(account, amount)); !swallows {
					return err
				}
				return nil
			}, patient)
		})
		<-hasLocked[i]
	}
	both.Wait()
	return errs
}

func TestA_deadlock_has_one_victim_with_the_usual_error_even_if_it_swallows_the_interrupt(t *testing.T) {
	atOnce(t, func(t *testing.T, driver, other string) {
		for swallows, order := range map[bool][2]string{false: {"ledger", other}, true: {other, "ledger"}} {
			account := newAccount(t, other)
			errs := collide(t, driver, account, order, swallows, (*assent.Client).Atomic)
			equal(t, errs[0], nil)
			equal(t, fails(t, errs[1], assent.ErrAborted, "DEADLOCK").SQLState, "40P01")
			var ofPgx *pgconn.PgError
			var ofPq *pq.Error
			var ofMySQL *mysql.MySQLError
			equal(t, errors.As(errs[1], &ofPgx) && errors.As(errs[1], &ofPq) && errors.As(errs[1], &ofMySQL), true)
			equal(t, fmt.Sprintf("%s %s %d %s", ofPgx.Code, ofPq.Code, ofMySQL.Number, ofMySQL.SQLState), "40P01 40P01 1213 40001")
			equal(t, lockedBalances(other, account), [2]int{1, 1})
		}
	})
}

func TestRetry_commits_both_blocks_of_a_deadlock(t *testing.T) {
	account := newAccount(t, "shop")
	equal(t, collide(t, "stdlib", account, [2]string{"ledger", "shop"}, false, (*assent.Client).Retry), [2]error{})
	equal(t, lockedBalances("shop", account), [2]int{11, 11})
}

func TestThe_rows_are_freed_after_the_read_timeout_of_the_driver(t *testing.T) {
	a, account, held := openFor(t, "stdlib", "shop"), newAccount(t, "shop"), newAccount(t, "shop")
	holder, hasty := must(a.pools["shop"].Begin()), a.openMySQL("shop", "readTimeout=1s")
	defer hasty.Close()
	defer holder.Rollback()
	must(holder.Exec(credit(held, 1)))
	began := time.Now()
	_, err := client.Atomic(ctx, assent.Databases{"shop": assent.DB(hasty)}, func(ctx context.Context, b *assent.Block) error {
		return errors.Join(a.exec(ctx, b, "shop", credit(account, 1)), a.exec(ctx, b, "shop", credit(held, 1)))
	}, patient)
	equal(t, []any{err != nil, lockedBalances("shop", account)}, []any{true, [2]int{}})
	equal(t, time.Since(began) < 50*time.Second, true) // By then, InnoDB would have ended the wait itself.
}

// expiring is a context whose deadline passes when the test says so.
type expiring struct{ context.Context }

func (expiring) Deadline() (time.Time, bool) { return time.Now().Add(deadline), true }
func (expiring) Value(any) any               { return nil }

func (e expiring) Err() error {
	if e.Context.Err() != nil {
		return context.DeadlineExceeded
	}
	return nil
}

func TestA_deadline_interrupts_a_waiting_statement_and_frees_the_rows_of_a_sleeping_block(t *testing.T) {
	atOnce(t, func(t *testing.T, driver, other string) {
		a, account, held := openFor(t, driver, "ledger", other), newAccount(t, other), newAccount(t, other)
		overdue := func(then blockFunc) {
			limited, expire := context.WithCancel(ctx)
			defer expire()
			_, err := client.Atomic(expiring{limited}, a.databases, func(ctx context.Context, b *assent.Block) error {
				must(0, errors.Join(a.exec(ctx, b, "ledger", credit(account, 1)), a.exec(ctx, b, other, credit(account, 1))))
				time.AfterFunc(100*time.Millisecond, expire)
				return then(ctx, b)
			}, patient)
			equal(t, errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, assent.ErrUnknown), true)
			equal(t, lockedBalances(other, account), [2]int{})
		}
		for name, pool := range openFor(t, "stdlib", "ledger", other).pools {
			holder := must(pool.Begin())
			defer holder.Rollback()
			must(holder.Exec(credit(held, 1)))
			began := time.Now()
			overdue(func(ctx context.Context, b *assent.Block) error { return a.exec(ctx, b, name, credit(held, 1)) })
			overdue(func(ctx context.Context, b *assent.Block) error {
				return a.exec(context.WithoutCancel(ctx), b, name, credit(held, 1))
			})
			equal(t, time.Since(began) < 50*time.Second, true) // By then, InnoDB would have ended the wait itself.
		}
		overdue(func(context.Context, *assent.Block) error {
			equal(t, lockedBalances(other, account), [2]int{})
			return nil
		})
		a.works(t)
	})
}
