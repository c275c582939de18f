package assenttest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"assent.example/assent"
)

// Together, these applications use every driver and every server.
var variants = map[string][]string{"stdlib": {"ledger", "shop"}, "pq": {"ledger"}, "pgxpool": {"ledger", "depot"}}

// runWithFault runs a block and calls fault at its nth step. It reports whether the block had that many steps.
func (a *app) runWithFault(ctx context.Context, id string, n int, fault func() error) (bool, error) {
	for _, pool := range a.pools {
		_ = pool.Ping() // Logging in is not a step.
	}
	if a.native != nil {
		_ = a.native.Ping(ctx)
	}
	var steps atomic.Int64
	hook := func() error {
		if steps.Add(1) == int64(n) {
			return fault()
		}
		return nil
	}
	a.hook.Store(&hook)
	defer a.hook.Store(nil)
	c := intercepted(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		if err := hook(); err != nil {
			return nil, err
		}
		response, err := next.RoundTrip(r)
		if err == nil {
			if err = hook(); err != nil {
				response.Body.Close()
				return nil, err
			}
		}
		return response, err
	})
	defer c.Close()
	_, err := c.Atomic(ctx, a.databases, a.work(id, nil), assent.Within(2*time.Second))
	return steps.Load() >= int64(n), err
}

type trial struct {
	app      *app
	id, want string // An empty want allows either outcome.
}

func checkTrials(t *testing.T, trials []trial) {
	eventually(t, "nothing is prepared", nothingPrepared)
	counts := map[string]int{}
	for _, each := range trials {
		var state string
		eventually(t, "the databases and the key agree about "+each.id, func() bool {
			state = each.app.state(each.id)
			return state == "all" || state == "none"
		})
		if each.want != "" && state != each.want {
			t.Errorf("%s: %s was written, want %s", each.id, state, each.want)
		}
		counts[state]++
	}
	t.Log(counts)
	if len(trials) < 60 {
		t.Error("too few steps were intercepted")
	}
	eventually(t, "nothing is prepared", nothingPrepared)
}

func TestCancellation_or_a_broken_connection_at_every_step_leaves_no_half_and_is_reported_truthfully(t *testing.T) {
	var trials []trial
	for driver, only := range variants {
		a := open(driver, only...)
		defer a.close()
		for _, fault := range []string{"cancel", "break"} {
			for n, reached := 1, true; reached; n++ {
				id := fmt.Sprint(driver, "-", fault, "-", n, "-", rand.Text())
				ctx, cancel := context.WithCancel(ctx)
				var err error
				reached, err = a.runWithFault(ctx, id, n, func() error {
					if fault == "break" {
						return errors.New("the connection broke")
					}
					cancel()
					return nil
				})
				cancel()
				switch {
				case err == nil:
					trials = append(trials, trial{a, id, "all"})
				case errors.Is(err, assent.ErrUnknown):
					trials = append(trials, trial{a, id, ""})
				case errors.Is(err, assent.ErrMixed):
					t.Errorf("%s: %v", id, err)
				default:
					trials = append(trials, trial{a, id, "none"})
				}
			}
		}
		a.works(t)
	}
	checkTrials(t, trials)
}
