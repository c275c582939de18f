package postgresql

import (
	"regexp"
	"slices"
	"strings"
)

const (
	escapeString = `'(?:[^'\\]|\\.|''|'(?:[ \t]*(?:--[^\n\r]*)?[\n\r])+[ \t]*')*'?`
	otherToken   = `"[^"]*"?|--[^\n\r]*|/\*|\$(?:[A-Za-z_[:^ascii:]][\w[:^ascii:]]*)?\$|[A-Za-z_[:^ascii:]][\w$[:^ascii:]]*`
)

var (
	// Most statements have none of these words, and need no closer look.
	keyword      = regexp.MustCompile(`(?i)(^|[;\n\r]|\*/)\s*(COMMIT|END|ABORT|PREPARE|ROLLBACK)\b`)
	ending       = regexp.MustCompile(`(?i)(?:^|;)\s*(?:COMMIT|END|ABORT|PREPARE\s+TRANSACTION|ROLLBACK((?:\s+\w+)?\s+TO)?)\b`)
	functionBody = regexp.MustCompile(`(?is)\bBEGIN\s+ATOMIC\b(?:\s+END\b|.*?(?:;\s*END\b|$))`)
	commentMark  = regexp.MustCompile(`/\*|\*/`)
	// A stray backslash, a quotation that has swallowed the last semicolon, or punctuation after a command.
	malformed = regexp.MustCompile(`(?i)\\|[^;]$|;\s*(?:COMMIT|END|ABORT|ROLLBACK)\s*[^\s\v\w;]`)

	// A token is a quotation, a comment or the opening of one, or else a word, which may contain a dollar sign.
	standardToken = regexp.MustCompile(`(?s)[eE]` + escapeString + `|'[^']*'?|` + otherToken)
	escapingToken = regexp.MustCompile(`(?s)[eE]?` + escapeString + `|` + otherToken)
)

// EndsTransaction reports whether one of the statements would end the transaction.
func EndsTransaction(statements string) bool {
	if !keyword.MatchString(statements) {
		return false
	}
	for _, code := range readingsOf(statements) {
		for _, found := range ending.FindAllStringSubmatch(functionBody.ReplaceAllString(code, ""), -1) {
			if isSavepoint := found[1] != ""; !isSavepoint {
				return true
			}
		}
	}
	return false
}

// WithoutText replaces each string and comment with a space, and keeps the names.
func WithoutText(statements string) string { return codeOf(statements, standardToken, true) }

// readingsOf returns the code under both values of standard_conforming_strings, which lib/pq does not keep. It omits a
// malformed reading, because the server would then run none of the statements.
func readingsOf(text string) []string {
	if !strings.Contains(text, `\'`) {
		return []string{codeOf(text, standardToken, false)}
	}
	both := []string{codeOf(text+"\n;", standardToken, false), codeOf(text+"\n;", escapingToken, false)}
	return slices.DeleteFunc(both, malformed.MatchString)
}

// codeOf replaces each quotation and comment with a space.
func codeOf(text string, token *regexp.Regexp, keepsNames bool) string {
	var code strings.Builder
	for at := token.FindStringIndex(text); at != nil; at = token.FindStringIndex(text) {
		found := text[at[0]:at[1]]
		code.WriteString(text[:at[0]])
		text = text[at[1]:]
		if found == "/*" {
			text = afterComment(text)
		} else if found[0] == '$' {
			_, text, _ = strings.Cut(text, found)
		} else if !strings.ContainsAny(found, `'"-`) || keepsNames && found[0] == '"' {
			code.WriteString(found)
			continue
		}
		code.WriteByte(' ')
	}
	return code.String() + text
}

// afterComment takes the text after a comment's opening. Comments nest.
func afterComment(text string) string {
	for depth := 1; depth > 0; depth-- {
		at := commentMark.FindStringIndex(text)
		if at == nil {
			return ""
		} else if text[at[0]] == '/' {
			depth += 2
		}
		text = text[at[1]:]
	}
	return text
}
