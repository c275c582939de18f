package assent

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

const (
	// A branch name ends with these digits. The first 12 are the Unix time in milliseconds, and 17 to 27 are random.
	nameDigits = 32
	maxSkewMs  = 5000
	// A gateway that does not answer takes at most 1/pauseFactor of the application's time.
	pauseFactor = 100
)

type nameKey struct {
	database string
	within   time.Duration
}

// branchName lets a client name an XA branch before it is known whether Assent will commit the branch.
type branchName struct {
	stem, digits string
	made         time.Time // the local time that corresponds to the time in the digits
}

func parseName(text string) branchName {
	at := max(len(text)-nameDigits, 0)
	return branchName{text[:at], fmt.Sprintf("%0*s", nameDigits, text[at:]), time.Now()}
}

func (n branchName) String() string { return n.stem + n.digits }

// cluster returns the first half of assent-CLUSTER-NODE-ID. The node may differ between a derived name and a fresh one,
// because a new owner accepts its predecessor's names.
func (n branchName) cluster() string {
	return n.stem[:strings.LastIndex(strings.TrimSuffix(n.stem, "-"), "-")+1]
}

func (n branchName) nowMs() int64 {
	ms, _ := strconv.ParseInt(n.digits[:12], 16, 64)
	return ms + time.Since(n.made).Milliseconds()
}

// deriveName continues from the gateway's last name. Without one, it returns a name that participants ignore.
func (c *Client) deriveName(ctx context.Context, key nameKey) (branchName, error) {
	if _, known := c.lastNames.Load(key); !known {
		start := time.Now()
		if next, paused := c.nextTries.Load(key.database); !paused || start.After(next.(time.Time)) {
			if _, err := c.requestName(ctx, key, true); err != nil && ctx.Err() == nil {
				c.nextTries.Store(key.database, start.Add(max(time.Second, pauseFactor*time.Since(start))))
			}
		}
	}
	random := make([]byte, nameDigits/2)
	_, err := rand.Read(random)
	name := parseName("local-" + hex.EncodeToString(random))
	if stored, known := c.lastNames.Load(key); known {
		last := stored.(branchName)
		name.stem = last.stem
		name.digits = fmt.Sprintf("%012x%s%s%s", last.nowMs(), last.digits[12:17], name.digits[:11], last.digits[28:])
	}
	return name, err
}

func (c *Client) requestName(ctx context.Context, key nameKey, brief bool) (spare, error) {
	answer, err := c.newBranch(ctx, key.database, key.within, request{brief: brief, within: key.within})
	if err != nil {
		return spare{}, err
	}
	return c.receive(key, answer), nil
}

func (c *Client) receive(key nameKey, answer offer) spare {
	c.lastNames.Store(key, parseName(answer.Name))
	c.site(key.database).overlapMs.Store(answer.OverlapMs)
	return spare{answer.Branch, key, time.Now().Add(time.Duration(answer.KeepMs) * time.Millisecond), answer.Impaired}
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

// substitute puts the derived name into the statements of a branch that the gateway has just named.
func (n branchName) substitute(fresh *Branch) error {
	given := parseName(fresh.Name)
	if n.cluster() != given.cluster() {
		return errForeignName
	}
	if skew := n.nowMs() - given.nowMs(); max(skew, -skew) > maxSkewMs {
		return errClockJump
	}
	for i, statement := range fresh.Prepare {
		fresh.Prepare[i] = strings.ReplaceAll(statement, fresh.Name, n.String())
	}
	fresh.Name = n.String()
	return nil
}
