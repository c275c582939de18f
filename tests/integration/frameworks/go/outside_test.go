package assenttest

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"assent.example/assent"
	"assent.example/assent/assentpgx"
)

func refusedWith(t *testing.T, err error, words string) {
	t.Helper()
	usage{T: t}.refused(err, words)
}

func TestPgx_without_the_guard_is_refused(t *testing.T) {
	pool, conn := must(pgxpool.New(ctx, os.Getenv("LEDGER"))), must(pgx.Connect(ctx, os.Getenv("LEDGER")))
	defer pool.Close()
	defer conn.Close(ctx)
	for _, database := range []assent.Database{assentpgx.Pool(pool), assentpgx.Conn(conn)} {
		refusedWith(t, errorOf(client.Atomic(ctx, assent.Databases{"ledger": database}, returning(errOwn))), "assentpgx.Guard")
	}
}

func batchOf(statements ...string) *pgx.Batch {
	batch := &pgx.Batch{}
	for _, statement := range statements {
		batch.Queue(statement)
	}
	return batch
}

func TestA_write_past_the_block_on_pgx_is_refused_unless_it_asks_to_be_outside(t *testing.T) {
	a, conn, id := openFor(t, "pgxpool"), connectPgx(t), newID()
	for _, write := range []func(context.Context) error{
		func(ctx context.Context) error { return errorOf(a.native.Exec(ctx, insert(id))) },
		func(ctx context.Context) error { return errorOf(a.native.Begin(ctx)) },
		func(ctx context.Context) error { return errorOf(conn.Exec(ctx, insert(id))) },
		func(ctx context.Context) error { return conn.QueryRow(ctx, insert(id)+" RETURNING 1").Scan(new(int)) },
		func(ctx context.Context) error { return conn.SendBatch(ctx, batchOf(insert(id))).Close() },
		func(ctx context.Context) error {
			return errorOf(conn.CopyFrom(ctx, pgx.Identifier{"item"}, []string{"id"}, pgx.CopyFromRows([][]any{{id}})))
		},
	} {
		for _, hasContext := range []bool{true, false} {
			_, err := a.run(func(inside context.Context, _ *assent.Block) error {
				if hasContext {
					refusedWith(t, <-inGoroutine(func() error { return write(inside) }), "assent.Outside")
				} else {
					refusedWith(t, write(ctx), "assent.Outside")
				}
				return nil
			})
			refusedWith(t, err, "assent.Outside")
			equal(t, has("ledger", id), false)
		}
	}
	_, err := a.run(func(ctx context.Context, _ *assent.Block) error {
		return cmp.Or(errorOf(conn.Exec(assent.Outside(ctx), insert(id))), errOwn)
	})
	equal(t, []any{err, has("ledger", id)}, []any{errOwn, true})
}

func TestNo_object_of_pgx_commits_early(t *testing.T) {
	for _, commit := range []func(pgx.Tx) error{
		func(tx pgx.Tx) error { return errorOf(tx.Conn().Exec(ctx, "COMMIT")) },
		func(tx pgx.Tx) error { return errorOf(must(tx.Begin(ctx)).Exec(ctx, "COMMIT")) },
		func(tx pgx.Tx) error { return tx.SendBatch(ctx, batchOf("SELECT 1", "COMMIT")).Close() },
		func(tx pgx.Tx) error { must(tx.Prepare(ctx, "last", "COMMIT")); return errorOf(tx.Exec(ctx, "last")) },
		func(tx pgx.Tx) error { return must(tx.Conn().Begin(ctx)).Commit(ctx) },
	} {
		var kept pgx.Tx
		id := newID()
		_, err := client.Atomic(ctx, assent.Databases{"ledger": assentpgx.Conn(connectPgx(t))},
			func(ctx context.Context, b *assent.Block) error {
				kept = assentpgx.Tx(b, "ledger")
				must(kept.Exec(ctx, insert(id)))
				equal(t, errors.Is(commit(kept), assent.ErrAborted), true)
				return nil
			})
		fails(t, err, assent.ErrAborted, "PREPARE_FAILED")
		equal(t, []any{errorOf(kept.Exec(ctx, insert(id))), has("ledger", id)}, []any{pgx.ErrTxClosed, false})
	}
}

func TestA_statement_that_was_prepared_on_the_pool_cannot_commit_early(t *testing.T) {
	a := openFor(t, "pq")
	commit := must(a.pools["ledger"].Prepare("COMMIT"))
	id, err := a.run(func(_ context.Context, b *assent.Block) error { return errorOf(b.Tx("ledger").Stmt(commit).Exec()) })
	fails(t, err, assent.ErrAborted, "PREPARE_FAILED")
	a.rolledBack(t, id)
}

func TestThe_connection_of_the_driver_cannot_commit_early(t *testing.T) {
	a, id := openFor(t, "stdlib", "ledger"), newID()
	_, err := client.Atomic(ctx, a.databases, func(ctx context.Context, _ *assent.Block) error {
		return reserve(ctx, a.pools["ledger"], func(conn *sql.Conn) error {
			return conn.Raw(func(raw any) error {
				own := raw.(interface{ Unwrap() driver.Conn }).Unwrap().(*stdlib.Conn).Conn()
				return pgx.BeginFunc(ctx, own, func(tx pgx.Tx) error { return errorOf(tx.Exec(ctx, insert(id))) })
			})
		})
	})
	fails(t, err, assent.ErrMixed, "TRANSACTION_ENDED")
	a.rolledBack(t, id)
}

func TestA_write_without_the_context_is_refused_on_another_pool_and_in_an_older_transaction(t *testing.T) {
	a, other, id := openFor(t, "stdlib", "ledger"), openFor(t, "stdlib"), newID()
	older := must(other.pools["ledger"].Begin())
	for _, write := range []func(context.Context, string) error{plainLibrary(other.pools["shop"]).exec, plainLibrary(older).exec} {
		_, err := a.run(func(context.Context, *assent.Block) error { _ = write(ctx, insert(id)); return nil })
		refusedWith(t, err, "assent.Outside")
	}
	equal(t, []any{older.Commit(), has("ledger", id), has("shop", id)}, []any{nil, false, false})
	must(a.run(func(ctx context.Context, _ *assent.Block) error {
		separate := must(other.pools["shop"].BeginTx(assent.Outside(ctx), nil))
		return cmp.Or(errorOf(separate.Exec(insert(id))), separate.Commit())
	}))
	equal(t, has("shop", id), true)
}

func TestA_block_that_would_commit_is_refused_while_a_test_rolls_back(t *testing.T) {
	a, other := openFor(t, "stdlib"), openFor(t, "stdlib")
	equal(t, nil, client.RolledBack(ctx, a.databases, func(ctx context.Context, _ *assent.Block) {
		refusedWith(t, <-inGoroutine(func() error { return errorOf(other.run(nil)) }), "RolledBack")
		refusedWith(t, errorOf(client.Retry(assent.Outside(ctx), other.databases, other.work(newID(), nil))), "RolledBack")
	}))
	other.works(t)
}

func TestSavepoints_undo_an_operation_only_if_it_belongs_to_them(t *testing.T) {
	a := openFor(t, "pgxpool")
	run := func(step func(context.Context, *assent.Block, string)) (bool, error) {
		id := newID()
		_, err := client.Atomic(ctx, a.databases, func(ctx context.Context, b *assent.Block) error {
			must(0, a.exec(ctx, b, "ledger", insert(id)))
			inner := must(assentpgx.Tx(b, "ledger").Begin(ctx))
			step(ctx, b, id)
			return inner.Rollback(ctx)
		})
		equal(t, []bool{has("ledger", id), has("shop", id)}, []bool{err == nil, false})
		return hasKey(id), err
	}
	found, err := run(func(ctx context.Context, b *assent.Block, id string) {
		must(0, cmp.Or(a.exec(ctx, b, "shop", "SAVEPOINT s"), a.exec(ctx, b, "shop", insert(id)),
			a.exec(ctx, b, "ledger", insert(newID())), a.exec(ctx, b, "ledger", "SELECT '; SAVEPOINT sp_1'")))
		b.Put("dc1/"+id, nil)
		must(0, a.exec(ctx, b, "shop", "ROLLBACK TO\nSAVEPOINT s"))
	})
	equal(t, []any{found, err}, []any{false, nil})
	_, err = run(func(_ context.Context, b *assent.Block, id string) {
		<-inGoroutine(func() error { b.Put("dc1/"+id, nil); return nil })
	})
	refusedWith(t, err, "another goroutine")
}

func TestA_block_sees_its_own_id_in_every_attempt_and_after_a_commit_in_other_databases(t *testing.T) {
	a, id, row := openFor(t, "stdlib", "ledger"), newID(), newID()
	_, err := a.run(func(_ context.Context, b *assent.Block) error { b.Check("dc1/missing", assent.Exists()); return nil },
		assent.WithID(id))
	equal(t, fails(t, err, assent.ErrAborted, "CHECK_FAILED").ID, id)
	block := func(_ context.Context, b *assent.Block) error {
		equal(t, b.ID(), id)
		b.SQL("shop", insert(row))
		return nil
	}
	equal(t, must(client.Atomic(ctx, a.databases, block, assent.WithID(id))).ID, id)
	equal(t, fails(t, errorOf(client.Atomic(ctx, a.databases, block, assent.WithID(id))), assent.ErrRefused, "ID_REUSED").ID, id)
	id = newID()
	must(a.run(nil, assent.WithID(id)))
	_, err = openFor(t, "stdlib", "shop").run(nil, assent.WithID(id))
	fails(t, err, assent.ErrRefused, "ID_TAKEN")
}

func TestThe_rows_of_a_query_decide_whether_it_has_locked_a_gap(t *testing.T) {
	a := openFor(t, "stdlib")
	for column, isKept := range map[string]bool{"n": true, "kind + 1": false, "-n": false} {
		id, err := a.run(func(ctx context.Context, b *assent.Block) error {
			_ = b.Tx("shop").QueryRowContext(ctx, "SELECT n FROM trial_pair WHERE "+column+" = ? FOR UPDATE", 1).Scan(new(int))
			return nil
		})
		if equal(t, has("shop", id), isKept); !isKept {
			fails(t, err, assent.ErrAborted, "LOCK_NOT_KEPT")
		}
	}
}

func TestOpen_leaves_several_statements_in_one_request_to_Assent(t *testing.T) {
	for _, name := range names[1:] {
		source := fmt.Sprintf("app:sesame@unix(%s/%s/socket)/bank?interpolateParams=true", os.Getenv("WORK"), name)
		db, id := must(assent.Open("mysql", source)), newID()
		defer db.Close()
		for _, err := range []error{errorOf(db.Exec("DO 1; " + insert(id))), errorOf(db.Query("SELECT 1; " + insert(id))),
			errorOf(db.Exec("DO ?; "+insert(id), 1))} {
			equal(t, errors.Is(err, &mysql.MySQLError{Number: 1064}), true)
		}
		equal(t, errorOf(db.Exec("DO '?'", "; "+strings.ReplaceAll(insert(id), "'"+id+"'", "1")+"; DO ")) != nil, true)
		equal(t, []bool{has(name, id), has(name, "1")}, []bool{false, false})
		must(db.Exec("DO ';';"))
		must(db.Exec("DO ?", ";"))
		must(db.Exec("CREATE PROCEDURE trial_two() BEGIN DO 1; DO 2; END"))
		must(db.Exec("DROP PROCEDURE trial_two"))
		allowed := must(assent.Open("mysql", source+"&multiStatements=true"))
		defer allowed.Close()
		must(allowed.Exec("DO 1; DO 2"))
	}
}

func TestA_connection_to_MySQL_without_several_statements_commits_and_releases_its_mark(t *testing.T) {
	for _, name := range names[1:] {
		db := assent.OpenDB(sourceOf(name))
		defer db.Close()
		a := &app{databases: assent.Databases{name: assent.DB(db)}}
		a.works(t)
		id, held := newID(), 0
		must(a.alone(client, name, insert(id)))
		equal(t, errorOf(a.run(returning(errOwn))), errOwn)
		if name == "depot" {
			must(0, db.QueryRow("SELECT RELEASE_ALL_LOCKS()").Scan(&held))
		}
		equal(t, []any{has(name, id), held, db.Stats().Idle}, []any{true, 0, 1})
	}
}
