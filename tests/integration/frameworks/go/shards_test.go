package assenttest

import (
	"context"
	"crypto/rand"
	"database/sql/driver"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"assent.example/assent"
)

// untouched is a shard that fails the test if a block connects to it.
type untouched struct {
	driver.Connector
	t *testing.T
}

func (u untouched) Connect(context.Context) (driver.Conn, error) {
	u.t.Error("an unused shard was dialled")
	return nil, driver.ErrBadConn
}

func (u untouched) Driver() driver.Driver { return nil }

func (a *app) insertInto(id string, order ...string) blockFunc {
	return func(ctx context.Context, b *assent.Block) error {
		for _, name := range order {
			if _, err := b.Tx(name).ExecContext(ctx, "INSERT INTO trial VALUES ('"+id+"')"); err != nil {
				return err
			}
		}
		return nil
	}
}

func (a *app) countTrial(id string) (rows int) {
	for _, pool := range a.pools {
		var n int
		must(0, pool.QueryRow("SELECT count(*) FROM trial WHERE id = '"+id+"'").Scan(&n))
		rows += n
	}
	return rows
}

func TestA_block_does_not_connect_to_the_37_shards_that_it_leaves_unused(t *testing.T) {
	a, id := open("stdlib"), rand.Text()
	defer a.close()
	all := maps.Clone(a.databases)
	for n := range 37 {
		pool := assent.OpenDB(untouched{t: t})
		defer pool.Close()
		all[fmt.Sprint("unused", n)] = assent.DB(pool)
	}
	must(client.Atomic(ctx, all, a.insertInto(id, "ledger", "shop")))
	equal(t, a.countTrial(id), 2)
}

func TestA_block_that_uses_no_database_commits_its_id_or_nothing(t *testing.T) {
	a, id := open("stdlib"), assent.WithID(rand.Text())
	defer a.close()
	must(client.Atomic(ctx, a.databases, a.insertInto("")))
	must(client.Atomic(ctx, a.databases, a.insertInto(""), id))
	_, err := client.Atomic(ctx, a.databases, a.insertInto(""), id)
	fails(t, err, assent.ErrRefused, "ID_REUSED")
}

func (a *app) pair() assent.Databases {
	return assent.Databases{"ledger": a.databases["ledger"], "shop": a.databases["shop"]}
}

func TestBlocks_that_enter_two_small_pools_in_opposite_orders_all_commit(t *testing.T) {
	a := open("stdlib")
	defer a.close()
	for _, sizes := range [][2]int{{1, 1}, {1, 2}, {2, 2}} {
		a.pools["ledger"].SetMaxOpenConns(sizes[0])
		a.pools["shop"].SetMaxOpenConns(sizes[1])
		for _, c := range []*assent.Client{client, distant()} {
			var blocks sync.WaitGroup
			var runs atomic.Int32
			for n := range 20 {
				order := [][]string{{"ledger", "shop"}, {"shop", "ledger"}}[n%2]
				blocks.Go(func() {
					if _, err := c.Retry(ctx, a.pair(), func(ctx context.Context, b *assent.Block) error {
						runs.Add(1)
						return a.insertInto(rand.Text(), order...)(ctx, b)
					}); err != nil {
						t.Error(err)
					}
				})
			}
			blocks.Wait()
			equal(t, runs.Load() < 30, true) // Only a stall of the machine makes a block time out.
		}
	}
}

func TestBlocks_that_enter_their_pools_in_the_same_order_can_fill_them(t *testing.T) {
	a := open("stdlib")
	defer a.close()
	a.limit(4)
	limited, cancel := context.WithTimeout(ctx, deadline)
	defer cancel()
	var blocks, entered sync.WaitGroup
	entered.Add(4)
	for range 4 {
		blocks.Go(func() {
			_, err := client.Atomic(limited, a.pair(), func(ctx context.Context, b *assent.Block) error {
				err := a.insertInto(rand.Text(), "ledger", "shop")(ctx, b)
				entered.Done()
				entered.Wait()
				return err
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
	blocks.Wait()
}

func TestBlocks_that_enter_unequal_distant_pools_in_the_same_order_all_commit(t *testing.T) {
	a, c := open("stdlib"), distant()
	defer a.close()
	a.limit(2)
	a.pools["ledger"].SetMaxOpenConns(8)
	order := slices.Sorted(maps.Keys(a.databases))
	slices.SortStableFunc(order, func(x, y string) int {
		return a.pools[y].Stats().MaxOpenConnections - a.pools[x].Stats().MaxOpenConnections
	})
	var blocks sync.WaitGroup
	for range 8 {
		blocks.Go(func() {
			for range 5 {
				if _, err := c.Retry(ctx, a.databases, a.insertInto(rand.Text(), order...)); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	blocks.Wait()
}

func TestAn_independent_block_gets_the_small_pool_that_the_block_around_it_leaves_unused(t *testing.T) {
	a, id := open("stdlib"), rand.Text()
	defer a.close()
	a.limit(1)
	limited, cancel := context.WithTimeout(ctx, deadline)
	defer cancel()
	must(client.Atomic(limited, a.pair(), func(ctx context.Context, b *assent.Block) error {
		must(0, a.insertInto(id, "ledger")(ctx, b))
		return errorOf(client.Atomic(assent.Outside(ctx), a.pair(), a.insertInto(id, "shop")))
	}))
	equal(t, a.countTrial(id), 2)
}

func TestA_block_with_two_pools_does_not_wait_for_the_one_that_it_leaves_unused(t *testing.T) {
	a := open("stdlib")
	defer a.close()
	for _, c := range []*assent.Client{client, distant()} {
		must(c.Atomic(ctx, a.pair(), a.insertInto(rand.Text(), "ledger", "shop")))
		taken, id := must(a.pools["ledger"].Conn(ctx)), rand.Text()
		must(c.Atomic(ctx, a.pair(), a.insertInto(id, "shop")))
		taken.Close()
		equal(t, a.countTrial(id), 1)
	}
}

func TestA_cycle_through_pools_ends_at_the_timeout_and_Retry_repeats_its_block(t *testing.T) {
	a, both := open("stdlib"), make(chan struct{})
	defer a.close()
	var runs atomic.Int32
	var blocks sync.WaitGroup
	cross := func(c *assent.Client, first, second string) {
		id := rand.Text()
		_, err := c.Retry(ctx, assent.Databases{first: a.databases[first]}, func(ctx context.Context, b *assent.Block) error {
			must(0, a.insertInto(id, first)(ctx, b))
			if runs.Add(1) == 2 {
				close(both)
			}
			<-both
			return errorOf(c.Atomic(ctx, a.databases, a.insertInto(id, second)))
		})
		if err != nil || a.countTrial(id) != 2 {
			t.Error("the block has not committed:", err)
		}
	}
	blocks.Go(func() { cross(client, "ledger", "shop") })
	blocks.Go(func() { cross(client, "shop", "ledger") })
	blocks.Wait()
	equal(t, runs.Load() == 3 || runs.Load() == 4, true) // A repetition takes both pools at its begin.
}
