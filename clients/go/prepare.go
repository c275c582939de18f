package assent

import (
	"context"
	"errors"
	"sync"
	"time"

	"assent.example/assent/internal/postgresql"
	"assent.example/assent/internal/rules"
)

// A participant waits this long for an overlapped prepare to begin.
const participantPatience = time.Second

var errOverdue = errors.New("the prepare has outlasted the commit request")

// prepare is the prepare of one branch. Its results may be read only after it has ended.
type prepare struct {
	*member
	took time.Duration
	err  error
}

// prepares runs the prepares of one block.
type prepares struct {
	block      *Block
	members    []*member
	all        []prepare
	overlapped sync.WaitGroup
	rejected   chan *prepare // It receives each prepare whose error proves that the block can never commit.
	interrupt  context.CancelCauseFunc
}

// start returns when the prepares that cannot overlap have ended. If it returns nil, the commit request may leave.
func (p *prepares) start(ctx, patient context.Context) error {
	b := p.block
	patient, p.interrupt = context.WithCancelCause(patient)
	p.all, p.rejected = make([]prepare, len(p.members)), make(chan *prepare, len(p.members))
	var nearby []*prepare
	var awaited sync.WaitGroup
	defer awaited.Wait()
	for i, m := range p.members {
		each := &p.all[i]
		if each.member = m; !m.template.Distant || ctx.Err() != nil {
			nearby = append(nearby, each)
		} else if m.overlaps = m.mayOverlap(); m.overlaps {
			m.isPreparing.Store(true)
			p.overlapped.Go(func() { p.run(patient, each) })
		} else {
			awaited.Go(func() { p.run(patient, each) })
		}
	}
	for _, each := range nearby {
		if ctx.Err() != nil {
			break
		} else if p.run(patient, each); each.err != nil {
			break
		}
	}
	if awaited.Wait(); ctx.Err() != nil {
		return b.cancelled(ctx)
	}
	for i := range p.all {
		if each := &p.all[i]; !each.overlaps && each.err != nil {
			return b.prepareFailed(each.Database, each.err)
		}
	}
	return nil
}

// mayOverlap declines if the prepare may fail or takes several requests. A failed prepare must leave an id of the
// application unused.
func (m *member) mayOverlap() bool {
	requests := len(m.template.Overlapped)
	return m.block.options.id == nil && !m.block.lessons.awaitsPrepares && !m.hasFailed &&
		(requests == 1 || requests > 1 && m.xa != nil && m.xa.canJoin())
}

// leave exempts the branches from the block's rollback, or ends that exemption.
func (p *prepares) leave(isLeft bool) {
	for _, m := range p.members {
		m.isLeft = isLeft
	}
}

func (p *prepares) run(ctx context.Context, each *prepare) {
	start := time.Now()
	each.err = each.conn.Prepare(ctx, each.Branch, each.template.statements(each.Branch, p.block.id, each.overlaps))
	each.took = time.Since(start)
	each.isPrepared.Store(each.err == nil)
	if each.isPreparing.Store(false); each.err == nil {
		return
	}
	if rules.RejectedPrepare.MatchString(postgresql.State(each.err)) {
		p.rejected <- each
	} else if context.Cause(ctx) == errOverdue {
		each.err = errOverdue
	}
}

// wait returns when all prepares have ended. The block needs them no longer, so they get only as long as a rollback.
func (p *prepares) wait() {
	defer time.AfterFunc(p.block.client.timeout/3, func() { p.interrupt(errOverdue) }).Stop()
	p.overlapped.Wait()
}

// rejection follows wait. It returns a rejected prepare, or nil.
func (p *prepares) rejection() *prepare {
	if len(p.rejected) == 0 {
		return nil
	}
	return <-p.rejected
}

// explain follows wait, if the request has definitely not committed. It has the branches whose prepares have failed
// rolled back, and prefers the first of their errors to the gateway's.
func (p *prepares) explain(answer error) error {
	b, result := p.block, answer
	for _, each := range p.all {
		if each.overlaps && each.took > participantPatience {
			b.lessons.awaitsPrepares = true
		}
		if each.err == nil {
			continue
		}
		each.isLeft = false
		if result == answer && each.err != errOverdue {
			result = b.prepareFailed(each.Database, each.err)
		}
	}
	return result
}
