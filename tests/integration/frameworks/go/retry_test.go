package assenttest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"assent.example/assent"
)

// retried lets each attempt write an id of its own, and then meet the next fault. It returns each attempt's state.
func (a *app) retried(c *assent.Client, faults []blockFunc, options ...assent.AtomicOption) (string, error) {
	var ids, states []string
	_, err := c.Retry(ctx, a.databases, func(ctx context.Context, b *assent.Block) error {
		ids = append(ids, rand.Text())
		return a.work(ids[len(ids)-1], append(faults, nil)[len(ids)-1])(ctx, b)
	}, append([]assent.AtomicOption{patient}, options...)...)
	for _, id := range ids {
		states = append(states, a.state(id))
	}
	return strings.Join(states, " "), err
}

func (a *app) running(name, statement string) blockFunc {
	return func(ctx context.Context, b *assent.Block) error {
		return fmt.Errorf("wrapped: %w", a.exec(ctx, b, name, statement))
	}
}

func (a *app) raising(state string) blockFunc {
	return a.running("ledger", "DO $$ BEGIN RAISE SQLSTATE '"+state+"'; END $$")
}

func returning(err error) blockFunc { return func(context.Context, *assent.Block) error { return err } }

// changing makes the commit abort with CHANGED.
func changing(ctx context.Context, b *assent.Block) error {
	key, txn := "dc1/"+rand.Text(), client.Txn()
	must(b.Get(ctx, key))
	txn.Put(key, nil)
	return errorOf(txn.Commit(assent.Outside(ctx)))
}

func TestRetry_repeats_conflicts_and_lost_connections(t *testing.T) {
	withEachDriver(t, func(t *testing.T, a *app) {
		for _, faults := range [][]blockFunc{
			{a.raising("40001"), a.raising("40P01"), a.raising("55P03"), changing},
			{a.running("shop", "SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1205"),
				a.running("shop", "SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213"), a.running("shop", "KILL CONNECTION_ID()"),
				a.running("ledger", "SELECT pg_terminate_backend(pg_backend_pid())")}} {
			states, err := a.retried(client, faults)
			equal(t, []any{states, err}, []any{"none none none none all", nil})
		}
	})
}

func TestRetry_does_not_repeat_other_errors(t *testing.T) {
	a := openFor(t, "stdlib")
	for _, fault := range []blockFunc{a.raising("23505"), returning(errors.New("own")),
		returning(&net.OpError{Op: "read", Err: io.EOF}),
		returning(&assent.Error{Kind: assent.ErrMixed, Reason: "CONFLICT"}),
		returning(&assent.Error{Kind: assent.ErrUnknown, Reason: "UNREACHABLE"}),
		returning(&assent.Error{Kind: assent.ErrUnavailable, Reason: "OVERLOADED", RetryAfter: deadline}),
	} {
		states, err := a.retried(client, []blockFunc{fault})
		equal(t, []any{states, err != nil}, []any{"none", true})
	}
}
