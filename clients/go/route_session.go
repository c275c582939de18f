package assent

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"hash/maphash"
	"slices"
)

// errDeadlock is the number of the error with which MariaDB and MySQL roll back the victim of a deadlock.
const errDeadlock = 1213

// session is one use of a pooled connection in a block: a statement, a transaction, or a sql.Conn. It holds the route's
// turn from its first statement until its release.
type session struct {
	route       *route
	goroutine   string // the last one that has used it
	hasSettings bool   // It may have changed the connection's state, which no other session must see.
	savepoint   *savepoint
	statements  int

	copier *routedStmt // the COPY that is in progress
	copy   *sql.Stmt
}

func (s *session) isExclusive() bool {
	return s.hasSettings || s.savepoint != nil && !s.savepoint.hasEnded
}

// run does the work of one statement.
func (s *session) run(ctx context.Context, query string, work func() error) error {
	r := s.route
	if err := r.ready(ctx); err != nil {
		return err
	} else if err = r.takeTurn(ctx, s); err != nil {
		return err
	}
	return r.whileOpen(func() error {
		s.statements++
		if s.savepoint != nil {
			if err := s.savepoint.before(query); err != nil {
				return err
			}
		}
		if changesSession(query) {
			s.change(func() { s.hasSettings = true })
		}
		return s.note(work())
	})
}

// note keeps the error of a statement if it may explain why the transaction is lost.
func (s *session) note(err error) error {
	if err != nil && s.route.xa && errorNumber(err) == errDeadlock {
		s.route.lose(err)
	} else if err != nil && s.savepoint != nil {
		s.savepoint.failure = err
	}
	return err
}

// change changes fields that other sessions read. The caller holds the route's mutex.
func (s *session) change(fields func()) {
	s.route.turns.Lock()
	defer s.route.turns.Unlock()
	fields()
}

// yieldAfter ends the turn if the session has only queried a table. Code that was written for a pool may wait for other
// statements while it reads such a result.
func (s *session) yieldAfter(query string) {
	if s.statements == 1 && !s.hasSettings && readsTable(query) {
		s.route.endTurn(s)
	}
}

func (s *session) release() {
	if s.copier != nil {
		_ = s.route.whileOpen(s.endCopy)
	}
	s.route.endTurn(s)
}

// discard precedes the release if the session's user wants its connection closed, with its settings and locks.
func (s *session) discard() {
	r := s.route
	_ = r.whileOpen(func() error {
		if s.statements > 0 {
			r.server().isRetired.Store(true)
		}
		if s.hasSettings {
			return r.refuse("a connection with settings was discarded, but the block continues on it; " +
				"reset the settings, and close the connection instead")
		}
		return nil
	})
}

// prepare reports the errors that the driver would report. It does not wait for a turn, and checks a query only once.
func (s *session) prepare(ctx context.Context, stmt *routedStmt) error {
	r := s.route
	if err := r.ready(ctx); err != nil {
		return err
	} else if isCopy(stmt.query) {
		return s.run(ctx, stmt.query, func() error { _, err := s.copying(ctx, stmt); return err })
	}
	hash := maphash.String(r.connector.seed, stmt.query)
	valid := &r.connector.valid[hash%uint64(len(r.connector.valid))]
	if valid.Load() == hash {
		return nil
	}
	wasHolder := slices.Contains(r.currentHolders(), s)
	if isHolder, _ := r.tryTurn(s, goroutineID()); !isHolder {
		return nil
	} else if !wasHolder {
		defer r.endTurn(s)
	}
	return r.whileOpen(func() error {
		prepared, err := r.tx.PrepareContext(ctx, stmt.query)
		if err != nil {
			return err
		}
		valid.Store(hash)
		return prepared.Close()
	})
}

// copying returns the block's own statement for a COPY, which it begins if necessary.
func (s *session) copying(ctx context.Context, stmt *routedStmt) (_ *sql.Stmt, err error) {
	if s.copier != stmt {
		if err = s.endCopy(); err != nil {
			return nil, err
		} else if s.copy, err = s.route.tx.PrepareContext(ctx, stmt.query); err != nil {
			return nil, err
		}
		s.copier = stmt
	}
	return s.copy, nil
}

func (s *session) endCopy() error {
	if s.copier == nil {
		return nil
	}
	s.copier = nil
	return s.copy.Close()
}

// unwrap returns the block's connection, or nil.
func (s *session) unwrap() driver.Conn {
	expose := func() error {
		if c := s.route.branch; c != nil {
			return c.locked(c.life, c.expose)
		}
		return nil
	}
	if s.run(context.Background(), "", expose) != nil {
		return nil
	}
	return s.route.server().Unwrap()
}
