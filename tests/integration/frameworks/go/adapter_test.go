package assenttest

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/lib/pq"

	"assent.example/assent"
	"assent.example/assent/assentpgx"
)

// With this argument, the program is the adapter that ../conformance/README.md describes.
func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == "adapter" {
		adapt()
		os.Exit(0)
	}
	m.Run()
}

var lines = bufio.NewScanner(os.Stdin)

func readFields() []string {
	lines.Scan()
	return strings.Split(strings.ReplaceAll(lines.Text(), `\n`, "\n"), "\t")
}

func say(good, bad string, err error) {
	switch {
	case err == nil:
		bad = good
	case errors.Is(err, assent.ErrMixed):
		bad = "mixed"
	case errors.Is(err, assent.ErrUnknown):
		bad = "unknown"
	case isDuplicate(err):
		bad += " integrity"
	}
	fmt.Printf("%s %q\n", bad, fmt.Sprint(err))
}

func isDuplicate(err error) bool {
	var fromPgx *pgconn.PgError
	var fromPq *pq.Error
	return errors.As(err, &fromPgx) && fromPgx.Code == "23505" || errors.As(err, &fromPq) && fromPq.Code == "23505"
}

func adapt() {
	a, c, driver, within, mode := &app{}, client, "", patient, ""
	var last *assent.Block
	for fields := readFields(); fields[0] != ""; fields = readFields() {
		switch fields[0] {
		case "open":
			a.close()
			c.Close()
			must(0, os.Setenv("PGOPTIONS", fields[2]))
			a, c, driver, within = open(fields[1]), must(assent.NewClient(gatewayURL, assent.Config{Timeout: deadline})), fields[1], patient
			mode = ""
		case "limited", "partial", "pair":
			mode = fields[0]
		case "crowded":
			for n := range 300 {
				name := fmt.Sprint("unused", n)
				a.pools[name] = a.openMySQL("shop", "")
				a.databases[name] = assent.DB(a.pools[name])
			}
		case "locked-out":
			a.close()
			a = openAs("wrong", "bank", driver)
		case "elsewhere":
			a.close()
			a = openIn("postgres", driver)
		case "shared":
			a.limit(2)
		case "two-phase":
			c.OnePhase = false
		case "late":
			say("ok", "error", panicOf(func() { last.Put(fields[1], nil) }))
			continue
		case "gateways":
			c = must(assent.NewClient(fields[2], assent.Config{Timeout: deadline, Fallbacks: fields[3:]}))
			within = assent.Within(must(time.ParseDuration(fields[1] + "ms")))
		case "retry":
			a.retry(fields[1], fields[2], fields[3], fields[4], fields[5], fields[6])
			continue
		case "snapshot":
			say("committed", "failed", c.Snapshot(ctx, a.databases, a.read))
			continue
		default:
			ctx, cancel := context.WithCancel(ctx)
			databases := a.databases
			if mode == "limited" {
				cancel()
				ctx, cancel = context.WithTimeout(context.Background(), time.Second)
			} else if mode == "partial" {
				databases = assent.Databases{"ledger": databases["ledger"]}
			} else if mode == "pair" {
				databases = assent.Databases{"ledger": databases["ledger"], "shop": databases["shop"]}
			}
			commit, err := c.Atomic(ctx, databases, func(ctx context.Context, b *assent.Block) error {
				last = b
				return a.follow(ctx, cancel, c, b)
			}, within)
			cancel()
			if err == nil && commit.Databases == "unconfirmed" {
				say("committed unconfirmed", "", nil)
			} else {
				say("committed confirmed", "failed", err)
			}
			continue
		}
		fmt.Println("ok")
	}
}

func panicOf(work func()) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("%v", value)
		}
	}()
	work()
	return nil
}

func (a *app) retry(url, timeoutMS, id, row, firstIn, first string) {
	runs, hooks, options := 0, 0, []assent.AtomicOption{assent.Within(3 * time.Second)}
	if id != "-" {
		options = append(options, assent.WithID(id))
	}
	c := must(assent.NewClient(url, assent.Config{Timeout: must(time.ParseDuration(timeoutMS + "ms"))}))
	_, err := c.Retry(ctx, a.databases, func(ctx context.Context, b *assent.Block) error {
		runs++
		b.AfterCommit(func(context.Context) { hooks++ })
		for name := range a.databases {
			if err := a.exec(ctx, b, name, fmt.Sprintf("INSERT INTO trial VALUES ('%s-%d')", row, runs)); err != nil {
				return err
			}
		}
		if runs == 1 && firstIn != "-" || strings.HasPrefix(first, "/* always */") {
			return a.exec(ctx, b, firstIn, first)
		}
		return nil
	}, options...)
	word, failure := "failed", &assent.Error{}
	switch {
	case err == nil:
		word = "committed"
	case errors.Is(err, assent.ErrMixed):
		word = "mixed"
	case errors.Is(err, assent.ErrUnknown):
		word = "unknown"
	case errors.As(err, &failure) && failure.Reason == "ID_REUSED":
		word = "reused"
	}
	fmt.Printf("%s %d %d %q\n", word, runs, hooks, fmt.Sprint(err))
}

func (a *app) follow(ctx context.Context, cancel func(), c *assent.Client, b *assent.Block) (err error) {
	for good, runs := "ok", 0; ; {
		say(good, "error", err)
		good, err = "ok", nil
		switch fields := readFields(); fields[0] {
		case "sql":
			err = a.exec(ctx, b, fields[1], fields[2])
		case "nested":
			err = a.libraries[fields[1]].execInTransaction(ctx, fields[2])
		case "stranger":
			err = <-inGoroutine(func() error {
				return a.libraries[fields[1]].execInTransaction(context.Background(), fields[2])
			})
		case "joined":
			runs = 0
			_, err = c.Retry(ctx, assent.Databases{fields[1]: a.databases[fields[1]]},
				func(ctx context.Context, b *assent.Block) error {
					runs++
					return a.exec(ctx, b, fields[1], fields[2])
				})
		case "escape":
			_, err = a.pools[fields[1]].ExecContext(ctx, fields[2])
		case "inner", "independent":
			err = inner(contextFor(ctx, fields[0]), c, fields[1], fields[2])
		case "txn", "independent-txn":
			txn := c.Txn()
			txn.Put(fields[1], nil)
			_, err = txn.Commit(contextFor(ctx, fields[0]))
		case "run":
			_, err = c.Run(ctx, func(txn *assent.Txn) error { txn.Put(fields[1], nil); return nil })
		case "runs":
			good = fmt.Sprint(runs)
		case "take":
			_, err = b.Conn(fields[1])
		case "bypass":
			_, err = assentpgx.Tx(b, fields[1]).Conn().PgConn().Exec(ctx, fields[2]).ReadAll()
		case "call":
			err = a.call(ctx, b, fields[1], fields[2])
		case "put":
			b.Put(fields[1], nil)
		case "label":
			b.Label(fields[1])
		case "ask": // Atomic returns the answer.
		case "check":
			b.Check(fields[1], assent.Exists())
		case "cancel":
			cancel()
			return nil
		case "return":
			return nil
		default:
			return errOwn
		}
	}
}

// contextFor returns a context that asks for independence if the step does, and otherwise knows of no block.
func contextFor(ctx context.Context, step string) context.Context {
	if strings.HasPrefix(step, "independent") {
		return assent.Outside(ctx)
	}
	return context.Background()
}

// inner runs a block on other connections.
func inner(ctx context.Context, c *assent.Client, name, statement string) error {
	other := open("stdlib", name)
	defer other.close()
	return errorOf(c.Atomic(ctx, other.databases, other.executing(name, statement)))
}

func (a *app) executing(name, statement string) blockFunc {
	return func(ctx context.Context, b *assent.Block) error { return a.exec(ctx, b, name, statement) }
}

func (a *app) call(ctx context.Context, b *assent.Block, name, method string) error {
	switch native := name == "ledger" && a.native != nil; {
	case method == "ping":
		return a.exec(ctx, b, name, "SELECT 1")
	case native && method == "commit":
		return assentpgx.Tx(b, name).Commit(ctx)
	case native:
		return assentpgx.Tx(b, name).Rollback(ctx)
	case method == "commit":
		return b.Tx(name).Commit()
	}
	return b.Tx(name).Rollback()
}

func (a *app) read(ctx context.Context, p *assent.Point) (err error) {
	for {
		say("ok", "error", err)
		switch fields := readFields(); {
		case fields[0] == "sql" && fields[1] == "ledger" && a.native != nil:
			_, err = assentpgx.PointTx(p, fields[1]).Exec(ctx, fields[2])
		case fields[0] == "sql" && len(a.libraries) > 0:
			err = a.exec(ctx, nil, fields[1], fields[2])
		case fields[0] == "sql":
			_, err = p.Tx(fields[1]).ExecContext(ctx, fields[2])
		case fields[0] == "get":
			if err = nil; !must(p.Get(ctx, fields[1])).Found {
				err = errOwn
			}
		case fields[0] == "return":
			return nil
		default:
			return errOwn
		}
	}
}
