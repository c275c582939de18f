// Command overload offers more load than each bottleneck can take, through the Go package. bench/overload/run starts
// the servers and sets the environment. It exits with status 1 if a figure misses its requirement.
//
//	overload SECONDS FACTORS DATA_FILE [PATTERN]
package main

import (
	"fmt"
	"log"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"time"
)

const (
	timeout = 5 * time.Second // That of one attempt. A call has three times as long.
	onset   = 4 * time.Second // The rate is measured from then on, but all other figures include this time.
	calm    = 3 * time.Second // A quarter of the capacity is offered for this long after each peak.
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// misses returns the requirements that the figures do not meet.
func misses(s scenario, factor float64, f figures) (missed []string) {
	require := func(holds bool, name string) {
		if !holds {
			missed = append(missed, name)
		}
	}
	require(f.unknown <= 0.01, "unknown")
	require(f.light >= 0.95, "light client")
	require(factor > 0.8 || f.refused <= 0.001, "refusals")
	if factor >= 2 {
		require(f.commits >= 0.8 || s.competes && f.commits >= 0.6, "commits")
		require(f.recovery <= 2*time.Second, "recovery")
	}
	return missed
}

func main() {
	if len(os.Args) < 4 {
		log.Fatal("usage: overload SECONDS FACTORS DATA_FILE [PATTERN]")
	}
	runtime.GOMAXPROCS(1) // The cluster shares this machine, so the load must be cheap.
	debug.SetGCPercent(400)
	peak := onset + time.Duration(must(strconv.Atoi(os.Args[1])))*time.Second
	data := must(os.Create(os.Args[3]))
	chosen := must(regexp.Compile(strings.Join(os.Args[4:], "|")))
	status := 0
	for _, s := range scenarios() {
		if !chosen.MatchString(s.name) {
			continue
		}
		capacity := s.capacity()
		fmt.Printf("\n%s: the capacity is %.0f commits a second\n", s.name, capacity)
		fmt.Println("  offered  commits  refused  refusal ms  unknown  light  recovery s  most refusals")
		fmt.Fprintf(data, "%q\n", s.name)
		for _, word := range strings.Fields(os.Args[2]) {
			factor := must(strconv.ParseFloat(word, 64))
			f := s.offer(capacity, factor, peak)
			fmt.Printf("%9.1f %8.2f %8.4f %11.1f %8.4f %6.2f %11.1f  %s\n", f.offered, f.commits, f.refused,
				f.refusal.Seconds()*1000, f.unknown, f.light, f.recovery.Seconds(), f.cause)
			fmt.Fprintln(data, f.offered, f.commits)
			if missed := misses(s, factor, f); len(missed) > 0 {
				fmt.Println("  MISSED:", strings.Join(missed, ", "))
				status = 1
			}
		}
		fmt.Fprint(data, "\n\n")
	}
	os.Exit(status)
}
