package assent

import (
	"context"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"assent.example/assent/internal/rules"
)

var numberedError = regexp.MustCompile(`^Error (\d+)\b`)

// survey has the facts about a MariaDB or MySQL server that a prepare needs.
type survey struct {
	isMariaDB     bool
	needsProbe    bool
	journalPrefix string // the journal's quoted schema and a dot, or ""
	expiry        time.Time
}

func (c *sqlConn) survey(ctx context.Context) (survey, error) {
	stem := parseName(c.branch.Name).stem
	if known, ok := c.surveys.Load(stem); ok && time.Now().Before(known.(survey).expiry) {
		return known.(survey), nil
	}
	rows, err := c.values(ctx, rules.IsMariadb)
	isMariaDB := len(rows) > 0
	if err == nil && !isMariaDB {
		rows, err = c.values(ctx, rules.HasOtherEngines)
	}
	if err != nil {
		return survey{}, err
	}
	s := survey{isMariaDB: isMariaDB, needsProbe: len(rows) > 0, expiry: time.Now().Add(time.Minute)}
	if s.journalPrefix, err = c.findJournal(ctx, stem); err == nil {
		c.surveys.Store(stem, s)
	}
	return s, err
}

// findJournal allows for a connection with another default schema than the participant's, and another journal there.
func (c *sqlConn) findJournal(ctx context.Context, stem string) (string, error) {
	var table []string
	for _, statement := range c.branch.Prepare {
		if table == nil {
			table = rules.UnqualifiedJournal.FindStringSubmatch(statement)
		}
	}
	if table == nil {
		return "", nil
	}
	schemas, err := c.values(ctx, fmt.Sprintf(rules.JournalSchemas, table[1]))
	if err != nil {
		return "", err
	}
	for _, digits := range schemas {
		schema, _ := hex.DecodeString(digits)
		prefix := "`" + strings.ReplaceAll(string(schema), "`", "``") + "`."
		if len(schemas) == 1 {
			return prefix, nil
		}
		rows, err := c.values(ctx, fmt.Sprintf(rules.JournalIdentity, prefix, table[1], stem))
		if len(rows) > 0 || err != nil && !slices.Contains(rules.Unreadable, errorNumber(err)) {
			return prefix, err
		}
	}
	return "", nil
}

func (s survey) qualify(statements []string) []string {
	statements = slices.Clone(statements)
	for i, statement := range statements {
		if rules.UnqualifiedJournal.MatchString(statement) {
			statements[i] = strings.Replace(statement, "INTO ", "INTO "+s.journalPrefix, 1)
		}
	}
	return statements
}

// values returns the last column of a query.
func (c *sqlConn) values(ctx context.Context, query string) (values []string, err error) {
	rows, err := c.tx.QueryContext(ctx, query)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	columns, _ := rows.Columns()
	for rows.Next() {
		var value string
		if err := rows.Scan(slices.Repeat([]any{&value}, len(columns))...); err != nil {
			return nil, err
		}
		values = append(values, value)
	}
	return values, rows.Err()
}

// errorNumber returns the number of a MariaDB or MySQL error, or 0. The driver's error has no method for it.
func errorNumber(err error) (number int) {
	if match := numberedError.FindStringSubmatch(fmt.Sprint(err)); match != nil {
		number, _ = strconv.Atoi(match[1])
	}
	return number
}
