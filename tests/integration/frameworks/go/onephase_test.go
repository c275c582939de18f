package assenttest

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"net/http"
	"strings"
	"testing"

	"assent.example/assent"
	"assent.example/assent/assentpgx"
)

// onePhase returns a client that reaches no gateway while *down is true.
func onePhase(down *bool) *assent.Client {
	return intercepted(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		if down != nil && *down {
			return nil, errOwn
		}
		return next.RoundTrip(r)
	})
}

// alone runs statements in a block that has one database, and swallows their errors.
func (a *app) alone(c *assent.Client, name string, statements ...string) (*assent.Commit, error) {
	return c.Atomic(ctx, assent.Databases{name: a.databases[name]}, func(ctx context.Context, b *assent.Block) error {
		for _, statement := range statements {
			_ = a.exec(ctx, b, name, statement)
		}
		return nil
	}, patient)
}

func TestA_single_database_commits_without_a_gateway_and_keeps_its_connection(t *testing.T) {
	withEachDriver(t, func(t *testing.T, a *app) {
		down := true
		for _, name := range names {
			id, undone := rand.Text(), rand.Text()
			commit := must(a.alone(onePhase(&down), name, insert(id), "SAVEPOINT s", insert(undone), "ROLLBACK TO s"))
			equal(t, []any{commit.ID, has(name, id), has(name, undone)}, []any{"", true, false})
		}
		for _, pool := range a.pools {
			equal(t, pool.Stats().Idle, 1)
		}
	})
}

func TestA_single_database_never_reports_a_false_commit(t *testing.T) {
	withEachDriver(t, func(t *testing.T, a *app) {
		for statement, kind := range map[string]error{
			"SELECT 1/0": assent.ErrAborted, "INSERT INTO trial_deferred VALUES (1), (1)": assent.ErrAborted,
			"ROLLBACK": assent.ErrAborted, "ROLLBACK; BEGIN": assent.ErrAborted, "COMMIT": assent.ErrAborted,
			"INSERT INTO trial_fatal VALUES (1)": assent.ErrUnknown,
		} {
			id := rand.Text()
			_, err := a.alone(onePhase(nil), "ledger", insert(id), statement)
			var failure *assent.Error
			equal(t, errors.As(err, &failure), true)
			equal(t, []any{statement, failure.Kind, failure.ID, has("ledger", id)}, []any{statement, kind, "", false})
		}
	})
}

func TestA_direct_commit_adds_no_request(t *testing.T) {
	a, b, c, steps := open("pgxpool"), open("pq"), onePhase(nil), 0
	defer a.close()
	defer b.close()
	conn := must(a.native.Acquire(ctx)) // The pool may send a ping.
	defer conn.Release()
	a.databases["ledger"] = assentpgx.Conn(conn.Conn())
	count := func() error { steps++; return nil }
	added := func(a *app, name string) int {
		a.hook.Store(&count)
		for range 2 {
			steps = 0
			must(a.alone(c, name, insert(rand.Text())))
		}
		return steps/2 - 3
	}
	equal(t, []int{added(a, "ledger"), added(b, "ledger"), added(b, "shop")}, []int{0, 0, 0})
}

func TestThe_journal_in_another_default_schema_is_not_used(t *testing.T) {
	for _, name := range names[1:] {
		a, id, pool := open("stdlib"), rand.Text(), observer.pools[name]
		defer a.close()
		must(pool.Exec("CREATE TABLE trial_schema.assent_journal (other int)"))
		defer pool.Exec("DROP TABLE trial_schema.assent_journal")
		must(onePhase(nil).Atomic(ctx, a.databases, a.work(id, func(ctx context.Context, b *assent.Block) error {
			return a.exec(ctx, b, name, "USE trial_schema")
		}), patient))
		equal(t, a.state(id), "all")
	}
}

func TestAn_id_that_is_read_or_chosen_gets_an_outcome(t *testing.T) {
	withEachDriver(t, func(t *testing.T, a *app) {
		for name, database := range a.databases {
			c, one, read, chosen := onePhase(nil), assent.Databases{name: database}, "", rand.Text()
			must(c.Atomic(ctx, one, func(_ context.Context, b *assent.Block) error { read = b.ID(); return nil }, patient))
			must(c.Atomic(ctx, one, func(context.Context, *assent.Block) error { return nil }, patient, assent.WithID(chosen)))
			equal(t, must(c.Cancel(ctx, read)) != nil && must(c.Cancel(ctx, chosen)) != nil, true)
		}
	})
}

func TestA_block_that_began_before_any_gateway_answered_cannot_use_two_phases(t *testing.T) {
	a, down, id := open("stdlib"), true, rand.Text()
	defer a.close()
	c, block := onePhase(&down), a.work(id, func(context.Context, *assent.Block) error { down = false; return nil })
	_, err := c.Atomic(ctx, a.databases, block, patient)
	fails(t, err, assent.ErrAborted, "PREPARE_FAILED")
	a.rolledBack(t, id)
	must(c.Atomic(ctx, a.databases, block, patient))
	equal(t, a.state(id), "all")
}

func TestA_reader_commits_after_the_keys_and_a_late_operation_panics(t *testing.T) {
	conn := connectPgx(t)
	var kept *assent.Block
	must(onePhase(nil).Atomic(ctx, assent.Databases{"ledger": assentpgx.Conn(conn)},
		func(ctx context.Context, b *assent.Block) error {
			kept = b
			b.Put("dc1/reader", nil)
			_, err := assentpgx.Tx(b, "ledger").Exec(ctx, "LISTEN reader")
			return err
		}))
	equal(t, must(conn.Exec(ctx, "SELECT pg_listening_channels()")).RowsAffected(), int64(1))
	defer func() { equal(t, recover() != nil, true) }()
	kept.Put("dc1/late", nil)
}

func TestA_read_only_block_cannot_write_and_prepares_nothing(t *testing.T) {
	withEachDriver(t, func(t *testing.T, a *app) {
		for _, level := range []sql.IsolationLevel{sql.LevelDefault, sql.LevelSerializable} {
			commit := must(client.Atomic(ctx, a.databases, func(ctx context.Context, b *assent.Block) error {
				for _, name := range names {
					must(0, a.exec(ctx, b, name, "SAVEPOINT s"))
					err := a.exec(ctx, b, name, insert(rand.Text()))
					equal(t, err != nil && strings.Contains(err.Error(), "25006"), true)
					must(0, a.exec(ctx, b, name, "ROLLBACK TO s"))
				}
				return nil
			}, assent.ReadOnly(), assent.WithIsolation(level)))
			equal(t, commit.TxID, "")
			a.works(t)
		}
	})
}

func TestThe_options_of_a_one_phase_block_end_with_it(t *testing.T) {
	a := open("stdlib")
	defer a.close()
	must(client.Atomic(ctx, a.databases, func(context.Context, *assent.Block) error { return nil }, assent.ReadOnly()))
	for _, pool := range a.pools {
		_, err := pool.Exec(insert(rand.Text()))
		equal(t, err, nil)
	}
}
