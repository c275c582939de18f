package assent

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
)

// savepoint is a library's transaction inside a block.
type savepoint struct {
	session     *session
	ctx         context.Context
	hasEnded    bool
	hadSettings bool  // Its session had settings before it began.
	failure     error // the error of its last failed statement
}

func (s *session) begin(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	r, level := s.route, sql.IsolationLevel(options.Isolation)
	if level != sql.LevelDefault && level != r.isolation && r.branch != nil {
		return nil, r.refuse("an inner transaction asks for " + level.String() + "; pass that level to WithIsolation")
	}
	statement := "SAVEPOINT assent_inner"
	if options.ReadOnly && !r.xa && r.branch != nil {
		statement += "; SET TRANSACTION READ ONLY"
	}
	p := &savepoint{session: s, ctx: ctx, hadSettings: s.hasSettings}
	return p, s.run(ctx, "", func() (err error) {
		if err = r.exec(statement); err == nil {
			s.change(func() { s.savepoint = p })
		}
		return err
	})
}

// before precedes each of its statements.
func (p *savepoint) before(query string) error {
	if p.hasEnded {
		return p.ctx.Err()
	} else if r := p.session.route; !r.xa && setsLocally(query) {
		return r.refuse("a local setting would outlast its inner transaction; make it directly in the block")
	}
	return nil
}

func (p *savepoint) Commit() error {
	r := p.session.route
	defer p.leave()
	hasHook := isInCommitHook()
	return r.whileOpen(func() (err error) {
		if p.hasEnded {
			return p.ctx.Err()
		} else if hasHook {
			err = r.refuse("a hook of ent's OnCommit would report a commit that the block can still roll back; " +
				"use Block.AfterCommit instead")
		} else if err = p.session.endCopy(); err == nil {
			err = r.exec("RELEASE SAVEPOINT assent_inner")
		}
		if err != nil {
			p.undo()
		}
		return err
	})
}

// Rollback always succeeds. If the whole transaction is lost, a library then reports the error that has caused that. If
// the block has ended, it has undone the savepoint or failed, and database/sql may be calling from the background.
func (p *savepoint) Rollback() error {
	defer p.leave()
	r := p.session.route
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if !r.hasEnded() && !r.isLost {
		p.undo()
	}
	return nil
}

func (p *savepoint) leave() {
	p.session.route.mutex.Lock()
	defer p.session.route.mutex.Unlock()
	p.session.change(func() { p.session.savepoint, p.hasEnded = nil, true })
}

func (p *savepoint) undo() {
	if p.hasEnded {
		return
	}
	p.session.change(func() { p.hasEnded = true })
	_ = p.session.endCopy()
	r := p.session.route
	if err := r.exec("ROLLBACK TO SAVEPOINT assent_inner", "RELEASE SAVEPOINT assent_inner"); err != nil {
		r.lose(cmp.Or(p.failure, err))
	}
}

// rollBackIfCancelled ends the session's transaction if its context has ended. It reports whether the session now lets
// others run.
func (s *session) rollBackIfCancelled() (mayShare bool) {
	s.route.mutex.Lock()
	defer s.route.mutex.Unlock()
	if p := s.savepoint; p != nil && p.ctx.Err() != nil {
		p.undo()
		s.change(func() { s.hasSettings = p.hadSettings })
	}
	return !s.isExclusive()
}
