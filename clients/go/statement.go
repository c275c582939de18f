package assent

import (
	"regexp"
	"slices"
	"strings"

	"assent.example/assent/internal/postgresql"
	"assent.example/assent/internal/rules"
)

var (
	localSetting   = regexp.MustCompile(`(?i)\bSET\s+LOCAL\s+[\w"]|\bset_config\s*\(`)
	sessionCommand = regexp.MustCompile(`^(?i:SET|USE|CALL|DO|CREATE\s+TEMP\w*)\b`)
	continues      = regexp.MustCompile(`(?i)\b(TO|RELEASE)\s*$`)
	release        = regexp.MustCompile("(?i)(^|;|\\*/|\n)[ \t]*RELEASE\\s+(SAVEPOINT\\s+)?[\"`]?([^\\s;\"`]+)")
)

// withoutComments removes the spaces and comments at the beginning of a statement.
func withoutComments(query string) string {
	for {
		if query = strings.TrimSpace(query); strings.HasPrefix(query, "--") {
			_, query, _ = strings.Cut(query, "\n")
		} else if strings.HasPrefix(query, "/*") {
			_, query, _ = strings.Cut(query, "*/")
		} else {
			return query
		}
	}
}

// isCopy has the rule by which lib/pq recognizes its COPY statements.
func isCopy(query string) bool { return len(query) >= 4 && strings.EqualFold(query[:4], "COPY") }

// setsLocally reports whether a statement may make a local setting, which in PostgreSQL outlasts a savepoint's release.
func setsLocally(query string) bool {
	return mentions(query, "LOCAL", "SET_CONFIG") && localSetting.MatchString(query)
}

// changesSession reports whether a statement looks as if it changed a setting or a variable of its connection.
func changesSession(query string) bool {
	if mentions(query, "SET_CONFIG", ":=", "INTO @") {
		return true
	}
	for more := true; more; _, query, more = strings.Cut(query, ";") {
		if query = withoutComments(query); sessionCommand.MatchString(query) {
			return true
		}
	}
	return false
}

// readsTable reports whether a query returns rows of a table, and not only the result of a function.
func readsTable(query string) bool {
	return mentions(query, "FROM", "RETURNING")
}

// mentions spares most statements the regular expressions, which are slow.
func mentions(query string, words ...string) bool {
	upper := strings.ToUpper(query)
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(upper, word) })
}

// enters reports whether a statement may lock or write.
func enters(query string) bool {
	return !rules.ReadingStart.MatchString(query) ||
		mentions(query, "UPDATE", "SHARE", "LOCK", "INSERT", "REPLACE", "DELETE", "MERGE", "CALL", "DO") &&
			rules.LockingWords.MatchString(query)
}

func mayLockGaps(query string) bool {
	return mentions(query, "FOR") && rules.ExclusiveRead.MatchString(query) && !rules.SkippingRead.MatchString(query)
}

// savepointCommand is a statement that defines, releases or rolls back to a savepoint.
type savepointCommand struct {
	verb   int
	name   string
	at     int // its position in the request
	isLast bool
}

const (
	setSavepoint = iota
	undoSavepoint
	releaseSavepoint
)

func savepointCommands(query string, isPostgreSQL bool) (commands []savepointCommand) {
	if !mentions(query, "SAVEPOINT", "ROLLBACK", "RELEASE") {
		return nil
	} else if isPostgreSQL {
		query = postgresql.WithoutText(query)
	}
	query = strings.TrimRight(query, "; \t\r\n")
	for verb, pattern := range []*regexp.Regexp{rules.SetSavepoint, rules.UndoSavepoint, release} {
		for _, match := range pattern.FindAllStringSubmatchIndex(query, -1) {
			from, to := match[len(match)-2], match[len(match)-1]
			// The word SAVEPOINT may begin a line in the middle of another command.
			if verb != setSavepoint || !continues.MatchString(query[:match[3]]) {
				commands = append(commands,
					savepointCommand{verb, strings.ToLower(query[from:to]), match[0], !strings.Contains(query[to:], ";")})
			}
		}
	}
	slices.SortFunc(commands, func(x, y savepointCommand) int { return x.at - y.at })
	return commands
}
