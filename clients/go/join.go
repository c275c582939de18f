package assent

import (
	"context"
	"database/sql"
	"errors"
	"maps"
	"reflect"
	"slices"
	"sync"
)

// blockGoroutines has the ids of the goroutines that are running a block's function.
var blockGoroutines sync.Map

// noteGoroutine warns about a block that is inside another, but does not have its context. Call the result afterwards.
func (c *Client) noteGoroutine(ctx context.Context) (end func()) {
	id := goroutineID()
	if _, isInside := blockGoroutines.LoadOrStore(id, true); !isInside {
		return func() { blockGoroutines.Delete(id) }
	} else if s := scopeOf(ctx); s == nil || !s.isOutside {
		c.warnOnce("inner block", "a block commits on its own inside another block; pass it the outer block's "+
			"context, or assent.Outside(ctx) if that is intended")
	}
	return func() {}
}

// join runs a function as a part of this block. Nothing can undo only its work, so its failure fails this block too.
func (b *Block) join(ctx context.Context, c *Client, databases Databases, block func(context.Context, *Block) error,
	o atomicOptions) (_ *Commit, err error) {
	if r := rehearsalOf(ctx); r != nil && r.block == b {
		return r.join(ctx, c, databases, block, o)
	}
	b.innerBlocks.Add(1)
	err = errInnerPanic
	defer func() {
		if err != nil {
			_ = b.scope.fail(b.failure(ErrAborted, "ROLLED_BACK", "a block that had joined this one has failed", causeOf(err)))
		}
		b.innerBlocks.Add(-1)
	}()
	switch {
	case c != b.client:
		return nil, invalid("a block cannot join that of another client; use one client, or pass assent.Outside(ctx)")
	case o.id != nil:
		return nil, invalid("a block that joins another cannot have an id; give the id to the outermost block")
	case o.Isolation != sql.LevelDefault && o.Isolation != b.options.Isolation || b.options.ReadOnly && !o.ReadOnly:
		return nil, invalid("a block that joins another cannot change its isolation level, or write if that is read-only")
	}
	if failure := b.add(ctx, databases); failure != nil {
		return nil, failure
	} else if failure = block(ctx, b); failure != nil {
		return nil, failure
	}
	return &Commit{}, nil
}

var errInnerPanic = errors.New("it has panicked")

// causeOf keeps an error from matching two kinds.
func causeOf(err error) error {
	if own := (*Error)(nil); errors.As(err, &own) {
		return own.Cause
	}
	return err
}

// add gives the block the databases that it does not have yet.
func (b *Block) add(ctx context.Context, databases Databases) error {
	b.adding.Lock()
	defer b.adding.Unlock()
	added := maps.Clone(databases)
	for name, known := range b.databases {
		if given, ok := databases[name]; ok && reflect.ValueOf(given).Comparable() && given != known {
			return invalid("the enclosing block has another connection to %s; pass the same pool", name)
		}
		delete(added, name)
	}
	if len(added) == 0 {
		return nil
	} else if b.scope.isOver.Load() || b.isDeferred && !added.canDefer() {
		return invalid("the enclosing block has ended, or cannot take a database with an adapter of the application")
	}
	all := maps.Clone(b.databases)
	maps.Copy(all, added)
	if err := checkBlock(all, b.options); err != nil {
		return err
	}
	names := slices.DeleteFunc(databases.eager(), func(name string) bool { return added[name] == nil })
	if len(names) > 0 {
		if err := b.openLate(ctx, all, names); err != nil {
			return err
		}
	}
	b.databases = all
	b.addWatched(slices.Sorted(maps.Keys(b.conns)))
	b.scope.addRoutes(added, b.routeOf)
	return nil
}
