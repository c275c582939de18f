package assenttest

// Generated programs run twice: in the library's own transactions on plain pools, and in a block. SAMPLE chooses the
// seeds, PROGRAMS sets their number, and SEED runs one.

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"assent.example/assent"
)

type action struct {
	Kind, Database, Row string
	Amount              int
	Body                []action
	End                 string // how a transaction ends: commit, fail or cancel
}

// place says what the actions in a body may do.
type place struct {
	database, rows              string // Concurrent goroutines have different rows.
	inTransaction, inConnection bool
	depth                       int
}

type generator struct {
	*rand.Rand
	databases []string
	// The program also does what a block must refuse: it uses a replica, an unnamed database or a commit hook.
	strays bool
}

func pick[T any](g generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g generator) body(at place, size int) (body []action) {
	for range 1 + g.IntN(size) {
		body = append(body, g.action(at))
	}
	return body
}

func (g generator) action(at place) action {
	a := action{Database: cmp.Or(at.database, pick(g, g.databases...)), Row: at.rows + pick(g, "a", "b", "c")}
	kinds := []string{"add", "add", "read", "create"}
	if at.depth > 0 && !at.inTransaction { // An error would end the whole program, at a moment that the scheduler chooses.
		kinds = kinds[:3]
	} else {
		a.Amount = pick(g, 0, 0, 0, 0, 0, -1000)
	}
	if a.Amount += 1 + g.IntN(9); !at.inConnection {
		kinds = append(kinds, "hook", "setting")
	}
	if at.depth < 3 && !at.inConnection {
		kinds = append(kinds, "transaction")
	}
	if at.depth < 2 && !at.inTransaction && !at.inConnection {
		kinds = append(kinds, "connection", "connection", "transaction")
	}
	if at.depth == 0 {
		kinds = append(kinds, "goroutines", "goroutines", "goroutines")
	}
	if at.depth == 0 && g.strays {
		kinds = append(kinds, "replica", "unnamed", "receipt")
	}
	inner := place{a.Database, at.rows, at.inTransaction, false, at.depth + 1}
	switch a.Kind = pick(g, kinds...); a.Kind {
	case "transaction":
		inner.inTransaction = true
		a.Body, a.End = g.body(inner, 4), pick(g, "commit", "commit", "fail", "cancel")
		if at.inTransaction && a.End == "cancel" {
			a.End = "fail"
		}
	case "connection":
		inner.inConnection = true
		a.Body = g.body(inner, 2)
	case "goroutines":
		for _, rows := range []string{"x", "y", "z"} {
			a.Body = append(a.Body, action{Body: g.body(place{a.Database, rows, false, false, 1}, 4), Row: rows})
		}
	}
	return a
}

// run is one execution of a program.
type run struct {
	id      string
	block   *assent.Block // nil in the library's own transactions
	others  map[string]library
	mutex   sync.Mutex
	traces  map[string][]string // what each goroutine has seen
	pending []string            // the hooks that should run after the library's own transactions
	hooks   []string
}

// describe returns the types of an error and of the driver's error in it.
func describe(err error) string {
	var postgres *pgconn.PgError
	var maria *mysql.MySQLError
	switch {
	case errors.Is(err, context.Canceled) || errors.Is(err, sql.ErrTxDone): // database/sql returns either.
		return "cancelled"
	case errors.As(err, &postgres):
		return fmt.Sprintf("%T %s", err, postgres.Code)
	case errors.As(err, &maria):
		return fmt.Sprintf("%T %d", err, maria.Number)
	case err == nil || err == errOwn:
		return fmt.Sprint(err)
	}
	return fmt.Sprintf("%T %v", err, err)
}

func (r *run) see(goroutine string, values ...any) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.traces[goroutine] = append(r.traces[goroutine], fmt.Sprintf("%v", values))
}

func (r *run) body(ctx context.Context, all map[string]library, goroutine string, body []action) error {
	for _, a := range body {
		if err := r.action(ctx, all, goroutine, a); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) action(ctx context.Context, all map[string]library, goroutine string, a action) error {
	l, row := all[a.Database], r.id+a.Row
	add := fmt.Sprintf("UPDATE account SET balance = balance + %d WHERE name = '%s'", a.Amount, row)
	set, get, reset := tenantSQL(a.Database, goroutine+a.Row)
	inside := func(l library) map[string]library { return map[string]library{a.Database: l} }
	if r.block != nil && (a.Kind == "replica" || a.Kind == "unnamed") {
		l = r.others[a.Database]
	}
	switch a.Kind {
	case "add", "unnamed":
		return l.exec(ctx, add)
	case "create":
		return l.create(ctx, row+strconv.Itoa(a.Amount&1))
	case "read", "replica":
		balance, err := l.balance(ctx, row)
		r.see(goroutine, a.Row, balance)
		return err
	case "setting":
		tenant, err := l.text(ctx, get)
		r.see(goroutine, "tenant", tenant)
		return err
	case "hook":
		if name := fmt.Sprint(a.Row, a.Amount); r.block == nil {
			r.pending = append(r.pending, name)
		} else {
			r.block.AfterCommit(func(context.Context) { r.hooks = append(r.hooks, name) })
		}
	case "receipt":
		if r.block == nil && l.onCommit != nil {
			r.pending = append(r.pending, "receipt")
		} else if r.block != nil {
			return l.transaction(ctx, func(tx library) error {
				if tx.onCommit != nil {
					tx.onCommit(func() { r.hooks = append(r.hooks, "receipt") })
				}
				return nil
			})
		}
	case "connection":
		work := func(conn library) error {
			err := cmp.Or(conn.exec(ctx, set), r.body(ctx, inside(conn), goroutine, a.Body))
			return cmp.Or(err, r.action(ctx, inside(conn), goroutine, action{Kind: "setting", Database: a.Database}), conn.exec(ctx, reset))
		}
		if r.block == nil {
			return work(l)
		}
		return l.reserve(ctx, work)
	case "transaction":
		r.see(goroutine, describe(r.transaction(ctx, l, a, func(ctx context.Context, tx library) error {
			return r.body(ctx, inside(tx), goroutine, a.Body)
		})))
	case "goroutines":
		each := func(i int) error { return r.body(ctx, all, a.Body[i].Row, a.Body[i].Body) }
		if r.block == nil {
			return cmp.Or(each(0), each(1), each(2))
		}
		return concurrently(len(a.Body), each)
	}
	return nil
}

type inTransaction struct{}

func (r *run) transaction(ctx context.Context, l library, a action, work func(context.Context, library) error) error {
	isOutermost := r.block != nil && ctx.Value(inTransaction{}) == nil
	short, cancel := context.WithCancel(context.WithValue(ctx, inTransaction{}, true))
	defer cancel()
	function := func(tx library) error {
		if err := work(short, tx); err != nil || a.End == "commit" {
			return err
		} else if a.End == "fail" {
			return errOwn
		} else if !isOutermost {
			return context.Canceled
		}
		cancel()
		return nil
	}
	if isOutermost {
		return l.transaction(short, function)
	}
	hooks, name := len(r.pending), "s"+newID()
	var err error
	if l.savepoint != nil {
		err = l.savepoint(ctx, function)
	} else if err = cmp.Or(l.exec(ctx, "SAVEPOINT "+name), function(l)); err != nil {
		must(0, l.exec(ctx, "ROLLBACK TO SAVEPOINT "+name))
	}
	if err != nil && r.block == nil {
		r.pending = r.pending[:hooks]
	}
	return err
}

// outcome is all that a program's user can observe.
type outcome struct {
	Error, Rows string
	Traces      map[string][]string
	Hooks       []string
}

func (r *run) rows(databases []string) string {
	var found []string
	for _, name := range databases {
		for rows := must(observer.pools[name].Query("SELECT name, balance FROM account WHERE name LIKE '" + r.id + "%'")); rows.Next(); {
			var row, balance string
			must(0, rows.Scan(&row, &balance))
			found = append(found, name+" "+strings.TrimPrefix(row, r.id)+"="+balance)
		}
	}
	return strings.Join(slices.Sorted(slices.Values(found)), ", ")
}

// execute fills the tables, and calls transact. It also returns the rows as they were before.
func execute(databases []string, transact func(*run) error) (_ outcome, before string, _ error) {
	r := &run{id: newID(), traces: map[string][]string{}}
	var values []string
	for _, row := range strings.Fields("a b c xa xb xc ya yb yc za zb zc") {
		values = append(values, fmt.Sprintf("('%s%s', 100)", r.id, row))
	}
	for _, name := range databases {
		must(observer.pools[name].Exec("INSERT INTO account VALUES " + strings.Join(values, ", ")))
		defer observer.pools[name].Exec("DELETE FROM account WHERE name LIKE '" + r.id + "%'")
	}
	before = r.rows(databases)
	err := transact(r)
	return outcome{describe(err), r.rows(databases), r.traces, slices.Sorted(slices.Values(r.hooks))}, before, err
}

// pools has a library on one pool for each database.
type pools struct {
	libraries map[string]library
	databases assent.Databases
}

func openPools(t *testing.T, kind string, open func(driver.Connector) *sql.DB) pools {
	p := pools{map[string]library{}, assent.Databases{}}
	for _, name := range names {
		db := open(sourceOf(name))
		t.Cleanup(func() { db.Close() })
		p.libraries[name], p.databases[name] = libraries[kind](db, dialectOf(name)), assent.DB(db)
	}
	return p
}

func (p pools) nested(ctx context.Context, databases []string, begun map[string]library, work func() error) error {
	if len(databases) == 0 {
		return work()
	}
	return p.libraries[databases[0]].transaction(ctx, func(tx library) error {
		begun[databases[0]] = tx
		return p.nested(ctx, databases[1:], begun, work)
	})
}

// compare runs the program of a seed. It returns the answer of the block, or the difference.
func compare(seed uint64, plain, opened, others pools) (answer string, _ error) {
	g := generator{Rand: rand.New(rand.NewPCG(seed, 0))}
	if g.databases = []string{pick(g, names...)}; seed%2 == 1 {
		g.databases, g.strays = []string{"ledger", pick(g, names[1:]...)}, g.IntN(2) == 0
	}
	program, end := g.body(place{}, 6), pick(g, "commit", "commit", "commit", "fail", "cancel")
	if seed%16 == 1 { // The library has opened its pools itself.
		opened, g.strays, end = plain, true, "commit"
		program = []action{{Kind: "add", Database: pick(g, g.databases...), Row: "a", Amount: 1}}
	}
	work := func(ctx context.Context, cancel func(), r *run, all map[string]library) error {
		if err := r.body(ctx, all, "", program); err != nil || end == "fail" {
			return cmp.Or(err, errOwn)
		} else if end == "cancel" {
			cancel()
		}
		return nil
	}
	want, _, _ := execute(g.databases, func(r *run) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		begun := map[string]library{}
		err := plain.nested(ctx, g.databases, begun, func() error { return work(ctx, cancel, r, begun) })
		if err == nil {
			r.hooks = r.pending
		}
		return err
	})
	got, before, err := execute(g.databases, func(r *run) error {
		ctx, cancel := context.WithTimeout(ctx, deadline)
		defer cancel()
		named := maps.Clone(opened.databases)
		maps.DeleteFunc(named, func(name string, _ assent.Database) bool { return !slices.Contains(g.databases, name) })
		c := must(assent.NewClient(gatewayURL, assent.Config{Timeout: deadline}))
		defer c.Close()
		c.OnePhase = g.IntN(2) == 0
		return errorOf(c.Atomic(ctx, named, func(ctx context.Context, b *assent.Block) error {
			r.block, r.others = b, others.libraries
			return work(ctx, cancel, r, opened.libraries)
		}))
	})
	switch {
	case seed%16 == 1 && !errors.Is(err, assent.ErrRefused):
		want = outcome{Error: "a refusal"}
	case g.strays && errors.Is(err, assent.ErrRefused):
		answer, want = "refused", outcome{got.Error, before, got.Traces, nil}
	default:
		answer = map[bool]string{true: "committed", false: "failed"}[err == nil]
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		return "", fmt.Errorf("SEED=%d in %v:\nprogram %+v, then %s\ngot  %+v\nwant %+v", seed, g.databases, program, end, got, want)
	}
	return answer, nil
}

func TestLibrary_generated_programs_do_in_a_block_what_they_do_in_its_own_transaction(t *testing.T) {
	number := func(name, usual string) uint64 {
		return must(strconv.ParseUint(cmp.Or(os.Getenv(name), usual), 10, 64))
	}
	first, count := number("SAMPLE", "0")*1000, number("PROGRAMS", "48")
	if os.Getenv("SEED") != "" {
		first, count = number("SEED", ""), 1
	}
	for _, kind := range selectedLibraries() {
		t.Run(kind, func(t *testing.T) {
			plain, opened, others := openPools(t, kind, sql.OpenDB), openPools(t, kind, assent.OpenDB), openPools(t, kind, assent.OpenDB)
			answers := map[string]int{}
			for seed := first; seed < first+count; seed++ {
				answer, difference := compare(seed, plain, opened, others)
				if answers[answer]++; difference != nil {
					t.Error(difference)
				}
			}
			t.Log(answers)
			if count >= 48 && (answers["committed"] == 0 || answers["failed"] == 0) {
				t.Error("the programs are too alike")
			}
		})
	}
}
