package assenttest

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"assent.example/assent"
	"assent.example/assent/assentpgx"
)

// withDistance returns a client whose gateway says that all databases are distant, or that none is.
func withDistance(isDistant bool, beforeCommit func()) *assent.Client {
	return intercepted(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		if r.Method == http.MethodPut {
			beforeCommit()
		}
		response, err := next.RoundTrip(r)
		if err == nil {
			body := string(must(io.ReadAll(response.Body)))
			response.Body.Close()
			body = regexp.MustCompile(`"distant": *\w+`).ReplaceAllString(body, fmt.Sprint(`"distant":`, isDistant))
			response.Body, response.ContentLength = io.NopCloser(strings.NewReader(body)), -1
		}
		return response, err
	})
}

func distant() *assent.Client { return withDistance(true, func() {}) }

func twoPhase(c *assent.Client) *assent.Client {
	c.OnePhase = false
	return c
}

// requests returns the fewest messages to the databases in several runs, so that pings and surveys do not count.
func (a *app) requests(run func()) int {
	var steps atomic.Int32
	count := func() error { steps.Add(1); return nil }
	a.hook.Store(&count)
	defer a.hook.Store(nil)
	fewest := 1000
	for range 6 {
		run()
		fewest = min(fewest, int(steps.Swap(0))/2)
	}
	return fewest
}

func TestA_failed_prepare_sends_no_request_with_a_chosen_id_or_a_nearby_database(t *testing.T) {
	withEachDriver(t, func(t *testing.T, a *app) {
		sends := func(isDistant bool, options ...assent.AtomicOption) bool {
			var sent atomic.Bool
			id := rand.Text()
			_, err := withDistance(isDistant, func() { sent.Store(true) }).Atomic(ctx, a.databases,
				a.work(id, func(ctx context.Context, b *assent.Block) error { return a.exec(ctx, b, "ledger", "NOTIFY x") }),
				append(options, patient)...)
			equal(t, fails(t, err, assent.ErrAborted, "PREPARE_FAILED").SQLState, "0A000")
			eventually(t, "nothing is prepared", nothingPrepared)
			a.rolledBack(t, id)
			return sent.Load()
		}
		equal(t, []bool{sends(true), sends(true, assent.WithID(rand.Text())), sends(false)},
			[]bool{true, false, false})
	})
}

func TestA_statement_that_was_prepared_on_the_pool_runs_in_the_block(t *testing.T) {
	for _, kind := range []string{"stdlib", "pq", "connector"} {
		a, id := open(kind), rand.Text()
		defer a.close()
		statements := map[string]*sql.Stmt{}
		for name, pool := range a.pools {
			statements[name] = must(pool.Prepare(insert(id)))
		}
		for _, result := range []error{errOwn, nil} {
			commit, err := onePhase(nil).Atomic(ctx, a.databases, func(_ context.Context, b *assent.Block) error {
				for name, statement := range statements {
					must(b.Tx(name).Stmt(statement).Exec())
				}
				return result
			}, patient)
			equal(t, err, result)
			equal(t, commit != nil && commit.TxID != "", result == nil)
			for _, name := range names {
				equal(t, has(name, id), result == nil)
			}
		}
	}
}

func TestAfter_a_block_the_connection_has_the_transactions_of_its_driver_again(t *testing.T) {
	withEachDriver(t, func(t *testing.T, a *app) {
		a.works(t)
		for name, pool := range a.pools {
			tx, id := must(pool.Begin()), rand.Text()
			must(tx.Exec(insert(id)))
			equal(t, []any{tx.Rollback(), has(name, id)}, []any{nil, false})
		}
	})
}

type driverConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.QueryerContext
}

// beginCounter wraps a driver, and is both the connector and the connection.
type beginCounter struct {
	driver.Connector
	driverConn
	begins *atomic.Int32
}

func (w beginCounter) Connect(ctx context.Context) (driver.Conn, error) {
	w.driverConn = must(w.Connector.Connect(ctx)).(driverConn)
	return &w, nil
}

func (w beginCounter) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	w.begins.Add(1)
	return w.driverConn.BeginTx(ctx, options)
}

func TestA_wrapper_of_a_driver_sees_the_begin_of_each_block(t *testing.T) {
	var begins atomic.Int32
	a := &app{databases: assent.Databases{}}
	for _, name := range names {
		pool := assent.OpenDB(struct{ driver.Connector }{beginCounter{Connector: sourceOf(name), begins: &begins}})
		defer pool.Close()
		a.databases[name] = assent.DB(pool)
	}
	for _, c := range []*assent.Client{client, distant()} {
		for result, state := range map[error]string{nil: "all", errOwn: "none"} {
			id := rand.Text()
			_, err := c.Atomic(ctx, a.databases, a.work(id, returning(result)), patient)
			equal(t, []any{err, a.state(id), int(begins.Swap(0))}, []any{result, state, len(names)})
		}
	}
	for _, name := range names {
		id := rand.Text()
		equal(t, []any{must(a.alone(client, name, insert(id))).TxID, has(name, id), int(begins.Swap(0))}, []any{"", true, 1})
	}
}

func TestA_closed_connection_is_replaced_while_other_databases_begin(t *testing.T) {
	a, id, session := open("pq"), rand.Text(), 0
	defer a.close()
	must(0, a.pools["ledger"].QueryRow("SELECT pg_backend_pid()").Scan(&session))
	must(observer.pools["ledger"].Exec(fmt.Sprintf("SELECT pg_terminate_backend(%d, 90000)", session)))
	limited, cancel := context.WithTimeout(ctx, deadline)
	defer cancel()
	must(distant().Atomic(limited, a.databases, a.work(id, nil), patient))
	equal(t, a.state(id), "all")
}

func TestThe_snapshot_is_left_to_the_block_after_the_default_level_has_changed(t *testing.T) {
	withEachDriver(t, func(t *testing.T, a *app) {
		must(a.alone(client, "ledger", "SET default_transaction_isolation = serializable"))
		for range 2 {
			must(client.Atomic(ctx, a.databases, func(ctx context.Context, b *assent.Block) error {
				id := rand.Text()
				must(observer.pools["ledger"].Exec(insert(id)))
				return a.exec(ctx, b, "ledger", "SELECT 1 / count(*) FROM item WHERE id = '"+id+"'")
			}, patient))
		}
	})
}

func TestThe_server_is_not_asked_about_a_write_that_returns_rows(t *testing.T) {
	const (
		insertion = "INSERT INTO item VALUES (gen_random_uuid()) RETURNING 1"
		update    = "UPDATE account SET balance = balance WHERE name = 'alice' RETURNING 1"
	)
	for kind, want := range map[string]int{"stdlib": 3, "pq": 3, "connector": 3, "pgxpool": 3} {
		a, c, one := open(kind, "ledger"), onePhase(nil), 0
		defer a.close()
		got := a.requests(func() {
			must(c.Atomic(ctx, a.databases, func(ctx context.Context, b *assent.Block) error {
				switch b.Put("dc1/returning", nil); kind {
				case "pgxpool":
					return assentpgx.Tx(b, "ledger").QueryRow(ctx, update).Scan(&one)
				case "connector":
					return a.pools["ledger"].QueryRowContext(ctx, update).Scan(&one)
				}
				return b.Tx("ledger").QueryRowContext(ctx, insertion).Scan(&one)
			}, patient))
		})
		equal(t, []any{kind, got}, []any{kind, want})
	}
}

func TestA_reader_in_MariaDB_takes_four_requests(t *testing.T) {
	a, other, c := open("pq", "shop"), open("pq", "ledger"), onePhase(nil)
	defer a.close()
	defer other.close()
	a.databases["ledger"] = other.databases["ledger"]
	equal(t, a.requests(func() {
		commit := must(c.Atomic(ctx, a.databases, func(ctx context.Context, b *assent.Block) error {
			must(0, a.exec(ctx, b, "ledger", insert(rand.Text())))
			return a.exec(ctx, b, "shop", "SELECT * FROM account")
		}, patient))
		equal(t, commit.TxID, "")
	}), 4)
}

func TestAn_XA_branch_leaves_no_state_to_the_next_transaction(t *testing.T) {
	for _, c := range []*assent.Client{client, twoPhase(onePhase(nil)), twoPhase(distant())} {
		for _, name := range names[1:] {
			a := open("pq", name)
			defer a.close()
			must(c.Atomic(ctx, a.databases, func(ctx context.Context, b *assent.Block) error {
				must(0, a.exec(ctx, b, name, "INSERT INTO trial_myisam VALUES (1)"))
				return a.exec(ctx, b, name, insert(rand.Text()))
			}, patient, assent.WithIsolation(sql.LevelSerializable)))
			if name == "shop" {
				must(observer.pools[name].Exec("ALTER TABLE trial_myisam WAIT 60 COMMENT ''"))
			}
			_, err := c.Atomic(ctx, a.databases, func(ctx context.Context, b *assent.Block) error {
				// Only a serializable transaction locks the rows that it reads.
				must(0, a.exec(ctx, b, name, "SELECT * FROM account"))
				return cmp.Or(errorOf(observer.pools[name].Exec("SELECT * FROM account FOR UPDATE NOWAIT")), errOwn)
			}, patient)
			equal(t, []any{name, c.OnePhase, err}, []any{name, c.OnePhase, errOwn})
		}
	}
}
