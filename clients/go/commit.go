package assent

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"net/http"
	"slices"
	"sync/atomic"
	"time"
)

// commit chooses between a direct commit and two phases. The branches that need neither end last, so that they keep
// their locks, and send their notifications only after a commit. PostgreSQL reports a reader's serialization failure at
// a query, not at COMMIT. The context patient ends prepareGrace later than ctx.
func (b *Block) commit(ctx, patient context.Context) (commit *Commit, err error) {
	chosen, isDirect, err := b.choose(ctx, patient)
	if err != nil {
		return nil, err
	} else if isDirect {
		b.id = "" // Assent would report that this id has not committed.
	}
	for _, m := range b.members {
		// A prepare makes this check by itself, and so does a commit, but its error may leave the outcome unknown.
		if m.hasFailed && (isDirect || !slices.Contains(chosen, m)) {
			if err := m.verify(patient); err != nil {
				return nil, b.prepareFailed(m.Database, err)
			}
		}
	}
	switch {
	case len(chosen) == 0 && !b.hasOps():
		return &Commit{Databases: "committed"}, nil
	case isDirect:
		commit, err = b.commitDirectly(ctx, patient, chosen[0])
	default:
		if err = b.name(ctx, chosen); err == nil {
			commit, err = b.commitPrepared(ctx, patient, chosen)
		}
	}
	if err != nil {
		return nil, b.explainReuse(err)
	}
	for _, m := range b.members {
		if m.isLeft = true; !slices.Contains(chosen, m) {
			_, _ = m.conn.Commit(patient) // A failure here cannot change the outcome.
		}
	}
	return commit, nil
}

func (b *Block) hasOps() bool { return len(b.ops)+len(b.seen) > 0 || b.err != nil }

// choose returns the branch that commits directly, or else those to prepare, in the order of their entry.
func (b *Block) choose(ctx, patient context.Context) (chosen []*member, isDirect bool, err error) {
	o := b.options
	isDirect = !b.hasOps() && (o.ReadOnly || b.client.OnePhase && !b.idKnown.Load())
	mustPrepare := func(m *member) bool { return !isDirect && m.enteredAt > 0 && !o.ReadOnly }
	// The known writers come first, and PostgreSQL is the cheaper one to ask.
	cost := func(m *member) int { return count(!m.hasWritten) + count(!m.hasWritten && m.xa != nil) }
	members := slices.SortedStableFunc(slices.Values(b.members), func(x, y *member) int { return cost(x) - cost(y) })
	for i, m := range members {
		// The last branch is not asked if it is the only one that could commit.
		isChosen := m.hasWritten || mustPrepare(m) || i == len(members)-1 && len(chosen) == 0 && !b.hasOps()
		if !isChosen {
			if isChosen, err = m.conn.HasWritten(patient); err != nil {
				return nil, false, b.prepareFailed(m.Database, err)
			}
		}
		if isChosen {
			chosen = append(chosen, m)
		}
		isDirect = isDirect && len(chosen) < 2
	}
	for _, m := range members {
		if mustPrepare(m) && !slices.Contains(chosen, m) {
			chosen = append(chosen, m)
		}
	}
	if b.needsAnchor(chosen) {
		name := slices.Min(slices.Collect(maps.Keys(b.given)))
		if at := slices.IndexFunc(b.members, func(m *member) bool { return b.given[m.Database] != nil }); at >= 0 {
			name = b.members[at].Database
		} else if _, failure := b.open(ctx, name); failure != nil {
			return nil, false, failure
		}
		chosen = append(chosen, b.memberIn(name))
	}
	slices.SortStableFunc(chosen, func(x, y *member) int {
		return cmp.Or(cmp.Compare(cmp.Or(x.enteredAt, math.MaxInt), cmp.Or(y.enteredAt, math.MaxInt)),
			cmp.Compare(cmp.Or(x.firstAt, math.MaxInt), cmp.Or(y.firstAt, math.MaxInt)))
	})
	return chosen, isDirect, nil
}

func count(condition bool) int {
	if condition {
		return 1
	}
	return 0
}

// needsAnchor reports whether the block must also prepare one of the databases that it was given. An id gets an outcome
// only if something commits under it, and a repetition would take a commit in only other databases for a stranger's.
func (b *Block) needsAnchor(chosen []*member) bool {
	isGiven := func(m *member) bool { return b.given[m.Database] != nil }
	named := b.participants()
	if !b.idKnown.Load() || b.options.ReadOnly || slices.ContainsFunc(chosen, isGiven) ||
		slices.ContainsFunc(named, func(name string) bool { return b.given[name] != nil }) {
		return false
	}
	return len(chosen) == 0 && !b.hasOps() || b.options.id != nil && len(chosen)+len(named) > 0
}

// verify fails if the server has ended or aborted the transaction.
func (m *member) verify(ctx context.Context) (err error) {
	if m.xa != nil {
		return m.xa.conn.locked(ctx, m.xa.end)
	}
	_, err = m.conn.HasWritten(ctx)
	return err
}

func (b *Block) commitDirectly(ctx, patient context.Context, m *member) (*Commit, error) {
	if ctx.Err() != nil || !b.watchdog.seal() {
		return nil, b.cancelled(ctx)
	}
	switch rejected, err := m.conn.Commit(patient); {
	case err == nil:
		return &Commit{Databases: "committed"}, nil
	case rejected:
		return nil, b.failure(ErrAborted, "PREPARE_FAILED", "cannot commit the transaction in "+m.Database, err)
	default:
		m.isLeft = true
		return nil, b.failure(ErrUnknown, "CONNECTION", m.Database+" did not confirm the one-phase commit; check its tables", err)
	}
}

// name gets the names and the statements for the prepares, and checks that each branch may be prepared with them.
func (b *Block) name(ctx context.Context, members []*member) error {
	isImpaired := false
	// All requests come first, so that one abort replaces all outdated names.
	for _, m := range members {
		name, err := b.client.takeName(ctx, nameKey{m.Database, b.options.within})
		if err != nil {
			return err
		} else if (m.xa == nil) != (name.Begin[0] == "BEGIN") {
			return invalid("the pool and the participant of %s have different kinds of database", m.Database)
		} else if m.xa == nil {
			b.watchdog.change(func() { m.Branch = name.Name })
		}
		m.template, isImpaired = name.template, isImpaired || name.impaired
	}
	for _, m := range members {
		if m.xa != nil {
			if err := m.xa.checkPrepare(ctx); err != nil {
				return err
			}
		}
	}
	if isImpaired && b.hasOps() {
		return b.preflight(ctx)
	}
	return nil
}

// preflight fails if the block's operations cannot commit now.
func (b *Block) preflight(ctx context.Context) error {
	put, err := b.request(b.id, false)
	if err != nil {
		return err
	}
	r := &request{method: http.MethodPost, path: "/v1/preflight", body: put.body, within: b.options.within}
	if err = b.client.call(ctx, r, &struct{}{}); ctx.Err() != nil {
		return b.cancelled(ctx)
	}
	return err
}

// commitPrepared commits in two phases.
func (b *Block) commitPrepared(ctx, patient context.Context, members []*member) (*Commit, error) {
	all, o := Ops{ops: slices.Clone(b.ops), seen: b.seen, label: b.label, err: b.err}, b.options
	for _, m := range members {
		all.Branch(m.Branch)
	}
	// A read-only branch is never prepared, so the block must keep its locks until the others have committed.
	o.noWait = o.noWait && !(o.ReadOnly && slices.ContainsFunc(b.members, func(m *member) bool { return m.enteredAt > 0 }))
	r, err := all.request(b.id, o.noWait)
	if err != nil {
		return nil, err
	}
	if r.prefer("assent-next"); o.id == nil {
		r.prefer("assent-generated-id")
	}
	b.scope.move(statePreparing)
	p := &prepares{block: b, members: members}
	defer p.wait()
	if err := p.start(ctx, patient); err != nil {
		return nil, err
	} else if !b.watchdog.seal() {
		return nil, b.cancelled(ctx)
	}
	r.within, r.first = o.within, time.Now()
	commit, err := b.decide(ctx, patient, r, p)
	if errors.Is(err, ErrUnknown) && b.lessons.isRetried && ctx.Err() == nil && r.sent {
		if commit, err = b.settle(ctx, r, err); errors.Is(err, ErrAborted) {
			p.leave(false)
		}
		r.first = time.Now()
	}
	if err != nil {
		return nil, err
	}
	for i, next := range r.next {
		if next != nil && next.Template != nil && len(r.next) == len(members) {
			b.client.spares.keep(b.client.receive(nameKey{members[i].Database, o.within}, *next))
		}
	}
	if !o.noWait {
		if err := b.client.confirm(ctx, r, commit); err != nil {
			return nil, err
		}
	}
	commit.Results = commit.Results[:min(len(commit.Results), len(b.ops))]
	return commit, nil
}

// decide sends the commit request. Its answer is the outcome, whatever an overlapped prepare reports, unless
// PostgreSQL has rejected one.
func (b *Block) decide(ctx, patient context.Context, r *request, p *prepares) (*Commit, error) {
	p.leave(true)
	r.caller = ctx
	var commit *Commit
	var err error
	var isAnswered atomic.Bool
	waiting, stop := context.WithCancel(patient)
	go func() { // Until this request arrives, the branches keep their locks.
		defer stop()
		commit, err = b.client.callTxn(context.WithoutCancel(ctx), r)
		isAnswered.Store(true)
	}()
	var rejected *prepare
	select {
	case <-waiting.Done():
	case rejected = <-p.rejected:
	}
	p.wait()
	b.watchdog.stop()
	switch rejected = cmp.Or(rejected, p.rejection()); {
	case rejected != nil:
		p.leave(false)
		failure := b.rollBack(ctx, b.prepareFailed(rejected.Database, rejected.err))
		if b.hasOps() {
			<-waiting.Done() // A retry would meet the locks on the keys.
		}
		return nil, failure
	case !isAnswered.Load():
		return nil, b.failure(ErrUnknown, "CONNECTION", "the context ended before the commit was answered", ctx.Err())
	case err == nil:
		return commit, nil
	}
	b.client.entrance.hear(&b.Ops, err)
	if hasReason(err, "MAP_CHANGED") {
		b.client.spares.clear()
	}
	if errors.Is(err, ErrUnknown) || errors.Is(err, ErrMixed) {
		return nil, err
	}
	// If the id has aborted, or the only copy of the request was refused, no participant may ever see the branches.
	if !r.inDoubt || errors.Is(err, ErrAborted) {
		p.leave(false)
	}
	return nil, p.explain(err)
}
