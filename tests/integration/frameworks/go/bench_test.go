package assenttest

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	"assent.example/assent"
)

// oneConn gives both sides the same session, so that the scheduler treats them alike.
type oneConn struct {
	driver.Connector
	conn driver.Conn
}

func (o oneConn) Connect(context.Context) (driver.Conn, error) { return o.conn, nil }

// BenchmarkOutside prints the rows of bench/libraries/run.
func BenchmarkOutside(*testing.B) {
	microseconds := func(l library) float64 {
		const queries = 20
		start := time.Now()
		for range queries {
			must(l.balance(ctx, "bob"))
		}
		return time.Since(start).Seconds() * 1e6 / queries
	}
	median := func(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
	duration := must(time.ParseDuration(os.Getenv("BENCH_SECONDS") + "s"))
	for _, kind := range slices.Sorted(maps.Keys(libraries)) {
		for _, name := range names {
			source := sourceOf(name)
			source = oneConn{source, must(source.Connect(ctx))}
			plain := libraries[kind](sql.OpenDB(source), dialectOf(name))
			routed := libraries[kind](assent.OpenDB(source), dialectOf(name))
			var times, ratios []float64
			for end := time.Now().Add(duration); time.Now().Before(end); {
				base := microseconds(plain)
				times, ratios = append(times, base), append(ratios, microseconds(routed)/base)
			}
			fmt.Printf("%s\t%s\t%.1f\t%.3f\n", kind, name, median(times), median(ratios))
		}
	}
}
