package assent

import (
	"regexp"
	"strings"
)

var (
	localSetting    = regexp.MustCompile(`(?i)\bSET\s+LOCAL\s+[\w"]|\bset_config\s*\(`)
	sessionCommand  = regexp.MustCompile(`^(?i:SET|USE|CALL|DO|CREATE\s+TEMP\w*)\b`)
	savepointPrefix = regexp.MustCompile(`(?i)^(SAVEPOINT|RELEASE|ROLLBACK(?:\s+\w+)?\s+TO)(?:\s+SAVEPOINT)?\s+([^\s;]+)`)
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
	upper := strings.ToUpper(query)
	return (strings.Contains(upper, "LOCAL") || strings.Contains(upper, "SET_CONFIG")) && localSetting.MatchString(query)
}

// changesSession reports whether a statement looks as if it changed a setting or a variable of its connection.
func changesSession(query string) bool {
	upper := strings.ToUpper(query)
	if strings.Contains(upper, "SET_CONFIG") || strings.Contains(upper, ":=") || strings.Contains(upper, "INTO @") {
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
	upper := strings.ToUpper(query)
	return strings.Contains(upper, "FROM") || strings.Contains(upper, "RETURNING")
}

// savepointIn returns the command and the name in a statement that defines, releases or rolls back to a savepoint.
func savepointIn(query string) (verb, name string) {
	if match := savepointPrefix.FindStringSubmatch(withoutComments(query)); match != nil {
		return strings.ToUpper(match[1]), strings.ToLower(strings.Trim(match[2], "\"`"))
	}
	return "", ""
}

func isPlainRead(query string) bool {
	query = strings.ToUpper(strings.TrimSpace(query))
	for _, word := range []string{"UPDATE", "SHARE", "LOCK"} {
		for _, rest, found := strings.Cut(query, word); found; _, rest, found = strings.Cut(rest, word) {
			if rest == "" || rest[0] < 'A' || rest[0] > 'Z' {
				return false
			}
		}
	}
	return strings.HasPrefix(query, "SELECT")
}
