package assentpgx

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/multitracer"
	"github.com/jackc/pgx/v5/pgxpool"

	"assent.example/assent"
	"assent.example/assent/internal/branch"
	"assent.example/assent/internal/postgresql"
)

// Open is like [pgxpool.New], but returns a pool that [Pool] accepts.
func Open(ctx context.Context, connString string) (*pgxpool.Pool, error) {
	config, err := pgxpool.ParseConfig(connString)
	if err != nil {
		return nil, err
	}
	Guard(config.ConnConfig)
	return pgxpool.NewWithConfig(ctx, config)
}

// Guard lets blocks see the statements on the connections with this configuration, and returns it. For a pool, pass
// its ConnConfig. Guard wraps the configuration's tracer, so set your own tracer first.
//
// While a block runs, a statement on such a pool or connection returns [assent.ErrRefused] and fails the block, unless
// it uses the block's own connection or has a context from [assent.Outside].
func Guard(config *pgx.ConnConfig) *pgx.ConnConfig {
	if config.Tracer == nil {
		config.Tracer = &guard{Tracer: multitracer.New()}
	} else if _, isGuarded := config.Tracer.(*guard); !isGuarded {
		config.Tracer = &guard{Tracer: multitracer.New(config.Tracer)}
	}
	return config
}

const (
	stateKey = "assent.guard"
	separate = "a statement on a pgx pool or connection would commit separately from the running block; " +
		"run it on assentpgx.Tx"
)

// guard is a tracer. pgx does not send a statement whose context has ended, so it refuses one with such a context.
type guard struct {
	*multitracer.Tracer
	pooler postgresql.Pooler
}

// connState is in the custom data of each guarded connection.
type connState struct {
	guard     *guard
	isOutside bool              // A snapshot has the connection, or its user has taken it with assent.Outside.
	watcher   branch.Watcher    // It is set while a block has the connection.
	prepared  map[string]string // the text of each statement that the application has named
	pending   string            // the statement that the watcher has allowed last
}

func stateOf(conn *pgx.Conn) *connState {
	state, _ := conn.PgConn().CustomData()[stateKey].(*connState)
	return state
}

// refusal is a context that has ended with an error of its own.
type refusal struct {
	context.Context
	err error
}

var closed = func() chan struct{} { done := make(chan struct{}); close(done); return done }()

func (r refusal) Done() <-chan struct{} { return closed }
func (r refusal) Err() error            { return r.err }

// ownStatement is the context key of the block's own statements.
type ownStatement struct{}

func isRefused(ctx context.Context) bool { _, is := ctx.(refusal); return is }

// admit returns the context with which the statements run.
func admit(ctx context.Context, conn *pgx.Conn, statements ...string) context.Context {
	state := stateOf(conn)
	if state.watcher == nil && !state.isOutside {
		return checkOutside(ctx)
	} else if state.watcher == nil || ctx.Value(ownStatement{}) != nil {
		return ctx
	}
	for _, statement := range statements {
		state.pending = state.textOf(statement)
		if err := state.watcher.Before(state.pending); err != nil {
			return refusal{ctx, err}
		}
	}
	return ctx
}

func checkOutside(ctx context.Context) context.Context {
	if ctx.Value(branch.AdmittedKey{}) == true {
		return ctx
	} else if err := assent.CheckOutside(ctx, separate); err != nil {
		return refusal{ctx, err}
	}
	return ctx
}

func (s *connState) textOf(statement string) string {
	if text, isNamed := s.prepared[statement]; isNamed {
		return text
	}
	return statement
}

func (s *connState) after(ctx context.Context, statement string, rows int64, err error) {
	if s.watcher != nil && ctx.Value(ownStatement{}) == nil {
		s.watcher.After(statement, rows > 0, err)
	}
}

func (g *guard) TraceConnectEnd(ctx context.Context, data pgx.TraceConnectEndData) {
	if data.Err == nil {
		data.Conn.PgConn().CustomData()[stateKey] = &connState{guard: g, prepared: map[string]string{}}
	}
	g.Tracer.TraceConnectEnd(ctx, data)
}

// TraceAcquireStart refuses early, because the block itself may hold the connection that the statement would wait for.
func (g *guard) TraceAcquireStart(ctx context.Context, pool *pgxpool.Pool, data pgxpool.TraceAcquireStartData) context.Context {
	return checkOutside(g.Tracer.TraceAcquireStart(ctx, pool, data))
}

func (g *guard) TraceAcquireEnd(ctx context.Context, pool *pgxpool.Pool, data pgxpool.TraceAcquireEndData) {
	if data.Conn != nil && stateOf(data.Conn) != nil {
		stateOf(data.Conn).isOutside = ctx.Value(branch.AdmittedKey{}) == true
	}
	g.Tracer.TraceAcquireEnd(ctx, pool, data)
}

func (g *guard) TraceQueryStart(ctx context.Context, conn *pgx.Conn, data pgx.TraceQueryStartData) context.Context {
	if isRefused(ctx) {
		return ctx
	} else if admitted := admit(ctx, conn, data.SQL); isRefused(admitted) {
		return admitted
	}
	return g.Tracer.TraceQueryStart(ctx, conn, data)
}

func (g *guard) TraceQueryEnd(ctx context.Context, conn *pgx.Conn, data pgx.TraceQueryEndData) {
	if state := stateOf(conn); !isRefused(ctx) {
		state.after(ctx, state.pending, data.CommandTag.RowsAffected(), data.Err)
		g.Tracer.TraceQueryEnd(ctx, conn, data)
	}
}

func (g *guard) TraceBatchStart(ctx context.Context, conn *pgx.Conn, data pgx.TraceBatchStartData) context.Context {
	var statements []string
	for _, queued := range data.Batch.QueuedQueries {
		statements = append(statements, queued.SQL)
	}
	return admit(g.Tracer.TraceBatchStart(ctx, conn, data), conn, statements...)
}

func (g *guard) TraceBatchQuery(ctx context.Context, conn *pgx.Conn, data pgx.TraceBatchQueryData) {
	state := stateOf(conn)
	state.after(ctx, state.textOf(data.SQL), data.CommandTag.RowsAffected(), data.Err)
	g.Tracer.TraceBatchQuery(ctx, conn, data)
}

func (g *guard) TraceCopyFromStart(ctx context.Context, conn *pgx.Conn, data pgx.TraceCopyFromStartData) context.Context {
	return admit(g.Tracer.TraceCopyFromStart(ctx, conn, data), conn, "COPY")
}

func (g *guard) TraceCopyFromEnd(ctx context.Context, conn *pgx.Conn, data pgx.TraceCopyFromEndData) {
	stateOf(conn).after(ctx, "INSERT", data.CommandTag.RowsAffected(), data.Err)
	g.Tracer.TraceCopyFromEnd(ctx, conn, data)
}

// TracePrepareStart skips the names in pgx's cache, for which the application passes the text.
func (g *guard) TracePrepareStart(ctx context.Context, conn *pgx.Conn, data pgx.TracePrepareStartData) context.Context {
	if data.Name != "" && data.Name != data.SQL && !strings.HasPrefix(data.Name, "stmtcache_") {
		stateOf(conn).prepared[data.Name] = data.SQL
	}
	return g.Tracer.TracePrepareStart(ctx, conn, data)
}
