// Package assent is a client for assent-gateway. It reads and writes Assent's keys, and commits transactions
// atomically across PostgreSQL, MariaDB and MySQL databases. See [Client.Atomic] for transactions on your own
// connections, and [Client.Txn] for transactions that Assent runs.
package assent

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"
)

// Config holds the optional settings of a client.
type Config struct {
	// Fallbacks are the URLs of further gateways, nearest first. Each is used while the earlier ones do not work.
	Fallbacks []string
	// Token is sent as a bearer token.
	Token string
	// Timeout limits each call, including its retries. One attempt gets a third of it. The default is 30 seconds.
	Timeout time.Duration
	// TLS configures https connections. By default, the system's certificate authorities are trusted.
	TLS *tls.Config
	// IDPrefix begins the ids that the client generates, and so determines where their receipts are stored.
	IDPrefix string
	// WrapTransport can add tracing or metrics to the HTTP transport. The wrapper must not retry requests.
	WrapTransport func(http.RoundTripper) http.RoundTripper
}

// Client sends requests to gateways. It is safe for concurrent use.
type Client struct {
	// OnePhase lets [Client.Atomic] commit without Assent if the block writes to at most one database, has no keys,
	// events or other operations, and neither sets nor reads its id. Such a commit has no outcome to look up.
	// It is true by default. Set it to false before you use the client, to commit every block through Assent.
	OnePhase bool
	// Combine allows the gateway to commit transactions in groups. Set the field before you use the client.
	Combine bool
	// NoCombine declines groups even in databases with the setting "combine: always". It overrides Combine.
	NoCombine bool

	gateways []*gateway
	choosing sync.Mutex
	token    string
	timeout  time.Duration
	idPrefix string
	entrance entrance
	start    slowStart
	spares   spares
	budget   retryBudget

	lastNames sync.Map // the gateway's last *template for each nameKey
	warned    sync.Map // the warnings that are not needed again
	nextTries sync.Map // for each database, the time.Time until which no first name is requested
}

// NewClient returns a client for the gateway at http://HOST:PORT[/PATH], https://HOST:PORT[/PATH] or unix:PATH.
// It does not connect yet.
func NewClient(url string, config Config) (*Client, error) {
	c := &Client{
		OnePhase: true,
		token:    strings.TrimSpace(config.Token),
		timeout:  cmp.Or(config.Timeout, 30*time.Second),
		idPrefix: config.IDPrefix,
	}
	if c.timeout < 0 {
		return nil, invalid("the timeout must not be negative")
	}
	if strings.ContainsFunc(c.token, unicode.IsControl) {
		return nil, invalid("the token must be one line of text")
	}
	for _, address := range append([]string{url}, config.Fallbacks...) {
		g, err := newGateway(address, config)
		if err != nil {
			return nil, err
		}
		c.gateways = append(c.gateways, g)
	}
	return c, nil
}

// Close closes the connections that are kept for later calls.
func (c *Client) Close() {
	for _, g := range c.gateways {
		g.transport.CloseIdleConnections()
	}
}

// Version returns the gateway's version.
func (c *Client) Version(ctx context.Context) (string, error) {
	var answer struct{ Version string }
	err := c.call(ctx, &request{method: http.MethodGet, path: "/v1/version", untimed: true}, &answer)
	return answer.Version, err
}

// Outcome returns the commit of an id, or [ErrAborted]. It returns nil, nil if the id has no outcome, in which
// case the transaction may still commit.
func (c *Client) Outcome(ctx context.Context, id string) (*Commit, error) {
	commit, err := c.callTxn(ctx, txnRequest(http.MethodGet, id))
	if hasReason(err, "NOT_FOUND") {
		return nil, nil
	}
	return commit, err
}

// Cancel aborts an id unless it has an outcome. It returns the commit if the id has committed, and nil, nil if
// the id has not committed and never will.
func (c *Client) Cancel(ctx context.Context, id string) (*Commit, error) {
	commit, err := c.callTxn(ctx, txnRequest(http.MethodDelete, id))
	if errors.Is(err, ErrAborted) {
		return nil, nil
	}
	return commit, err
}

func (c *Client) callTxn(ctx context.Context, r *request) (*Commit, error) {
	if r.id == "" {
		return nil, invalid("the id must not be empty")
	}
	var answer struct {
		commitJSON
		Next        []*offer
		CommittedIn []string `json:"committed_in"`
	}
	if err := c.call(ctx, r, &answer); err != nil {
		return nil, err
	}
	r.next, r.committedIn = answer.Next, answer.CommittedIn
	return answer.commit(), nil
}

// NewBranch returns a name under which to prepare a transaction in a database. Assent rolls the prepared branch
// back unless a commit includes it within the given time; zero selects the participant's branch-timeout.
// Most applications use [Client.Atomic] instead.
func (c *Client) NewBranch(ctx context.Context, database string, within time.Duration) (Branch, error) {
	answer, err := c.newBranch(ctx, database, within, request{})
	return answer.Branch, err
}

func (c *Client) newBranch(ctx context.Context, database string, within time.Duration, r request) (offer, error) {
	r.method, r.path = http.MethodPost, "/v1/branches/"+url.PathEscape(database)
	if within != 0 {
		r.path += "?within=" + milliseconds(within)
	}
	var branch offer
	if err := c.call(ctx, &r, &branch); err != nil {
		return offer{}, err
	}
	if len(branch.Begin) == 0 || len(branch.Prepare) == 0 {
		return offer{}, invalid("the gateway returned no statements for the branch; upgrade the gateway")
	}
	return branch, nil
}

// Level is the consistency level of a read.
type Level string

// The read levels.
const (
	Strong   Level = "strong"
	Snapshot Level = "snapshot"
	Session  Level = "session"
	Bounded  Level = "bounded"
	Eventual Level = "eventual"
)

// ReadOptions holds the optional settings of a read. A nil pointer selects a strong read.
type ReadOptions struct {
	Level      Level         // by default, the level that the next three fields imply
	Bound      time.Duration // the maximum staleness
	Session    string        // the session token of an earlier commit or read
	Timestamp  Timestamp     // the timestamp of the snapshot
	At         string        // the participant or datacenter to read from
	Descending bool          // for Scan: return the keys in descending order
	PageSize   int           // for Scan: the number of entries per request
}

func (o *ReadOptions) path(keys Keys) string {
	query := keys.query()
	if o != nil {
		set := func(name, value string, given bool) {
			if given {
				query.Set(name, value)
			}
		}
		set("level", string(o.Level), o.Level != "")
		set("bound", milliseconds(o.Bound), o.Bound != 0)
		set("session", o.Session, o.Session != "")
		set("timestamp", o.Timestamp.String(), o.Timestamp != 0)
		set("at", o.At, o.At != "")
		set("descending", "true", o.Descending)
		set("limit", strconv.Itoa(o.PageSize), o.PageSize != 0)
	}
	return "/v1/keys?" + query.Encode()
}

// Get reads a key. A missing key is not an error; see [Entry.Found].
func (c *Client) Get(ctx context.Context, key string, options *ReadOptions) (Entry, error) {
	var answer pageJSON
	if err := c.call(ctx, &request{method: http.MethodGet, path: options.path(Key(key))}, &answer); err != nil {
		return Entry{}, err
	}
	return answer.read(answer.entryJSON), nil
}

// Scan iterates over existing keys, which it fetches page by page. An error ends the iteration. Only at level
// [Snapshot] are all pages read at the same timestamp.
func (c *Client) Scan(ctx context.Context, keys Keys, options *ReadOptions) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		err := c.pages(ctx, options.path(keys), func(page *pageJSON) bool {
			for _, entry := range page.entries() {
				if !yield(entry, nil) {
					return false
				}
			}
			return true
		})
		if err != nil {
			yield(Entry{}, err)
		}
	}
}

func (c *Client) pages(ctx context.Context, path string, visit func(*pageJSON) bool) error {
	for path != "" {
		var page pageJSON
		if err := c.call(ctx, &request{method: http.MethodGet, path: path}, &page); err != nil {
			return err
		}
		if !visit(&page) {
			break
		}
		path = page.Next
	}
	return nil
}
