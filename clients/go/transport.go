package assent

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// protocol is the number by which a gateway recognizes the release of this module.
const protocol = "7"

// A gateway closes the connection on a larger body before its refusal can be read.
const maxBodyBytes = 64 << 20

const (
	minPatience = 500 * time.Millisecond // However short its branch timeout is, a block waits this long for a response.
	urgentPause = 100 * time.Millisecond
	outageLimit = 5 * time.Second // A block may hold locks, so it waits only this long for a cluster that cannot commit.
)

// These alerts of TLS concern the handshake, a certificate, the protocol's version or the server's name.
var handshakeAlerts = []uint64{40, 42, 43, 44, 45, 46, 48, 70, 111, 112, 113, 114, 116}

type gateway struct {
	name      string // as configured
	base      string
	transport *http.Transport
	client    *http.Client

	gatewayState // Client.choosing protects it.
}

func newGateway(address string, config Config) (*gateway, error) {
	dialer := &net.Dialer{}
	transport := &http.Transport{
		DialContext:         dialer.DialContext,
		TLSClientConfig:     config.TLS.Clone(),
		MaxIdleConnsPerHost: 256,
		IdleConnTimeout:     30 * time.Second,
	}
	g := &gateway{name: address, base: strings.TrimRight(address, "/"), transport: transport}
	if path, ok := strings.CutPrefix(address, "unix:"); ok {
		g.base = "http://localhost"
		transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
			return dialer.DialContext(ctx, "unix", path)
		}
	} else if u, err := url.Parse(address); err != nil || u.User != nil || u.Host == "" ||
		(u.Scheme != "http" && u.Scheme != "https") || strings.ContainsAny(address, "?#") {
		// The address is not quoted, because it may contain a password.
		return nil, invalid("a URL must be http://HOST:PORT[/PATH], https://HOST:PORT[/PATH] or unix:PATH, " +
			"without a user or password")
	}
	g.client = &http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	if config.WrapTransport != nil {
		g.client.Transport = config.WrapTransport(transport)
	}
	return g, nil
}

// retry paces attempts with growing random pauses until a deadline.
type retry struct {
	end   time.Time
	pause time.Duration
	holds map[*gateway]time.Time // By gateway, the time before which Retry-After forbids another attempt.

	tlsFailed   map[*gateway]bool // The gateways with which the TLS handshake has failed.
	urgentUntil time.Time         // Until then, the pauses stay short.
}

func (c *Client) newRetry() *retry {
	return &retry{end: time.Now().Add(c.timeout), pause: 10 * time.Millisecond, holds: map[*gateway]time.Time{},
		tlsFailed: map[*gateway]bool{}}
}

// isFinal notes a gateway's failure, and reports whether further attempts are pointless.
func (r *retry) isFinal(c *Client, g *gateway, failure *Error) bool {
	if failure.Reason == "TLS" {
		r.tlsFailed[g] = true
		return len(r.tlsFailed) == len(c.gateways)
	}
	return failure.Kind != ErrUnavailable
}

// awaitQueue reports whether a queue that was too long for one attempt can be expected to drain before the deadline.
// It then holds back the attempts at all gateways.
func (r *retry) awaitQueue(c *Client, refusal *Error) bool {
	for _, g := range c.gateways {
		r.holds[g] = time.Now().Add(refusal.RetryAfter)
	}
	return !refusal.sustained && 2*refusal.RetryAfter < time.Until(r.end)
}

// retryTime returns the time that the header Retry-After names, or the zero time.
func retryTime(response *http.Response) time.Time {
	value := response.Header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(value, 10, 32); err == nil {
		return time.Now().Add(time.Duration(seconds) * time.Second)
	}
	date, _ := http.ParseTime(value)
	return date
}

// waitForGateway is like wait, but continues until a gateway may be asked. It returns nil if no attempt may follow.
func (r *retry) waitForGateway(ctx context.Context, c *Client) *gateway {
	for r.wait(ctx) {
		if g := c.choose(r.holds); g != nil {
			return g
		}
	}
	return nil
}

// wait pauses, and reports whether another attempt may follow.
func (r *retry) wait(ctx context.Context) bool {
	select {
	case <-time.After(rand.N(r.pause)):
	case <-ctx.Done():
	}
	if r.pause = min(2*r.pause, time.Second); time.Now().Before(r.urgentUntil) {
		r.pause = min(r.pause, urgentPause)
	}
	return ctx.Err() == nil && time.Now().Before(r.end)
}

type request struct {
	method, path string
	body         []byte
	id           string
	preference   string        // It has elements of the Prefer header, or is empty.
	untimed      bool          // The gateway takes no timeout for this path.
	brief        bool          // Each gateway gets one short attempt.
	sent         bool          // A copy has been given to a connection.
	inDoubt      bool          // A copy may have had an effect, or may still have one.
	status       int           // the status of the last response
	first        time.Time     // The time of the first attempt.
	waited       time.Duration // This much of the client's timeout has passed before the call.
	// A block's branch timeout. For that long, the request is urgent: it leaves a silent gateway early, and makes only
	// short pauses.
	within time.Duration
	// The call may outlast this context of its caller, but only while a copy is in doubt. It may be nil.
	caller context.Context
	next   []*offer // The answer has these names for the next block.
	// The answer has these names of the databases and services of the commit.
	committedIn []string
}

func (r *request) decides() bool { return r.method == http.MethodPut || r.method == http.MethodDelete }

func (r *request) prefer(element string) {
	r.preference = strings.TrimPrefix(r.preference+", "+element, ", ")
}

// send makes one attempt. The caller must close the body of the response.
func (c *Client) send(ctx context.Context, g *gateway, r *request, limit time.Duration) (*http.Response, *Error) {
	var connecting, connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { connecting.Store(true) },
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	})
	req, err := http.NewRequestWithContext(ctx, r.method, g.base+r.path, bytes.NewReader(r.body))
	if err != nil {
		return nil, invalid("%v", err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Assent-Protocol", protocol)
	req.Header.Set("User-Agent", "assent-go")
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	if c.Combine || c.NoCombine {
		req.Header.Set("Prefer", strings.TrimSuffix(fmt.Sprintf("assent-combine=%t, %s", !c.NoCombine, r.preference), ", "))
	} else if r.preference != "" {
		req.Header.Set("Prefer", r.preference)
	}
	if !r.untimed {
		req.Header.Set("Assent-Timeout", milliseconds(limit))
	}
	if r.inDoubt && r.method == http.MethodPut || r.method == http.MethodDelete && r.body != nil {
		req.Header.Set("Idempotency-Age", strconv.FormatInt(time.Since(r.first).Milliseconds()+1, 10))
	}
	response, err := g.client.Do(req)
	if err == nil {
		r.sent, r.status = true, response.StatusCode
		return response, nil
	}
	if isTLSFailure(err) {
		r.sent = r.sent || connected.Load()
		return nil, &Error{Kind: ErrRefused, Reason: "TLS", Message: "cannot connect to " + g.name, Cause: err}
	}
	var op *net.OpError
	if connected.Load() || !connecting.Load() && (!errors.As(err, &op) || op.Op != "dial") {
		r.sent, r.inDoubt = true, true
	}
	return nil, connectionError(g, err)
}

func connectionError(g *gateway, cause error) *Error {
	return &Error{Kind: ErrUnavailable, Reason: "CONNECTION", Message: "no answer from " + g.name, Cause: cause}
}

func isTLSFailure(err error) bool {
	var certificate *tls.CertificateVerificationError
	if errors.As(err, &certificate) || errors.Is(err, http.ErrSchemeMismatch) {
		return true
	}
	var op *net.OpError
	if !errors.As(err, &op) || op.Op != "remote error" {
		return false
	}
	alert := reflect.ValueOf(op.Err) // The package crypto/tls does not export its type.
	return alert.CanUint() && slices.Contains(handshakeAlerts, alert.Uint())
}

// failureOf interprets a response other than a success. One that is not a gateway's gets the reason HTTP.
func failureOf(response *http.Response, body []byte) *Error {
	status := response.StatusCode
	var answer struct {
		Status, Reason, Message, TxID, SQLState string
		ID, Outcome                             string
		Sustained, Repeatable                   bool
		RetryAfter                              uint32 `json:"retry_after"`
		Closed                                  closed
		CommittedIn                             []string `json:"committed_in"`
	}
	if json.Unmarshal(body, &answer) != nil || answer.Reason == "" || status == http.StatusOK ||
		!slices.Contains([]string{"aborted", "refused", "unknown", "mixed"}, answer.Status) {
		answer.Status, answer.Reason, answer.Message = "", "HTTP", fmt.Sprintf("status %d: %.200q", status, body)
	}
	if status == http.StatusBadRequest && answer.Reason == "INVALID" && response.Header.Get("Assent-Protocol") == "" {
		answer.Reason = "OUTDATED_GATEWAY"
		answer.Message = "the gateway is older than this package; upgrade all gateways before the packages"
	}
	e := &Error{Kind: ErrRefused, Reason: answer.Reason, Message: answer.Message, TxID: answer.TxID,
		SQLState: answer.SQLState, retryAt: retryTime(response), outcome: answer.Outcome, answeredID: answer.ID,
		committedIn: answer.CommittedIn}
	if answer.Status == "refused" || answer.Status == "aborted" {
		e.RetryAfter, e.sustained = time.Duration(answer.RetryAfter)*time.Second, answer.Sustained
		e.closed, e.isRepeatable = answer.Closed, answer.Repeatable
	}
	switch {
	case status == http.StatusConflict && answer.Status == "aborted":
		e.Kind = ErrAborted
	case answer.Status == "mixed":
		e.Kind = ErrMixed
	case answer.Reason == "FORGOTTEN":
		e.Kind = ErrUnknown
	case status >= 500 || status == http.StatusRequestTimeout || status == http.StatusTooManyRequests:
		e.Kind = ErrUnavailable
	}
	return e
}

func (c *Client) attempt(ctx context.Context, g *gateway, r *request, limit time.Duration, isUrgent bool,
	answer any) *Error {
	patience := limit + time.Second // The gateway's own timeout expires first, because its response names the cause.
	if isUrgent {
		patience = min(patience, max(r.within/4, minPatience))
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	response, failure := c.send(ctx, g, r, limit)
	if failure != nil {
		return failure
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && !r.isAnswer(response.StatusCode, body) {
		failure = failureOf(response, body)
		if failure.Reason == "HTTP" && (r.decides() && !r.inDoubt || response.StatusCode == http.StatusOK) {
			failure.Kind = ErrUnavailable // A proxy may have forwarded the request.
		}
		if isUrgent && response.StatusCode != http.StatusTooManyRequests && failure.RetryAfter == 0 {
			failure.retryAt = time.Time{}
		}
		r.inDoubt = r.inDoubt || failure.Kind == ErrUnavailable && failure.RetryAfter == 0
		return failure
	}
	if err == nil {
		err = json.Unmarshal(body, answer)
	}
	if err != nil {
		r.inDoubt = true
		return connectionError(g, err)
	}
	return nil
}

// isAnswer reports whether a response is a success, or says that a key is absent.
func (r *request) isAnswer(status int, body []byte) bool {
	var answer struct {
		Status, TxID string
		Found        *bool
	}
	if r.id != "" {
		return status == http.StatusOK && json.Unmarshal(body, &answer) == nil && answer.Status == "committed" &&
			answer.TxID != ""
	}
	return status == http.StatusOK ||
		status == http.StatusNotFound && json.Unmarshal(body, &answer) == nil && answer.Found != nil
}

// call repeats the request, from gateway to gateway, until it has an answer or the time is over.
func (c *Client) call(ctx context.Context, r *request, answer any) error {
	failure := &Error{Kind: ErrUnavailable, Reason: "CANCELLED", Message: "the context has ended"}
	tries, attempts, began := c.newRetry(), 0, time.Now()
	tries.end, tries.urgentUntil = tries.end.Add(-r.waited), began.Add(r.within)
	for g := c.choose(nil); g != nil && ctx.Err() == nil; g = tries.waitForGateway(ctx, c) {
		limit := max(min(time.Until(tries.end), c.timeout/3, 299*time.Second), time.Millisecond)
		if r.brief {
			limit = min(limit, outageLimit)
		}
		if failure = c.attempt(ctx, g, r, limit, time.Now().Before(tries.urgentUntil), answer); ctx.Err() == nil {
			c.note(g, healthAfter(failure))
		}
		if failure == nil {
			return nil
		}
		if tries.isFinal(c, g, failure) || failure.RetryAfter > 0 && (r.brief || !tries.awaitQueue(c, failure)) {
			break
		}
		if r.within > 0 && r.method == http.MethodPost && failure.Reason == "UNREACHABLE" && time.Since(began) >= outageLimit {
			break
		}
		if r.caller != nil && r.caller.Err() != nil && !r.inDoubt {
			ctx = r.caller
			break
		}
		tries.holds[g] = failure.retryAt
		if attempts++; r.brief && attempts == len(c.gateways) {
			break
		}
	}
	if failure.Kind == ErrUnavailable && ctx.Err() != nil && !errors.Is(failure.Cause, ctx.Err()) {
		failure.Cause = errors.Join(failure.Cause, ctx.Err())
	}
	// Even if the last copy was refused, an earlier one may have committed.
	final := failure.Kind == ErrAborted || failure.Kind == ErrMixed || failure.Reason == "ID_REUSED"
	if r.inDoubt && !final && r.decides() {
		failure.Kind = ErrUnknown
	}
	failure.ID = r.id
	return failure
}

// confirm waits for the databases to confirm the commit of a block's request. Its only error is ErrMixed.
func (c *Client) confirm(ctx context.Context, put *request, commit *Commit) error {
	tries := c.newRetry()
	tries.end, tries.urgentUntil = put.first.Add(c.timeout), put.first.Add(put.within)
	for more := time.Now().Before(tries.end); more && commit.Databases == "unconfirmed"; {
		r := txnRequest(http.MethodGet, put.id)
		r.within, r.waited = put.within, time.Since(put.first)
		switch outcome, err := c.callTxn(ctx, r); {
		case errors.Is(err, ErrMixed):
			return err
		case err != nil:
			return nil
		case outcome.Databases != "unconfirmed":
			commit.Databases = "committed"
		default:
			more = tries.wait(ctx)
		}
	}
	return nil
}

func txnRequest(method, id string) *request {
	// Proxies would otherwise resolve the ids "." and "..".
	path := "/v1/txn/" + strings.ReplaceAll(url.PathEscape(id), ".", "%2E")
	return &request{method: method, path: path, id: id, first: time.Now()}
}

func milliseconds(d time.Duration) string {
	return fmt.Sprintf("%dms", (d + time.Millisecond - 1).Milliseconds())
}
