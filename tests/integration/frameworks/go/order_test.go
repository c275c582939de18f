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

func TestAfter_a_prepared_statement_a_database_keeps_the_place_at_which_the_block_has_asked_for_it(t *testing.T) {
	a, last := open("stdlib", "ledger", "shop"), commitRequest{}
	defer a.close()
	for first, second := range map[string]string{"ledger": "shop", "shop": "ledger"} {
		must(recording(&last).Atomic(ctx, a.databases, func(ctx context.Context, b *assent.Block) error {
			must(must(b.Tx(first).PrepareContext(ctx, "SELECT 1")).ExecContext(ctx))
			must(0, a.exec(ctx, b, second, insert(rand.Text())))
			return a.exec(ctx, b, first, insert(rand.Text()))
		}, patient))
		equal(t, nodeOf(last.Ops[0].Name), nodeOf(must(client.NewBranch(ctx, first, 0)).Name))
	}
}

func TestNoWait_has_no_effect_if_a_reader_precedes_a_writer(t *testing.T) {
	a, last := open("stdlib", "ledger", "shop"), commitRequest{}
	defer a.close()
	c := recording(&last)
	c.OnePhase = true
	for _, first := range []string{"shop", "ledger"} {
		must(c.Atomic(ctx, a.databases, func(ctx context.Context, b *assent.Block) error {
			must(0, a.exec(ctx, b, first, "SELECT 1"))
			must(0, a.exec(ctx, b, "shop", insert(rand.Text())))
			b.Put("dc1/unused", nil)
			return a.exec(ctx, b, "ledger", "SELECT pg_advisory_xact_lock(1)")
		}, patient, assent.NoWait()))
		equal(t, last.NoWait, first == "shop")
	}
	eventually(t, "nothing stays prepared", nothingPrepared)
}
