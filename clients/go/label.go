package assent

import (
	"net/url"
	"strings"
	"unicode"
	"unicode/utf8"
)

const maxLabelBytes = 64

// Label names the transaction in conflicts, the slow log, "assent top" and "assent explain". The commit fails
// unless the label has at most 64 bytes of UTF-8 without control characters.
func (o *Ops) Label(label string) { o.label = label }

// labelPreference returns the label as an element of the Prefer header.
func labelPreference(label string) (string, error) {
	isControl := func(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp, unicode.Bidi_Control) }
	if len(label) > maxLabelBytes || !utf8.ValidString(label) || strings.ContainsFunc(label, isControl) {
		return "", invalid("a label must have at most %d bytes of UTF-8 without control characters", maxLabelBytes)
	}
	if label == "" {
		return "", nil
	}
	return "assent-label=" + strings.ReplaceAll(url.QueryEscape(label), "+", "%20"), nil
}
