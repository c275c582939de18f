package service

import (
	"context"
	"database/sql"
	"errors"
	"strconv"
	"strings"

	"assent.example/assent/internal/postgresql"
)

// Dialect identifies the kind of database server.
type Dialect int

// The supported servers. MariaDB and MySQL have the same dialect.
const (
	PostgreSQL Dialect = iota + 1
	MySQL
	MariaDB = MySQL
)

const purgeBatch = 500

// CreateTable creates the table assent_barrier unless it exists.
func (h *Handler) CreateTable(ctx context.Context) error {
	text, options := "TEXT", ""
	if h.config.Dialect == MySQL {
		text, options = "MEDIUMTEXT", " ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin"
	}
	statement := "CREATE TABLE IF NOT EXISTS assent_barrier (id VARCHAR(64) NOT NULL, step VARCHAR(8) NOT NULL, " +
		"created BIGINT NOT NULL, result " + text + ", PRIMARY KEY (id, step))" + options
	_, err := h.config.DB.ExecContext(ctx, statement)
	if err != nil { // In PostgreSQL, the statement fails if another process creates the table at the same time.
		_, err = h.config.DB.ExecContext(ctx, statement)
	}
	return err
}

// Purge deletes the committed and aborted reservations that are older than the retention. It returns their number,
// also after an error. Purge can run while the handler answers calls.
func (h *Handler) Purge(ctx context.Context) (deleted int64, err error) {
	cutoff := h.cutoff()
	for after := any(""); ; {
		ids, err := h.finishedIDs(ctx, cutoff, after)
		if err != nil || len(ids) == 0 {
			return deleted, err
		}
		// One statement deletes both rows of a reservation. A remaining prepare row would look unfinished.
		statement := "DELETE FROM assent_barrier WHERE id IN (?" + strings.Repeat(", ?", len(ids)-1) + ")"
		_, err = retrying(func() (sql.Result, error) { return h.config.DB.ExecContext(ctx, h.bind(statement), ids...) })
		if err != nil {
			return deleted, err
		}
		deleted += int64(len(ids))
		after = ids[len(ids)-1]
	}
}

func (h *Handler) finishedIDs(ctx context.Context, cutoff int64, after any) (ids []any, err error) {
	query := "SELECT id FROM assent_barrier WHERE id > ? AND step <> 'prepare' AND created < ? ORDER BY id LIMIT "
	rows, err := h.config.DB.QueryContext(ctx, h.bind(query+strconv.Itoa(purgeBatch)), after, cutoff)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var id string
		if err := rows.Scan(&id); err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, rows.Err()
}

// insert adds the row of a step, and reports whether it was absent. Otherwise it locks the existing row.
func (b *barrier) insert(step, result string) (bool, error) {
	const row = "INTO assent_barrier (id, step, created, result) VALUES (?, ?, ?, ?)"
	statement := "INSERT " + row + " ON CONFLICT (id, step) DO UPDATE SET created = 0 WHERE false"
	if b.config.Dialect == MySQL {
		statement = "INSERT IGNORE " + row
	}
	outcome, err := b.tx.ExecContext(b.ctx, b.bind(statement), b.call.ID, step, b.call.Created.Unix(), result)
	if err != nil {
		return false, err
	}
	count, err := outcome.RowsAffected()
	return count == 1, err
}

// lock locks the reservation's prepare row, and reports whether there is one.
func (b *barrier) lock() (bool, error) {
	const query = "SELECT step FROM assent_barrier WHERE id = ? AND step = 'prepare' FOR UPDATE"
	err := b.tx.QueryRowContext(b.ctx, b.bind(query), b.call.ID).Scan(new(string))
	if errors.Is(err, sql.ErrNoRows) {
		return false, nil
	}
	return err == nil, err
}

// read maps the recorded steps of the reservation to their results. InnoDB takes a transaction's snapshot at its
// first read without a lock, so read must follow the statement that waits for concurrent calls.
func (b *barrier) read() (map[string]string, error) {
	rows, err := b.tx.QueryContext(b.ctx, b.bind("SELECT step, result FROM assent_barrier WHERE id = ?"), b.call.ID)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	results := map[string]string{}
	for rows.Next() {
		var step string
		var result sql.NullString
		if err := rows.Scan(&step, &result); err != nil {
			return nil, err
		}
		results[step] = result.String
	}
	return results, rows.Err()
}

func (b *barrier) storeResult(result string) error {
	_, err := b.tx.ExecContext(b.ctx,
		b.bind("UPDATE assent_barrier SET result = ? WHERE id = ? AND step = 'prepare'"), result, b.call.ID)
	return err
}

// bind rewrites the placeholders of a statement for the dialect.
func (h *Handler) bind(statement string) string {
	for n := 1; h.config.Dialect == PostgreSQL && strings.Contains(statement, "?"); n++ {
		statement = strings.Replace(statement, "?", "$"+strconv.Itoa(n), 1)
	}
	return statement
}

// isConflict reports whether an error is a deadlock or a serialization failure. The errors of go-sql-driver/mysql
// have no method that returns their code, but their text begins with it.
func isConflict(err error) bool {
	state, text := postgresql.State(err), err.Error()
	return state == "40001" || state == "40P01" ||
		strings.Contains(text, "Error 1213") || strings.Contains(text, "Error 1020")
}
