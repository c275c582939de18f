package assent

import (
	"context"
	"net/http"
	"slices"
	"time"
)

const (
	probeEvery   = time.Second
	probeTimeout = 2 * time.Second
)

// health is the result of a gateway's last request. docs/internals/databases.md explains how it is used.
type health int

const (
	working health = iota
	failing        // The response was a temporary failure.
	silent         // The gateway could not be reached, or did not respond in time.
)

type gatewayState struct {
	health   health
	failedAt time.Time // It is zero while the gateway is working.
	probeAt  time.Time
}

func healthAfter(failure *Error) health {
	switch {
	case failure == nil:
		return working
	case failure.Reason == "CONNECTION" || failure.Reason == "TLS":
		return silent
	case failure.Kind == ErrUnavailable:
		return failing
	}
	return working
}

func (c *Client) note(g *gateway, h health) {
	now := time.Now()
	state := gatewayState{health: h, probeAt: now.Add(probeEvery)}
	if h != working {
		state.failedAt = now
	}
	c.choosing.Lock()
	g.gatewayState = state
	c.choosing.Unlock()
	if h == silent { // Its idle connections would probably not respond either.
		g.transport.CloseIdleConnections()
	}
}

// choose returns the first working gateway, or else the one whose failure is the oldest. A silent one counts only if
// all are silent. It returns nil if the request must wait for the end of a hold.
func (c *Client) choose(holds map[*gateway]time.Time) (chosen *gateway) {
	c.choosing.Lock()
	defer c.choosing.Unlock()
	now := time.Now()
	hasOthers := slices.ContainsFunc(c.gateways, func(g *gateway) bool { return g.health != silent })
	for _, g := range c.gateways {
		isUsable := !now.Before(holds[g]) && (g.health != silent || !hasOthers)
		if isUsable && (chosen == nil || g.failedAt.Before(chosen.failedAt)) {
			chosen = g
		}
	}
	for _, g := range c.gateways {
		if g.health != working && g != chosen && !now.Before(holds[g]) && now.After(g.probeAt) {
			g.probeAt = now.Add(probeEvery)
			go c.probe(g)
		}
	}
	return chosen
}

func (c *Client) probe(g *gateway) {
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	if response, _ := c.send(ctx, g, &request{method: http.MethodGet, path: "/readyz", untimed: true}, 0); response != nil {
		defer response.Body.Close()
		c.note(g, healthAfter(failureOf(response, nil)))
	}
}
