package assent

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"slices"
	"sync"
	"time"
)

// route shares a block's transaction in one database among the sessions of a library. They take turns, because they
// would otherwise see each other's settings, the rollback of a savepoint undoes everything after it, and locks do not
// separate the users of one connection.
type route struct {
	name      string
	scope     *scope
	connector *connector
	tx        *sql.Tx
	server    func() *serverConn // the connection of tx
	branch    *sqlConn           // It is nil in a snapshot.
	xa        bool
	isolation sql.IsolationLevel
	db        func() *sql.DB
	enter     func(context.Context) error // It sets tx, server, branch and xa. It is nil in a snapshot.

	turn  chan struct{} // It is full while there are holders.
	ended chan struct{}

	turns   sync.Mutex // It guards holders, and their goroutine, hasSettings and savepoint.
	holders []*session // There are several only if one goroutine uses them in turn.

	mutex  sync.Mutex // It is held during a statement, and so keeps the block from ending.
	isLost bool       // The server has rolled the transaction back.
}

// ready precedes each use of the transaction.
func (r *route) ready(ctx context.Context) error {
	if r.enter == nil {
		return nil
	}
	return r.enter(ctx)
}

func (r *route) refuse(why string) error { return r.scope.fail(invalid("in %s, %s", r.name, why)) }

func (r *route) refuseLate() error {
	return r.refuse("the block has ended; finish its statements, transactions and connections before it returns, " +
		"or give later work the context assent.Outside(ctx)")
}

func (r *route) refuseWait() error {
	return r.refuse("a statement waits for an open transaction or a reserved connection of the same block; " +
		"send it through that transaction or connection, or afterwards")
}

// tryTurn makes the session a holder if it need not wait. A goroutine cannot wait for its own earlier session, so it
// shares the turn with that one. If that one cannot share it, tryTurn returns it as the obstacle.
func (r *route) tryTurn(s *session, goroutine string) (isHolder bool, obstacle *session) {
	r.turns.Lock()
	defer r.turns.Unlock()
	if !slices.ContainsFunc(r.holders, func(h *session) bool { return h == s || h.goroutine == goroutine }) {
		select {
		case r.turn <- struct{}{}:
		default:
			return false, nil
		}
	}
	for _, h := range r.holders {
		if h != s && h.isExclusive() {
			return false, h
		}
	}
	r.admit(s, goroutine)
	return true, nil
}

func (r *route) admit(s *session, goroutine string) {
	if s.goroutine = goroutine; !slices.Contains(r.holders, s) {
		r.holders = append(r.holders, s)
	}
}

func (r *route) takeTurn(ctx context.Context, s *session) error {
	goroutine := goroutineID()
	for {
		if isHolder, obstacle := r.tryTurn(s, goroutine); isHolder {
			return nil
		} else if obstacle != nil {
			// database/sql rolls a cancelled transaction back in the background, and may not have got to it yet.
			if !obstacle.rollBackIfCancelled() {
				return r.refuseWait()
			}
			continue
		}
		before := r.currentHolders()
		select {
		case r.turn <- struct{}{}:
			r.turns.Lock()
			defer r.turns.Unlock()
			r.admit(s, goroutine)
			return nil
		case <-r.ended:
			return r.refuseLate()
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(r.scope.client.timeout):
			// A slow statement is no obstacle, because it ends by itself.
			if r.mutex.TryLock() {
				r.mutex.Unlock()
				if len(before) > 0 && slices.Contains(r.currentHolders(), before[0]) {
					return r.refuseWait()
				}
			}
		}
	}
}

func (r *route) currentHolders() []*session {
	r.turns.Lock()
	defer r.turns.Unlock()
	return slices.Clone(r.holders)
}

func (r *route) endTurn(s *session) {
	r.turns.Lock()
	defer r.turns.Unlock()
	if i := slices.Index(r.holders, s); i >= 0 {
		if r.holders = slices.Delete(r.holders, i, i+1); len(r.holders) == 0 {
			<-r.turn
		}
	}
}

func (r *route) hasEnded() bool {
	select {
	case <-r.ended:
		return true
	default:
		return false
	}
}

// whileOpen does work in the block's transaction, unless that has ended.
func (r *route) whileOpen(work func() error) error {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.hasEnded() {
		return r.refuseLate()
	} else if r.isLost {
		return r.lostError(nil) // Without the cause, a retry loop inside the block ends.
	}
	return work()
}

// lose notes that the transaction cannot continue. The block then fails with the cause, even if it ignores the error.
func (r *route) lose(cause error) {
	r.isLost = true
	_ = r.scope.fail(r.lostError(cause))
}

func (r *route) lostError(cause error) *Error {
	return &Error{Kind: ErrAborted, Reason: "ROLLED_BACK", Cause: cause,
		Message: "the whole transaction in " + r.name + " was rolled back, so repeat the block"}
}

// exec has no context, because a driver closes its connection to interrupt a statement.
func (r *route) exec(statements ...string) error {
	return execAll(context.Background(), r.tx, statements)
}

func execAll(ctx context.Context, tx *sql.Tx, statements []string) error {
	for _, statement := range statements {
		if _, err := tx.ExecContext(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// close refuses all further work. It fails the block if a session has a transaction or settings that it could not end.
func (r *route) close() {
	for _, h := range r.currentHolders() {
		h.rollBackIfCancelled()
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	close(r.ended)
	r.turns.Lock()
	defer r.turns.Unlock()
	for _, h := range r.holders {
		if h.isExclusive() {
			_ = r.refuseLate()
			r.server().isRetired.Store(true)
		}
	}
}

// openDB returns a database whose connections all lead to the route.
func (r *route) openDB() *sql.DB {
	db := sql.OpenDB(r)
	go func() {
		<-r.ended
		_ = db.Close()
	}()
	return db
}

func (r *route) Connect(ctx context.Context) (driver.Conn, error) {
	conn := &routedConn{connector: r.connector, fixed: r}
	conn.join(ctx)
	return conn, nil
}

func (r *route) Driver() driver.Driver { return r.connector.source.Driver() }
