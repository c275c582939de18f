package assent

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// needsProbe returns a row in MariaDB, which skips the comment, and in MySQL if there is a non-transactional table.
const needsProbe = "SELECT 1, 1 /*!80000 FROM information_schema.tables WHERE engine <> 'InnoDB' " +
	"AND table_schema NOT IN ('mysql', 'performance_schema') */ LIMIT 1"

var (
	unqualifiedJournal = regexp.MustCompile("(?m)^INSERT INTO `?([\\w-]+)`? ")
	numberedError      = regexp.MustCompile(`^Error (\d+)\b`)
	// A table or column does not exist, or the user may not read it.
	unreadable = []int{1054, 1142, 1143, 1146}
)

// survey has the facts about a MariaDB or MySQL server that a prepare needs.
type survey struct {
	needsProbe    bool
	journalPrefix string // the journal's quoted schema and a dot, or ""
	expiry        time.Time
}

func (c *sqlConn) survey(ctx context.Context) (survey, error) {
	stem := parseName(c.branch.Name).stem
	if known, ok := c.surveys.Load(stem); ok && time.Now().Before(known.(survey).expiry) {
		return known.(survey), nil
	}
	rows, err := c.values(ctx, needsProbe)
	if err != nil {
		return survey{}, err
	}
	s := survey{needsProbe: len(rows) > 0, expiry: time.Now().Add(time.Minute)}
	if s.journalPrefix, err = c.findJournal(ctx, stem); err == nil {
		c.surveys.Store(stem, s)
	}
	return s, err
}

// findJournal allows for a connection with another default schema than the participant's, and another journal there.
func (c *sqlConn) findJournal(ctx context.Context, stem string) (string, error) {
	table := unqualifiedJournal.FindStringSubmatch(strings.Join(c.branch.Prepare, "\n"))
	if table == nil {
		return "", nil
	}
	schemas, err := c.values(ctx, "SELECT 1, table_schema FROM information_schema.tables WHERE table_name = '"+table[1]+"'")
	if err != nil {
		return "", err
	}
	for _, schema := range schemas {
		prefix := "`" + strings.ReplaceAll(schema, "`", "``") + "`."
		if len(schemas) == 1 {
			return prefix, nil
		}
		rows, err := c.values(ctx, fmt.Sprintf("SELECT 1, 1 FROM %s`%s` WHERE entry = '%sidentity'", prefix, table[1], stem))
		if len(rows) > 0 || err != nil && !slices.Contains(unreadable, errorNumber(err)) {
			return prefix, err
		}
	}
	return "", nil
}

func (s survey) qualify(statements []string) []string {
	statements = slices.Clone(statements)
	for i, statement := range statements {
		if unqualifiedJournal.MatchString(statement) {
			statements[i] = strings.Replace(statement, "INTO ", "INTO "+s.journalPrefix, 1)
		}
	}
	return statements
}

// values returns the second of a query's two columns.
func (c *sqlConn) values(ctx context.Context, query string) (values []string, err error) {
	rows, err := c.tx.QueryContext(ctx, query)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var name, value string
		if err := rows.Scan(&name, &value); err != nil {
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
