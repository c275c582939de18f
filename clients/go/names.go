package assent

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// A gateway that does not answer takes at most 1/pauseFactor of the application's time.
const pauseFactor = 100

type nameKey struct {
	database string
	within   time.Duration
}

// template is the part of a gateway's answer from which a client makes names and statements.
type template struct {
	Name, Prefix        string
	TimeMs              int64 `json:"time_ms"`
	EarliestMs          int64 `json:"earliest_ms"`
	LatestMs            int64 `json:"latest_ms"`
	Prepare, Overlapped []string
	Compound, Distant   bool
	KeepsLocks          bool  `json:"keeps_locks"`
	RestMs              int64 `json:"rest_ms"`

	received time.Time
}

// rollBackPrepared makes one attempt to have a branch rolled back by its participant.
func (c *Client) rollBackPrepared(ctx context.Context, branch string) bool {
	var answer struct{ Status string }
	r := &request{method: http.MethodDelete, path: "/v1/prepared/" + branch}
	return c.attempt(ctx, c.choose(nil), r, time.Second, false, &answer) == nil && answer.Status == "rolled_back"
}

func (t *template) statements(name, id string, overlaps bool) (all []string) {
	list, fill := t.Prepare, strings.NewReplacer("{name}", name, "{id}", hex.EncodeToString([]byte(id)))
	if overlaps {
		list = t.Overlapped
	}
	for _, each := range list {
		all = append(all, fill.Replace(each))
	}
	return all
}

// branchName lets a client name an XA branch before it is known whether Assent will commit the branch.
type branchName struct {
	text string
	from *template // It is nil if no gateway has answered.
}

// deriveName continues from the gateway's last name. Without one, it returns a name that participants ignore, unless the
// block is known to need the cluster.
func (c *Client) deriveName(ctx context.Context, key nameKey, needsCluster bool) (branchName, error) {
	if _, known := c.lastNames.Load(key); !known && needsCluster {
		if _, err := c.requestName(ctx, key, false); err != nil {
			return branchName{}, err
		}
	} else if !known {
		start := time.Now()
		if next, paused := c.nextTries.Load(key.database); !paused || start.After(next.(time.Time)) {
			if _, err := c.requestName(ctx, key, true); err != nil && ctx.Err() == nil {
				c.nextTries.Store(key.database, start.Add(max(time.Second, pauseFactor*time.Since(start))))
			}
		}
	}
	random := make([]byte, 16)
	_, err := rand.Read(random)
	stored, known := c.lastNames.Load(key)
	if !known {
		return branchName{text: "local-" + hex.EncodeToString(random)}, err
	}
	last := stored.(*template)
	now := fmt.Sprintf("%012x", last.TimeMs+time.Since(last.received).Milliseconds())
	fill := strings.NewReplacer("{time}", now, "{random}", hex.EncodeToString(random)[:11])
	return branchName{fill.Replace(last.Name), last}, err
}

func (c *Client) requestName(ctx context.Context, key nameKey, brief bool) (spare, error) {
	answer, err := c.newBranch(ctx, key.database, key.within, request{brief: brief, within: key.within})
	if err != nil {
		return spare{}, err
	} else if answer.Template == nil {
		return spare{}, &Error{Kind: ErrRefused, Reason: "HTTP", Message: "the response with a name is not a gateway's"}
	}
	return c.receive(key, answer), nil
}

func (c *Client) receive(key nameKey, answer offer) spare {
	answer.Template.received = time.Now()
	c.lastNames.Store(key, answer.Template)
	expiry := time.Now().Add(time.Duration(answer.KeepMs) * time.Millisecond)
	return spare{answer.Branch, answer.Template, key, expiry, answer.Impaired}
}

// takeName asks the gateway only if no earlier block has left a name.
func (c *Client) takeName(ctx context.Context, key nameKey) (spare, error) {
	if name, ok := c.spares.take(key); ok {
		return name, nil
	}
	slot := &Ops{ops: []op{{"database": key.database}}}
	if refusal := c.entrance.check(slot, ""); refusal != nil {
		return spare{}, refusal
	}
	name, err := c.requestName(ctx, key, false)
	c.entrance.hear(slot, err)
	return name, err
}

var (
	errForeignName = errors.New("no gateway of this cluster had answered when the block began; run it again")
	errClockJump   = errors.New("a clock has jumped since the last answer of a gateway; run the block again")
)

// check returns an error unless a branch may be prepared under the derived name.
func (n branchName) check(fresh *template) error {
	if !strings.HasPrefix(n.text, fresh.Prefix) {
		return errForeignName
	}
	if ms := n.from.TimeMs + fresh.received.Sub(n.from.received).Milliseconds(); ms < fresh.EarliestMs || ms > fresh.LatestMs {
		return errClockJump
	}
	return nil
}
