package assent

import (
	"context"
	"slices"
	"sync"
	"time"
)

// reserve counts the blocks that have taken their first connection from each pool. Blocks that enter their databases in
// opposite orders must not fill two pools, because they would then wait for each other until one times out.
var reserve = struct {
	sync.Mutex
	pools   map[Database]*claims
	tickets int
}{pools: map[Database]*claims{}}

type claims struct {
	holders int
	waiting []*claimant
}

type claimant struct {
	ticket, size int
	others       map[Database]int // the sizes of the block's other pools
	admitted     chan struct{}
}

// limit returns how many blocks may have their first connection from the pool. While blocks also start in one of the
// claimant's other pools, a quarter of this one is left to those that already have a connection. A pool of one
// connection is full after any claim, so a larger one always leaves its quarter, and a second one leaves all.
func (c *claimant) limit() int {
	for other, size := range c.others {
		isClaimed := reserve.pools[other] != nil && reserve.pools[other].holders > 0
		if c.size > 1 && (isClaimed || size == 1) || isClaimed && size == 1 {
			return c.size - max(1, c.size/4)
		}
	}
	return c.size
}

// claim waits until the block may take its first connection from a database. The claim lasts until the block ends. A
// block inside another takes none, because the outer one may hold the claim that it needs.
func (b *Block) claim(ctx context.Context, name string) error {
	database := b.databases[name]
	own := &claimant{size: database.Pool().Size, others: map[Database]int{}, admitted: make(chan struct{})}
	if own.size == 0 || scopeOf(b.running) == outside {
		return nil
	}
	for other, each := range b.databases {
		if size := each.Pool().Size; size > 0 && other != name {
			own.others[each] = size
		}
	}
	changeClaims(database, func(c *claims) {
		reserve.tickets++
		own.ticket, c.waiting = reserve.tickets, append(c.waiting, own)
	})
	b.endClaim = sync.OnceFunc(func() {
		changeClaims(database, func(c *claims) {
			if at := slices.Index(c.waiting, own); at >= 0 {
				c.waiting = slices.Delete(c.waiting, at, at+1)
			} else {
				c.holders--
			}
		})
	})
	for wasFirst := false; ; {
		select {
		case <-own.admitted:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(poolPatience / 2):
			// The holders may be waiting for this block, so a queue that stands still gets the reserve.
			changeClaims(database, func(c *claims) {
				isFirst := len(c.waiting) > 0 && c.waiting[0] == own
				if isFirst && wasFirst && c.holders < own.size {
					c.admit()
				}
				wasFirst = isFirst
			})
		}
	}
}

func (c *claims) admit() {
	close(c.waiting[0].admitted)
	c.holders, c.waiting = c.holders+1, c.waiting[1:]
}

// changeClaims makes the change, and then admits as many waiting blocks as it can, the oldest first.
func changeClaims(database Database, change func(*claims)) {
	reserve.Lock()
	defer reserve.Unlock()
	if reserve.pools[database] == nil {
		reserve.pools[database] = &claims{}
	}
	for change(reserve.pools[database]); ; {
		var next *claims
		for pool, c := range reserve.pools {
			if c.holders+len(c.waiting) == 0 {
				delete(reserve.pools, pool)
			} else if len(c.waiting) > 0 && c.holders < c.waiting[0].limit() &&
				(next == nil || c.waiting[0].ticket < next.waiting[0].ticket) {
				next = c
			}
		}
		if next == nil {
			return
		}
		next.admit()
	}
}
