package assenttest

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/stdlib"

	"assent.example/assent"
)

// countingSource counts the server connections that a pool opens and closes.
type countingSource struct {
	driver.Connector
	opened, open, peak atomic.Int32
}

type countedConn struct {
	*stdlib.Conn
	source *countingSource
}

func (s *countingSource) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := s.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	s.opened.Add(1)
	if open := s.open.Add(1); open > s.peak.Load() {
		s.peak.Store(open)
	}
	return countedConn{conn.(*stdlib.Conn), s}, nil
}

func (c countedConn) Close() error {
	c.source.open.Add(-1)
	return c.Conn.Close()
}

func openCounting(t *testing.T, open func(driver.Connector) *sql.DB) (*sql.DB, *countingSource) {
	source := &countingSource{Connector: sourceOf("ledger")}
	db := open(source)
	t.Cleanup(func() {
		db.Close()
		equal(t, source.open.Load(), int32(0))
	})
	return db, source
}

func inBlock(db *sql.DB, work func(context.Context) error) error {
	return usage{app: &app{databases: assent.Databases{"ledger": assent.DB(db)}}}.block(work)
}

func TestConnector_is_the_plain_pool_outside_a_block(t *testing.T) {
	observe := func(open func(driver.Connector) *sql.DB) (seen []string) {
		db, source := openCounting(t, open)
		note := func(values ...any) {
			stats := db.Stats()
			seen = append(seen, fmt.Sprintf("%v %d %d %d %d", values, source.opened.Load(), source.open.Load(), stats.Idle, stats.InUse))
		}
		burst := func(size int) {
			for range size {
				defer must(db.Conn(ctx)).Close()
			}
			note("reserved")
		}
		for _, idle := range []int{2, 4, 1, 0} {
			db.SetMaxIdleConns(idle)
			burst(5)
			note("released")
		}
		db.SetMaxIdleConns(5)
		for _, limit := range []func(time.Duration){db.SetConnMaxLifetime, db.SetConnMaxIdleTime} {
			burst(3)
			limit(time.Millisecond)
			eventually(t, "the idle connections are closed", func() bool { return source.open.Load() == 0 })
			limit(0)
		}
		db.SetMaxOpenConns(1)
		conn := must(db.Conn(ctx))
		short, cancel := context.WithTimeout(ctx, 10*time.Millisecond)
		defer cancel()
		note(db.PingContext(short), db.Stats().MaxOpenConnections, conn.Close())

		stmt := must(db.Prepare("SELECT * FROM account WHERE name = $1"))
		prepared := "SELECT count(*) FROM pg_prepared_statements WHERE statement LIKE 'SELECT * %'"
		note(errorOf(stmt.Exec()), errorOf(db.Prepare("SELECT * FROM missing")), must(plainLibrary(db).text(ctx, prepared)))
		note(stmt.Close(), must(plainLibrary(db).text(ctx, prepared)))
		return seen
	}
	equal(t, observe(assent.OpenDB), observe(sql.OpenDB))
}

func TestConnector_keeps_its_limit_while_other_statements_wait_for_a_block(t *testing.T) {
	const limit, update = 3, "UPDATE account SET balance = balance WHERE name = 'bob'"
	db, source := openCounting(t, assent.OpenDB)
	db.SetMaxOpenConns(limit)
	db.SetMaxIdleConns(limit)
	stmt := must(db.Prepare(update))
	var others chan error
	equal(t, nil, inBlock(db, func(inside context.Context) error {
		must(stmt.ExecContext(inside))
		others = inGoroutine(func() error { return concurrently(10, func(int) error { return errorOf(stmt.Exec()) }) })
		eventually(t, "all statements wait", func() bool { return db.Stats().InUse == 11 })
		return errorOf(stmt.ExecContext(inside))
	}))
	equal(t, <-others, nil)
	equal(t, nil, concurrently(30, func(i int) (err error) {
		for range 5 {
			if err = cmp.Or(err, errorOf(stmt.Exec())); i%2 == 0 {
				err = cmp.Or(err, inBlock(db, func(ctx context.Context) error { return errorOf(stmt.ExecContext(ctx)) }))
			}
		}
		return err
	}))
	t.Log("opened", source.opened.Load())
	equal(t, nil, inBlock(db, func(context.Context) error { return nil }))
	equal(t, []int{int(source.peak.Load()), db.Stats().MaxOpenConnections, db.Stats().InUse}, []int{limit, limit, 0})
}

func TestConnector_obeys_the_limit_and_the_lifetime(t *testing.T) {
	db, source := openCounting(t, assent.OpenDB)
	db.SetMaxOpenConns(2)
	equal(t, concurrently(20, func(int) error { return errorOf(db.Exec("SELECT pg_sleep(0.01)")) }), nil)
	equal(t, source.peak.Load() <= 2, true)
	db.SetConnMaxLifetime(time.Millisecond)
	before := source.opened.Load()
	eventually(t, "old connections are replaced", func() bool { return db.Ping() == nil && source.opened.Load() > before+2 })
}

func TestConnector_closes_a_statement_that_has_changed_its_server_connection(t *testing.T) {
	db, _ := openCounting(t, assent.OpenDB)
	db.SetMaxOpenConns(1)
	statement := must(db.Prepare("SELECT * FROM account"))
	equal(t, nil, inBlock(db, func(context.Context) error { return statement.Close() }))
	equal(t, must(plainLibrary(db).text(ctx, "SELECT count(*) FROM pg_prepared_statements WHERE statement LIKE 'SELECT * %'")), "0")
}
