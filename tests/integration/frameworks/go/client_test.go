package assenttest

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"math"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"assent.example/assent"
)

func newPrefix() string { return "dc1/" + rand.Text() + "/" }

func put(c *assent.Client, key, value string) (*assent.Commit, error) {
	txn := c.Txn()
	txn.Put(key, []byte(value))
	return txn.Commit(ctx)
}

func TestKeys_values_and_ids_may_contain_any_characters(t *testing.T) {
	for _, text := range []string{"", "a b+c%2F/../?#&", "\xff\x00", "é\u2028<"} {
		key := newPrefix() + text
		must(put(client, key, text))
		entry := must(client.Get(ctx, key, nil))
		equal(t, []any{entry.Key, entry.Found, string(entry.Value)}, []any{key, true, text})
	}
	for _, id := range []string{"..", "dc1/a b+%2F?é#/" + rand.Text()} {
		txn := client.Txn()
		txn.ID = id
		txn.Delete("dc1/missing")
		equal(t, must(txn.Commit(ctx)).ID, id)
		equal(t, must(client.Outcome(ctx, id)).ID, id)
	}
	equal(t, must(client.Get(ctx, "dc1/missing", nil)).Found, false)
	equal(t, must(client.Version(ctx)) != "", true)
}

func TestOperations_have_their_results_and_conditions(t *testing.T) {
	p := newPrefix()
	first := must(put(client, p+"a", "5"))
	must(put(client, p+"b", "x"))
	txn := client.Txn()
	txn.Read(p + "a")
	txn.ReadRange(assent.Prefix(p), 1)
	txn.Add(p+"n", math.MaxInt64, assent.Min(0), assent.ReturnSum())
	for _, condition := range []assent.Condition{assent.Exists(), assent.AtLeast(5), assent.HasValue([]byte("5")),
		assent.HasVersion(must(client.Get(ctx, p+"a", nil)).Version)} {
		txn.Check(p+"a", condition)
	}
	txn.Check(p+"c", assent.Absent())
	txn.Unchanged(assent.Key(p+"a"), first.Timestamp)
	results := must(txn.Commit(ctx)).Results
	equal(t, string(results[0].Entry.Value), "5")
	equal(t, []any{len(results[1].Entries), results[1].Truncated}, []any{1, true})
	equal(t, string(results[2].Entry.Value), "9223372036854775807")

	txn = client.Txn()
	txn.Add(p+"a", 1, assent.Max(5))
	_, err := txn.Commit(ctx)
	equal(t, fails(t, err, assent.ErrAborted, "OUT_OF_BOUNDS").ID, txn.ID)
	_, err = client.Outcome(ctx, txn.ID)
	fails(t, err, assent.ErrAborted, "OUT_OF_BOUNDS")
	equal(t, must(client.Outcome(ctx, rand.Text())) == nil, true)
	txn = client.Txn()
	txn.Unchanged(assent.Range(p+"a", p+"z"), first.Timestamp)
	_, err = txn.Commit(ctx)
	fails(t, err, assent.ErrAborted, "CHANGED")
}

func TestReads_follow_pages_and_take_options(t *testing.T) {
	p := newPrefix()
	first := must(put(client, p+"a", "1"))
	must(put(client, p+"b", "2"))
	last := must(put(client, p+"c", "3"))
	scan := func(keys assent.Keys, options *assent.ReadOptions) (values string) {
		for entry, err := range client.Scan(ctx, keys, options) {
			equal(t, err, nil)
			values += string(entry.Value)
		}
		return values
	}
	equal(t, scan(assent.Prefix(p), &assent.ReadOptions{PageSize: 1}), "123")
	equal(t, scan(assent.Range(p, p+"c"), &assent.ReadOptions{PageSize: 1, Descending: true}), "21")
	equal(t, scan(assent.Prefix(p), &assent.ReadOptions{Timestamp: first.Timestamp}), "1")
	equal(t, scan(assent.Key(p+"c"), &assent.ReadOptions{Session: last.Session, At: "dc1"}), "3")
	equal(t, scan(assent.Key(p+"c"), &assent.ReadOptions{Level: assent.Bounded, Bound: time.Hour}), "3")
	for range client.Scan(ctx, assent.Prefix(p), nil) {
		break
	}
}

func TestRun_repeats_when_a_read_key_has_changed(t *testing.T) {
	key, calls := newPrefix(), 0
	must(client.Run(ctx, func(txn *assent.Txn) error {
		entry, err := txn.Get(ctx, key)
		if calls++; calls == 1 {
			must(put(client, key, "other"))
		}
		txn.Put(key, append(entry.Value, '!'))
		_, refusal := txn.Scan(ctx, assent.Prefix("dc1/"))
		fails(t, refusal, assent.ErrRefused, "INVALID")
		return err
	}))
	equal(t, string(must(client.Get(ctx, key, nil)).Value), "other!")
}

func TestStatements_convert_parameters_and_rows(t *testing.T) {
	txn, text := client.Txn(), "é"
	txn.Guard("g")
	txn.SQL("ledger", "SELECT $1::int, $2::text, $3::bool, $4::bytea, $5::numeric, $6::float8, $7::int[], $8::jsonb, "+
		"$9::timestamptz = '2026-01-31 23:00:00.5Z', $10::text, $11::numeric, $12::float8",
		-7, &text, true, []byte{0, 255}, json.Number("19.990"), 0.1, []int{1, 2}, json.RawMessage(`[1]`),
		time.Date(2026, 2, 1, 0, 0, 0, 5e8, time.FixedZone("", 3600)), sql.NullString{}, uint64(math.MaxUint64),
		1e21).ExpectRows(1)
	rows := must(txn.Commit(ctx)).Results[1].Rows
	equal(t, rows.Values, [][]any{{json.Number("-7"), "é", true, []byte{0, 255}, json.Number("19.990"),
		json.Number("0.1"), "{1,2}", "[1]", true, nil, json.Number("18446744073709551615"), json.Number("1e+21")}})
	equal(t, rows.Types[7], "json")
	equal(t, must(txn.Commit(ctx)).Results[1].Lost != "", true)

	for _, value := range []any{math.NaN(), struct{}{}, "\xff"} {
		txn = client.Txn()
		txn.SQL("shop", "SELECT ?", value)
		_, err := txn.Commit(ctx)
		fails(t, err, assent.ErrRefused, "INVALID")
	}
	txn = client.Txn()
	txn.SQL("ledger", "SELECT 1/0")
	_, err := txn.Commit(ctx)
	equal(t, fails(t, err, assent.ErrAborted, "SQL_FAILED").SQLState, "22012")
}

func newProxy(t *testing.T, handle func(http.ResponseWriter, *http.Request, http.Handler)) *httptest.Server {
	proxy := httputil.NewSingleHostReverseProxy(must(url.Parse(gatewayURL)))
	proxy.ErrorLog = log.New(io.Discard, "", 0)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handle(w, r, proxy)
	}))
	server.Config.ErrorLog = proxy.ErrorLog
	t.Cleanup(server.Close)
	return server
}

func TestA_watch_resumes_after_a_broken_connection_and_ends_when_closed(t *testing.T) {
	proxy := newProxy(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		http.StripPrefix("/sub", next).ServeHTTP(w, r)
	})
	proxy.Start()
	p, large := newPrefix(), strings.Repeat("é", 100_000)
	c := must(assent.NewClient(proxy.URL+"/sub/", assent.Config{Timeout: deadline}))
	watcher := must(c.Watch(ctx, assent.Prefix(p), 0))
	defer watcher.Close()
	for i := range 3 {
		commit := must(put(client, p+"k", large+strconv.Itoa(i)))
		update := must(watcher.Next())
		equal(t, []any{update.Timestamp, watcher.Position()}, []any{commit.Timestamp, commit.Timestamp})
		equal(t, string(update.Changes[0].Value) == large+strconv.Itoa(i), true)
		proxy.CloseClientConnections()
	}
	must(client.Run(ctx, func(txn *assent.Txn) error {
		txn.Delete(p + "k")
		return nil
	}))
	equal(t, must(watcher.Next()).Changes[0].Deleted, true)
	time.AfterFunc(50*time.Millisecond, watcher.Close)
	_, err := watcher.Next()
	equal(t, errors.Is(err, context.Canceled), true)
}

func TestA_lost_response_is_retried_at_the_next_gateway_and_commits_once(t *testing.T) {
	proxy := newProxy(t, func(_ http.ResponseWriter, r *http.Request, next http.Handler) {
		next.ServeHTTP(httptest.NewRecorder(), r)
		panic(http.ErrAbortHandler)
	})
	proxy.Start()
	c := must(assent.NewClient(proxy.URL, assent.Config{Timeout: deadline, IDPrefix: "dc1/",
		Fallbacks: []string{"unix:" + t.TempDir() + "/absent", gatewayURL}}))
	key := newPrefix()
	var done sync.WaitGroup
	for range 4 {
		done.Go(func() {
			txn := c.Txn()
			txn.Add(key, 1)
			if commit, err := txn.Commit(ctx); err != nil || !strings.HasPrefix(commit.ID, "dc1/") {
				t.Error(commit, err)
			}
		})
	}
	done.Wait()
	equal(t, string(must(client.Get(ctx, key, nil)).Value), "4")
}

func TestA_gateway_that_was_never_reached_is_unavailable(t *testing.T) {
	c := must(assent.NewClient("unix:"+t.TempDir()+"/absent", assent.Config{Timeout: 100 * time.Millisecond}))
	_, err := put(c, "dc1/k", "")
	fails(t, err, assent.ErrUnavailable, "CONNECTION")
	_, err = c.Watch(ctx, assent.Prefix(""), 0)
	fails(t, err, assent.ErrUnavailable, "CONNECTION")
	for _, address := range []string{"", "localhost:7080", "http://user:secret@localhost", "ftp://localhost"} {
		_, err = assent.NewClient(address, assent.Config{})
		equal(t, strings.Contains(fails(t, err, assent.ErrRefused, "INVALID").Error(), "secret"), false)
	}
}

func TestA_wrong_token_is_refused(t *testing.T) {
	address := os.Getenv("TOKEN_URL")
	_, err := put(must(assent.NewClient(address, assent.Config{Token: "wrong"})), "dc1/k", "")
	fails(t, err, assent.ErrRefused, "TOKEN")
	must(put(must(assent.NewClient(address, assent.Config{Token: os.Getenv("TOKEN") + "\n"})), "dc1/k", ""))
}

func TestA_client_can_ask_for_combining_or_decline_it(t *testing.T) {
	var preference string
	c := intercepted(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		preference = r.Header.Get("Prefer")
		return next.RoundTrip(r)
	})
	for want, set := range map[string][2]bool{"": {}, "assent-combine=true": {true}, "assent-combine=false": {false, true}} {
		c.Combine, c.NoCombine = set[0], set[1]
		must(put(c, "dc1/k", ""))
		equal(t, preference, strings.TrimPrefix(want+", assent-generated-id", ", "))
	}
}

func TestA_TLS_failure_is_refused(t *testing.T) {
	start := func(config *tls.Config) (*httptest.Server, assent.Config) {
		proxy := newProxy(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) { next.ServeHTTP(w, r) })
		proxy.TLS = config
		proxy.StartTLS()
		roots := x509.NewCertPool()
		roots.AddCert(proxy.Certificate())
		return proxy, assent.Config{TLS: &tls.Config{RootCAs: roots}}
	}
	proxy, trusting := start(nil)
	must(put(must(assent.NewClient(proxy.URL, trusting)), "dc1/k", ""))
	_, err := put(must(assent.NewClient(proxy.URL, assent.Config{})), "dc1/k", "")
	fails(t, err, assent.ErrRefused, "TLS")

	proxy, trusting = start(&tls.Config{ClientAuth: tls.RequireAnyClientCert, MaxVersion: tls.VersionTLS12})
	_, err = put(must(assent.NewClient(proxy.URL, trusting)), "dc1/k", "")
	fails(t, err, assent.ErrRefused, "TLS")

	plain := newProxy(t, nil)
	plain.Start()
	_, err = put(must(assent.NewClient(strings.Replace(plain.URL, "http", "https", 1), trusting)), "dc1/k", "")
	fails(t, err, assent.ErrRefused, "TLS")

	// The failure is final only if it occurs at every gateway.
	good, trusting := start(nil)
	trusting.Fallbacks = []string{good.URL}
	must(put(must(assent.NewClient(proxy.URL, trusting)), "dc1/k", ""))
	must(must(assent.NewClient(proxy.URL, trusting)).Watch(ctx, assent.Key("dc1/k"), 0)).Close()
	_, err = put(must(assent.NewClient(proxy.URL, assent.Config{Fallbacks: trusting.Fallbacks})), "dc1/k", "")
	fails(t, err, assent.ErrRefused, "TLS")
}

func TestResponses_are_classified_by_what_may_have_committed(t *testing.T) {
	for _, each := range []struct {
		statuses []int
		body     string
		kind     error
		reason   string
	}{
		{[]int{500}, `{"status": "mixed", "reason": "MIXED"}`, assent.ErrMixed, "MIXED"},
		{[]int{504, 401}, "", assent.ErrUnknown, "HTTP"},
		{[]int{504, 422}, `{"status": "refused", "reason": "ID_REUSED"}`, assent.ErrRefused, "ID_REUSED"},
		{[]int{502, 409}, `{"status": "aborted", "reason": "CONFLICT"}`, assent.ErrAborted, "CONFLICT"},
		{[]int{302, 200, 504}, `{"status": "unknown", "reason": "FORGOTTEN"}`, assent.ErrUnknown, "FORGOTTEN"},
	} {
		var calls atomic.Int64
		proxy := newProxy(t, func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
			n := min(int(calls.Add(1)), len(each.statuses))
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(each.statuses[n-1])
			if n == len(each.statuses) {
				fmt.Fprint(w, each.body)
			}
		})
		proxy.Start()
		txn := must(assent.NewClient(proxy.URL, assent.Config{})).Txn()
		txn.Delete("dc1/k")
		for range 2 { // A second call must remember that the first may have committed.
			_, err := txn.Commit(ctx)
			fails(t, err, each.kind, each.reason)
		}
		equal(t, int(calls.Load()), len(each.statuses)+1)
	}
}

// silentGateway refuses all requests, but only when it is told to.
type silentGateway struct {
	requests atomic.Int64
	answer   chan struct{}
}

func (g *silentGateway) RoundTrip(*http.Request) (*http.Response, error) {
	g.requests.Add(1)
	<-g.answer
	return &http.Response{StatusCode: 503, Body: io.NopCloser(strings.NewReader(`{"status": "refused",
		"reason": "OVERLOADED", "sustained": true, "retry_after": 1, "closed": {"ms": 3600000, "op": 0}}`))}, nil
}

func TestA_flood_of_commits_starts_gradually_and_shares_a_refusal(t *testing.T) {
	const flood = 20000
	gateway := &silentGateway{answer: make(chan struct{})}
	c := must(assent.NewClient("http://gateway.invalid", assent.Config{Timeout: time.Hour,
		WrapTransport: func(http.RoundTripper) http.RoundTripper { return gateway }}))
	var begun atomic.Int64
	errs := make(chan error, flood)
	for range flood {
		go func() {
			begun.Add(1)
			_, err := put(c, "k", "v")
			errs <- err
		}()
	}
	for begun.Load() < flood || gateway.requests.Load() < 300 {
		time.Sleep(time.Millisecond)
	}
	close(gateway.answer)
	for range flood {
		equal(t, errors.Is(<-errs, assent.ErrUnavailable), true)
	}
	equal(t, gateway.requests.Load() < flood*9/10, true)
}
