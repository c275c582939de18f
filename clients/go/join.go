package assent

import (
	"context"
	"database/sql"
	"errors"
	"maps"
)

// join runs a function as a part of this block. Nothing can undo only its work, so its failure fails this block too.
func (b *Block) join(ctx context.Context, c *Client, databases Databases, block func(context.Context, *Block) error,
	o atomicOptions) (_ *Commit, err error) {
	if r := rehearsalOf(ctx); r != nil && r.block == b {
		return r.join(ctx, c, databases, block, o)
	}
	b.innerBlocks.Add(1)
	defer b.scope.occupy()()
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
		if given, ok := databases[name]; ok && given != known {
			return invalid("the enclosing block has another connection to %s; pass the same pool", name)
		}
		delete(added, name)
	}
	if len(added) == 0 {
		return nil
	} else if b.running.Err() != nil {
		return b.cancelled(b.running)
	}
	all := maps.Clone(b.databases)
	maps.Copy(all, added)
	if err := checkBlock(all, b.options); err != nil {
		return err
	}
	b.databases = all
	b.scope.addRoutes(added, b.routeOf)
	for _, name := range b.eager(databases) {
		if added[name] == nil {
			continue
		} else if _, failure := b.open(ctx, name); failure != nil {
			return b.scope.fail(failure)
		}
	}
	return nil
}
