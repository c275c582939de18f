package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"assent.example/assent"
	"assent.example/assent/service"
)

type object = map[string]any

// check prints a line that the script counts. It compares the printed form of the values.
func check(sentence, wanted string, values ...any) {
	if got := strings.TrimSpace(fmt.Sprintln(values...)); got != wanted {
		fmt.Fprintf(os.Stderr, "%s: got %q, wanted %q\n", sentence, got, wanted)
		fmt.Println("FAIL", sentence)
	} else {
		fmt.Println("PASS", sentence)
	}
}

func mentions(err error, text string) bool { return err != nil && strings.Contains(err.Error(), text) }

func checkConfiguration() {
	secret := func(bytes int) string { return "whsec_" + base64.StdEncoding.EncodeToString(make([]byte, bytes)) }
	with := func(change func(*service.Config), secrets ...string) error {
		config := configure("missing")
		config.Secrets = secrets
		change(&config)
		_, err := service.New(config)
		return err
	}
	same := func(*service.Config) {}
	check("keys of 24 to 64 bytes are accepted", "<nil>", with(same, secret(24), secret(64)))
	for _, bad := range []string{secret(23), secret(65), secret(32)[6:], secret(33) + "!"} {
		check(fmt.Sprintf("a malformed secret of %d characters is refused, and is not shown", len(bad)),
			"assent: line 1 of Config.Secrets[1] must be whsec_ and the base64 of 24 to 64 bytes",
			with(same, secret(32), bad))
	}
	check("a file in another encoding gets the conversion", "true",
		mentions(with(func(c *service.Config) { c.SecretFile = os.Getenv("WORK") + "/wide-secrets" }), "iconv"))
	check("an incomplete configuration is refused", "true true true true true true",
		mentions(with(same, " "), "there is no secret"),
		errors.Is(with(func(c *service.Config) { c.SecretFile = os.Getenv("WORK") + "/absent" }), os.ErrNotExist),
		mentions(with(func(c *service.Config) { c.DB = nil }, secret(32)), "Config.DB"),
		mentions(with(func(c *service.Config) { c.Dialect = 0 }, secret(32)), "Config.Dialect"),
		mentions(with(func(c *service.Config) { c.Abort = nil }, secret(32)), "Config.Abort"),
		mentions(with(func(c *service.Config) { c.Retention = 7 }, secret(32)), "Config.Retention"))
}

func checkAbort(sentence string, err error, reason, text string) {
	e := &assent.Error{}
	errors.As(err, &e)
	check(sentence, "aborted "+reason+" true", e.Kind, e.Reason, strings.Contains(e.Message, text))
}

func checkOverload() {
	client := must(assent.NewClient(os.Getenv("LIMITER"), assent.Config{Timeout: 90 * time.Second}))
	commit := func(payload string) *assent.Error {
		txn := client.Txn()
		txn.Call("rooms", payload)
		_, err := txn.Commit(context.Background())
		e := &assent.Error{}
		errors.As(err, &e)
		return e
	}
	refused := commit("sustained")
	check("a client reports a sustained overload at once", "unavailable 1s", refused.Kind, refused.RetryAfter)
	check("it does not send the same operation again", refused.Message, commit("sustained").Message)
	checkAbort("a client waits for a burst to pass", commit("burst"), "CONFLICT", "waited")
	check("a refusal does not settle an earlier attempt", "outcome unknown", commit("doubt").Kind)
}

func checkClient(url string) {
	client := must(assent.NewClient(url, assent.Config{Timeout: 90 * time.Second}))
	book := func(flight string, room any) *assent.Txn {
		txn := client.Txn()
		txn.Call("seats", object{"flight": flight})
		txn.Add("dc1/trips", 1)
		txn.Call("rooms", room)
		return txn
	}

	txn := book("AS101", json.RawMessage(`{"result": {"name": "Zoë 🛏", "number": 9007199254740993}}`))
	results := must(txn.Commit(ctx)).Results
	var seat struct{ Left int }
	var room struct {
		Name   string
		Number int64
	}
	err := errors.Join(results[0].Decode(&seat), results[2].Decode(&room))
	check("two services and a key commit, and the results are decoded",
		`<nil> seats {"left":999} {999} {Zoë 🛏 9007199254740993}`,
		err, results[0].Service, string(results[0].Body), seat, room)
	check("only the result of a call can be decoded", "true", mentions(results[1].Decode(&seat), "does not belong"))
	check("a repeated commit reports that the result is lost", "true",
		mentions(must(txn.Commit(ctx)).Results[0].Decode(&seat), "no longer available"))

	_, err = book("XX000", object{}).Commit(ctx)
	checkAbort("a refusal aborts the transaction", err, "SERVICE_REFUSED", "seats: no seat is available")
	_, err = book("AS101", object{"fail": "on purpose"}).Commit(ctx)
	checkAbort("a failure aborts the transaction", err, "SERVICE_FAILED", "rooms")
	_, err = book("AS101", func() {}).Commit(ctx)
	check("a payload that cannot be encoded is refused", "true true",
		errors.Is(err, assent.ErrRefused), mentions(err, "payload for the service rooms"))

	txn = must(assent.NewClient(os.Getenv("LIMITER"), assent.Config{Timeout: 90 * time.Second})).Txn()
	txn.Call("rooms", json.Number("123456789012345678901234567890.10"))
	_, err = txn.Commit(ctx)
	checkAbort("a client honors Retry-After, and keeps digits", err, "CONFLICT", "with 123456789012345678901234567890.10")
	checkOverload()

	ledger, _ := open("ledger")
	databases := assent.Databases{"ledger": assent.DB(ledger)}
	pay := func(room object) (*assent.Commit, error) {
		return client.Atomic(ctx, databases, func(ctx context.Context, b *assent.Block) error {
			b.Call("rooms", room)
			_, err := b.Tx("ledger").ExecContext(ctx, "UPDATE account SET balance = balance - 30 WHERE name = 'alice'")
			return err
		}, assent.Within(10*time.Minute))
	}
	results = must(pay(object{})).Results
	check("an atomic block calls a service, whose result is empty", "1 rooms [] true",
		len(results), results[0].Service, results[0].Body, mentions(results[0].Decode(&seat), "cannot decode"))
	_, err = pay(object{"refuse": "full"})
	checkAbort("a refusal aborts an atomic block", err, "SERVICE_REFUSED", "rooms: full")
}
