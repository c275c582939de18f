//go:build with_gorm && with_plugins

package assenttest

import (
	"cmp"
	"context"
	"testing"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"gorm.io/gen"
	"gorm.io/gen/field"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"
	"gorm.io/hints"
	"gorm.io/plugin/dbresolver"
	"gorm.io/plugin/opentelemetry/tracing"
	"gorm.io/plugin/prometheus"

	"assent.example/assent"
)

// withPlugin checks that a write commits in all databases or in none.
func withPlugin(t *testing.T, plugin func(database string) gorm.Plugin, write func(db *gorm.DB, name string) error) *app {
	a := open("gorm")
	t.Cleanup(a.close)
	all := map[string]*gorm.DB{}
	for _, name := range names {
		all[name] = must(gorm.Open(dialector(a.pools[name], dialectOf(name)), &gorm.Config{Logger: logger.Discard}))
		if plugin != nil {
			equal(t, all[name].Use(plugin(name)), nil)
		}
	}
	for result, stored := range map[error]string{nil: "a", errOwn: ""} {
		u := usage{T: t, app: a, id: newID()}
		u.is(u.block(func(ctx context.Context) (err error) {
			for _, name := range names {
				err = cmp.Or(err, write(all[name].WithContext(ctx), u.id+"a"))
			}
			return cmp.Or(err, result)
		}), result)
		for _, u.name = range names {
			u.stored(stored)
		}
	}
	return a
}

func createAndRead(db *gorm.DB, name string) error {
	return cmp.Or(db.Create(&gormAccount{Name: name}).Error, db.Take(&gormAccount{Name: name}).Error)
}

func TestLibrary_gorm_with_dbresolver_reads_only_from_the_primary_in_a_block(t *testing.T) {
	resolver := func(name string) gorm.Plugin {
		replica := assent.OpenDB(sourceOf(name))
		t.Cleanup(func() { replica.Close() })
		return dbresolver.Register(dbresolver.Config{Replicas: []gorm.Dialector{dialector(replica, dialectOf(name))}})
	}
	withPlugin(t, resolver, func(db *gorm.DB, name string) error {
		return createAndRead(db.Clauses(dbresolver.Write).Session(&gorm.Session{}), name)
	})
	a := withPlugin(t, resolver, func(db *gorm.DB, name string) error {
		return db.Transaction(func(tx *gorm.DB) error { return createAndRead(tx, name) })
	})
	u := usage{T: t, app: a, name: "ledger", id: newID()}
	db := must(gorm.Open(dialector(a.pools["ledger"], "postgres"), &gorm.Config{Logger: logger.Discard}))
	equal(t, db.Use(resolver("ledger")), nil)
	u.refused(u.block(func(ctx context.Context) error { return createAndRead(db.WithContext(ctx), u.id+"a") }), "replica")
	u.stored("")
}

func TestLibrary_gorm_with_opentelemetry_commits_and_traces(t *testing.T) {
	recorder := tracetest.NewSpanRecorder()
	provider := sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(recorder))
	withPlugin(t, func(string) gorm.Plugin { return tracing.NewPlugin(tracing.WithTracerProvider(provider)) }, createAndRead)
	equal(t, len(recorder.Ended()), 4*len(names))
}

func TestLibrary_gorm_with_prometheus_commits(t *testing.T) {
	withPlugin(t, func(name string) gorm.Plugin { return prometheus.New(prometheus.Config{DBName: name}) }, createAndRead)
}

func TestLibrary_gorm_with_hints_commits(t *testing.T) {
	withPlugin(t, nil, func(db *gorm.DB, name string) error {
		return createAndRead(db.Clauses(hints.CommentBefore("insert", "a"), hints.CommentBefore("select", "b")).Session(&gorm.Session{}), name)
	})
}

// The code that Gen generates calls these methods.
func TestLibrary_gorm_with_gen_commits(t *testing.T) {
	withPlugin(t, nil, func(db *gorm.DB, name string) error {
		var accounts gen.DO
		accounts.UseDB(db)
		accounts.UseModel(&gormAccount{})
		row := accounts.Where(field.NewString("account", "name").Eq(name))
		return cmp.Or(accounts.Create(&gormAccount{Name: name}), errorOf(row.UpdateSimple(field.NewInt64("account", "balance").Add(1))))
	})
}
