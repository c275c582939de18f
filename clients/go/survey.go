package assent

import (
	"cmp"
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

// A block that is shorter than this finds the survey from its begin still valid at its prepare.
const surveyMargin = 10 * time.Second

var numberedError = regexp.MustCompile(`^Error (\d+)\b`)

// survey has the facts about a MariaDB or MySQL server that a begin and a prepare need.
type survey struct {
	isMariaDB     bool
	needsProbe    bool
	journalPrefix string // the journal's quoted schema and a dot, or ""
	table         string // the journal's table, if the gateway names no schema for it
	stem          string // the stem of the branch names, or "" if the survey serves only the begin
	expiry        time.Time
}

// surveyEarly renews a survey that is about to expire while the branch has no locks yet.
func (c *sqlConn) surveyEarly(ctx context.Context) (s survey, hasAsked bool, err error) {
	if c.site == nil {
		return s, false, nil
	}
	if known := c.site.survey.Load(); known != nil {
		s = *known
	}
	if time.Until(s.expiry) > surveyMargin {
		return s, false, nil
	}
	if !c.isDeferred {
		s.stem, s.table = parseName(c.branch.Name).stem, c.journalTable()
	}
	s, err = c.renewSurvey(ctx, s.stem, s.table)
	return s, true, err
}

func (c *sqlConn) survey(ctx context.Context) (survey, error) {
	if c.site == nil {
		c.site = new(site)
	}
	stem := parseName(c.branch.Name).stem
	if known := c.site.survey.Load(); known != nil && known.stem == stem && time.Now().Before(known.expiry) {
		return *known, nil
	}
	return c.renewSurvey(ctx, stem, c.journalTable())
}

func (c *sqlConn) renewSurvey(ctx context.Context, stem, table string) (survey, error) {
	rows, err := c.values(ctx, rules.IsMariadb)
	s := survey{isMariaDB: len(rows) > 0, stem: stem, table: table, expiry: time.Now().Add(time.Minute)}
	if err == nil && !s.isMariaDB && stem != "" {
		rows, err = c.values(ctx, rules.HasOtherEngines)
		s.needsProbe = len(rows) > 0
	}
	if err == nil && table != "" {
		s.journalPrefix, err = c.findJournal(ctx, stem, table)
	}
	if err == nil {
		c.site.survey.Store(&s)
	}
	return s, err
}

func (c *sqlConn) journalTable() string {
	for _, statement := range c.branch.Prepare {
		if match := rules.UnqualifiedJournal.FindStringSubmatch(statement); match != nil {
			return match[1]
		}
	}
	return ""
}

// findJournal allows for a connection with another default schema than the participant's, and another journal there.
func (c *sqlConn) findJournal(ctx context.Context, stem, table string) (string, error) {
	schemas, err := c.values(ctx, fmt.Sprintf(rules.JournalSchemas, table))
	if err != nil {
		return "", err
	}
	for _, digits := range schemas {
		schema, _ := hex.DecodeString(digits)
		prefix := "`" + strings.ReplaceAll(string(schema), "`", "``") + "`."
		if len(schemas) == 1 {
			return prefix, nil
		}
		rows, err := c.values(ctx, fmt.Sprintf(rules.JournalIdentity, prefix, table, stem))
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
	return values, cmp.Or(rows.Err(), rows.Close())
}

// errorNumber returns the number of a MariaDB or MySQL error, or 0. The driver's error has no method for it.
func errorNumber(err error) (number int) {
	if match := numberedError.FindStringSubmatch(fmt.Sprint(err)); match != nil {
		number, _ = strconv.Atoi(match[1])
	}
	return number
}
