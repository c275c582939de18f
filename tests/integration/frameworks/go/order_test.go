package assenttest

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"assent.example/assent"
)

type commitRequest struct {
	NoWait bool
	Ops    []struct{ Op, Name string }
}

// recording returns a client that stores its last commit request.
func recording(last *commitRequest) *assent.Client {
	return intercepted(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		if r.Method == http.MethodPut {
			*last = commitRequest{}
			must(0, json.NewDecoder(must(r.GetBody())).Decode(last))
		}
		return next.RoundTrip(r)
	})
}

func nodeOf(branch string) string { return strings.Split(branch, "-")[2] }

func TestA_prepared_statement_enters_its_database_when_it_runs(t *testing.T) {
	a, last := open("stdlib", "ledger", "shop"), commitRequest{}
	defer a.close()
	for first, second := range map[string]string{"ledger": "shop", "shop": "ledger"} {
		must(recording(&last).Atomic(ctx, a.databases, func(ctx context.Context, b *assent.Block) error {
			later := must(b.Tx(second).PrepareContext(ctx, insert(rand.Text())))
			must(must(b.Tx(first).PrepareContext(ctx, insert(rand.Text()))).ExecContext(ctx))
			return errorOf(later.ExecContext(ctx))
		}, patient))
		equal(t, nodeOf(last.Ops[0].Name), nodeOf(must(client.NewBranch(ctx, first, 0)).Name))
	}
}

func TestNoWait_has_no_effect_if_a_lock_is_not_prepared(t *testing.T) {
	a, last := open("stdlib", "ledger", "shop"), commitRequest{}
	defer a.close()
	c := recording(&last)
	for branches, options := range [][]assent.AtomicOption{{assent.ReadOnly()}, nil} {
		must(c.Atomic(ctx, a.databases, func(ctx context.Context, b *assent.Block) error {
			b.Put("dc1/unused", nil)
			return a.exec(ctx, b, "ledger", "SELECT pg_advisory_xact_lock(1)")
		}, append(options, patient, assent.NoWait())...))
		equal(t, []any{len(last.Ops) - 1, last.NoWait}, []any{branches, branches == 1})
	}
	eventually(t, "nothing stays prepared", nothingPrepared)
}
