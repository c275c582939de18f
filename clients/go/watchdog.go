package assent

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"net/http"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	reportAfter   = time.Second
	reportTimeout = time.Second // The attempt waits one second longer.
	failurePause  = time.Second

	errNoSuchThread = 1094 // The block has already lost its connection to MariaDB or MySQL.

	driverGrace   = 100 * time.Millisecond // A driver has this long to interrupt a statement whose context has ended.
	cancelTimeout = 2 * time.Second
	rollbackGrace = time.Second // After a cancel request, a block has this long to return before it loses the connection.
)

// watchdog reports a block that runs for long, and interrupts it after a deadlock or the end of its context.
// A short block needs no goroutine.
type watchdog struct {
	block      *Block // The token refers to its members by their positions.
	timer      *time.Timer
	stopped    chan struct{}
	interrupts sync.WaitGroup

	mutex         sync.Mutex // It guards the fields below, and the branch names.
	label         string
	deadlock      string // the gateway's description, if the block is the victim
	isInterrupted bool
	isStopped     bool
}

// Label is [Ops.Label]. The label also appears in the reports about a block that waits or holds up others.
func (b *Block) Label(label string) {
	b.Ops.Label(label)
	if _, err := labelPreference(label); err == nil {
		b.watchdog.change(func() { b.watchdog.label = label })
	}
}

func (b *Block) watch() {
	b.watchdog = &watchdog{block: b, stopped: make(chan struct{})}
	b.watchdog.timer = time.AfterFunc(reportAfter, b.watchdog.report)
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
	w.change(func() {
		if mayCommit = !w.isInterrupted; mayCommit {
			w.block.scope.move(stateRequested)
		}
	})
	return mayCommit
}

func (w *watchdog) isDoomed() (is bool) {
	w.change(func() { is = w.isInterrupted })
	return is
}

// stop waits for the cancel requests that are on their way, so that they cannot hit a later statement.
func (w *watchdog) stop() {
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
	if w.isStopped || w.isInterrupted || w.block.scope.is(stateRequested) && !w.isPreparing() {
		return
	}
	w.isInterrupted, w.deadlock = true, deadlock
	for _, each := range w.block.members {
		if isSealed := w.block.scope.is(stateRequested); !isSealed || each.isPreparing.Load() {
			w.interrupts.Go(func() { w.interruptConn(each, !isSealed) })
		}
	}
}

// interruptConn always begins with a cancel request, because a server does not notice a closed socket while a
// statement waits. A prepared branch waits for nothing, and its rollback needs the connection.
func (w *watchdog) interruptConn(each *member, mayEnd bool) {
	for round := 0; round < 2 && !each.isPrepared.Load(); round++ {
		ctx, cancel := context.WithTimeout(context.Background(), cancelTimeout)
		err := each.conn.Interrupt(ctx, false)
		if cancel(); err != nil || round == 1 && mayEnd {
			w.giveUp(each, err)
			return
		} else if !w.sleep(rollbackGrace) {
			return
		}
	}
}

// giveUp closes the connection.
func (w *watchdog) giveUp(m *member, failure error) {
	if failure != nil && !errors.Is(failure, errNoSession) && errorNumber(failure) != errNoSuchThread {
		if _, wasLogged := w.block.client.warned.LoadOrStore(m.Driver, true); !wasLogged {
			log.Printf("assent: warning: with %s %s, Assent could not cancel a statement, so it closes the block's "+
				"connection. A waiting statement can keep its locks until the server's lock timeout: %v",
				m.Driver, versionOf(m.Driver), failure)
		}
	}
	_ = m.conn.Interrupt(context.Background(), true)
}

func versionOf(importPath string) string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, module := range info.Deps {
			if strings.HasPrefix(importPath+"/", module.Path+"/") {
				return module.Version
			}
		}
	}
	return "of an unknown version"
}

func (w *watchdog) isPreparing() bool {
	for _, each := range w.block.members {
		if each.isPreparing.Load() {
			return true
		}
	}
	return false
}

// nextReport returns nil if the reports have ended, and no bytes if the block has no session yet.
func (w *watchdog) nextReport(token string) []byte {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	report := struct {
		AgeMs    int64     `json:"age_ms"`
		Label    string    `json:"label,omitempty"`
		Token    string    `json:"token,omitempty"`
		Sessions []*member `json:"sessions"`
	}{AgeMs: time.Since(w.block.lessons.firstBegan).Milliseconds(), Label: w.label, Token: token}
	report.Sessions = w.block.members
	if w.isStopped || w.block.scope.is(stateRequested) && !w.isPreparing() {
		return nil
	} else if len(w.block.members) == 0 {
		return []byte{}
	}
	body, _ := json.Marshal(report)
	return body
}

// report lists the sessions only after the previous answer has arrived, which its token proves.
func (w *watchdog) report() {
	c, token := w.block.client, ""
	for body := w.nextReport(token); body != nil; body = w.nextReport(token) {
		if len(body) == 0 {
			w.sleep(failurePause)
			continue
		}
		var answer struct {
			Token, Deadlock string
			PauseMs         int64 `json:"pause_ms"`
		}
		pause := failurePause
		g, r := c.choose(nil), &request{method: http.MethodPost, path: "/v1/blocks", body: body, untimed: true}
		failure := c.attempt(context.Background(), g, r, reportTimeout, false, &answer)
		if health := healthAfter(failure); health != working {
			c.note(g, health)
		} else if failure == nil {
			token, pause = answer.Token, time.Duration(answer.PauseMs)*time.Millisecond
		}
		if answer.Deadlock != "" {
			w.interrupt(answer.Deadlock)
		}
		w.sleep(pause)
	}
}
