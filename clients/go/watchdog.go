package assent

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	reportAfter      = time.Second
	reportTimeout    = time.Second // The attempt waits one second longer.
	failurePause     = time.Second
	unsupportedPause = time.Minute // A gateway of release 0.4.0 takes no reports.

	driverGrace   = 100 * time.Millisecond // A driver has this long to interrupt a statement whose context has ended.
	cancelTimeout = 2 * time.Second
	rollbackGrace = time.Second // After a cancel request, a block has this long to return before it loses the connection.
)

// watchedConn is a connection of this module's own adapters. Any goroutine may call these methods.
type watchedConn interface {
	// Session returns the server's number for the connection, or 0.
	Session() uint64
	// CancelStatement interrupts the running statement, if there is one.
	CancelStatement(ctx context.Context) error
	// EndSession makes the server roll back. The connection is not used again.
	EndSession()
}

type watched struct {
	Database string `json:"database"`
	Session  uint64 `json:"session,omitempty"`
	Branch   string `json:"branch,omitempty"`

	conn        watchedConn // It is nil with an adapter of the application.
	isPreparing atomic.Bool
	isPrepared  atomic.Bool
}

// watchdog reports a block that runs for long, and interrupts it after a deadlock or the end of its context.
// A short block needs no goroutine.
type watchdog struct {
	client     *Client
	began      time.Time
	timer      *time.Timer
	conns      map[string]*watched
	stopped    chan struct{}
	interrupts sync.WaitGroup

	mutex         sync.Mutex // It guards the fields below, and the branch names.
	label         string
	deadlock      string // the gateway's description, if the block is the victim
	isInterrupted bool
	isSealed      bool // The commit request may have left.
	isStopped     bool
}

// Label is [Ops.Label]. The label also appears in the reports about a block that waits or holds up others.
func (b *Block) Label(label string) {
	b.Ops.Label(label)
	if _, err := labelPreference(label); err == nil && b.watchdog != nil {
		b.watchdog.change(func() { b.watchdog.label = label })
	}
}

func (b *Block) watch(names []string, began time.Time) {
	w := &watchdog{client: b.client, began: began, conns: map[string]*watched{}, stopped: make(chan struct{})}
	for _, name := range names {
		each := &watched{Database: name}
		if each.conn, _ = b.conns[name].(watchedConn); each.conn != nil {
			each.Session = each.conn.Session()
		}
		if own, ok := b.conns[name].(*sqlConn); ok && strings.HasPrefix(own.branch.Name, "assent-") {
			each.Branch = own.branch.Name
		} else if branch := b.branches[name]; branch != nil {
			each.Branch = branch.Name
		}
		w.conns[name] = each
	}
	b.watchdog, w.timer = w, time.AfterFunc(reportAfter-time.Since(began), w.report)
}

func (w *watchdog) change(fields func()) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	fields()
}

// follow interrupts the block's function once the context has ended, unless the function returns by itself.
func (w *watchdog) follow(ctx context.Context, function func() error) error {
	var hasReturned atomic.Bool
	defer hasReturned.Store(true)
	defer context.AfterFunc(ctx, func() {
		if w.sleep(driverGrace) && !hasReturned.Load() {
			w.interrupt("")
		}
	})()
	return function()
}

// seal precedes the commit request or a one-phase commit. It returns false if the block must roll back instead.
func (w *watchdog) seal() (mayCommit bool) {
	w.change(func() { w.isSealed = !w.isInterrupted; mayCommit = w.isSealed })
	return mayCommit
}

func (w *watchdog) isDoomed() (is bool) {
	w.change(func() { is = w.isInterrupted })
	return is
}

// stop waits for the cancel requests that are on their way, so that they cannot hit a later statement.
func (w *watchdog) stop() {
	if w == nil {
		return
	}
	w.timer.Stop()
	w.change(func() {
		if !w.isStopped {
			close(w.stopped)
		}
		w.isStopped = true
	})
	w.interrupts.Wait()
}

// sleep returns false if the watchdog has stopped.
func (w *watchdog) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-w.stopped:
		return false
	}
}

// interrupt dooms the block. After the commit request, only the failure of a running prepare can end it.
func (w *watchdog) interrupt(deadlock string) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if w.isStopped || w.isInterrupted || w.isSealed && !w.isPreparing() {
		return
	}
	w.isInterrupted, w.deadlock = true, deadlock
	for _, each := range w.conns {
		if isSealed := w.isSealed; each.Session != 0 && (!isSealed || each.isPreparing.Load()) {
			spawn(&w.interrupts, func() { w.interruptConn(each, !isSealed) })
		}
	}
}

// interruptConn always begins with a cancel request, because a server does not notice a closed socket while a
// statement waits. A prepared branch waits for nothing, and its rollback needs the connection.
func (w *watchdog) interruptConn(each *watched, mayEnd bool) {
	for round := 0; round < 2 && !each.isPrepared.Load(); round++ {
		ctx, cancel := context.WithTimeout(context.Background(), cancelTimeout)
		err := each.conn.CancelStatement(ctx)
		if cancel(); err != nil || round == 1 && mayEnd {
			each.conn.EndSession()
			return
		} else if !w.sleep(rollbackGrace) {
			return
		}
	}
}

func (w *watchdog) isPreparing() bool {
	for _, each := range w.conns {
		if each.isPreparing.Load() {
			return true
		}
	}
	return false
}

// nextReport returns nil if the reports have ended.
func (w *watchdog) nextReport(token string) []byte {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	report := struct {
		AgeMs    int64      `json:"age_ms"`
		Label    string     `json:"label,omitempty"`
		Token    string     `json:"token,omitempty"`
		Sessions []*watched `json:"sessions"`
	}{AgeMs: time.Since(w.began).Milliseconds(), Label: w.label, Token: token}
	for _, name := range slices.Sorted(maps.Keys(w.conns)) { // The token refers to the sessions by their positions.
		if each := w.conns[name]; each.Session != 0 || each.Branch != "" {
			report.Sessions = append(report.Sessions, each)
		}
	}
	if w.isStopped || w.isSealed && !w.isPreparing() || len(report.Sessions) == 0 {
		return nil
	}
	body, _ := json.Marshal(report)
	return body
}

// report lists the sessions only after the previous answer has arrived, which its token proves.
func (w *watchdog) report() {
	c, token := w.client, ""
	for body := w.nextReport(token); body != nil; body = w.nextReport(token) {
		var answer struct {
			Token, Deadlock string
			PauseMs         int64 `json:"pause_ms"`
		}
		pause := failurePause
		if quiet := c.quietUntil.Load(); quiet == nil || time.Now().After(*quiet) {
			g, r := c.choose(nil), &request{method: http.MethodPost, path: "/v1/blocks", body: body, untimed: true}
			failure := c.attempt(context.Background(), g, r, reportTimeout, false, &answer)
			if health := healthAfter(failure); health != working {
				c.note(g, health)
			} else if failure == nil {
				token, pause = answer.Token, time.Duration(answer.PauseMs)*time.Millisecond
			} else if r.status == http.StatusNotFound {
				until := time.Now().Add(unsupportedPause)
				c.quietUntil.Store(&until)
			}
		}
		if answer.Deadlock != "" {
			w.interrupt(answer.Deadlock)
		}
		w.sleep(pause)
	}
}
