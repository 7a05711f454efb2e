// Package header reads the templates of webcall.headers, and fills them in for a call.
//
// It sends nothing. Whatever a visitor types stays inside the quoted string, the part of a URI
// or the parameter in which its placeholder stands.
//
// A template that cannot keep that promise is refused. A header that would be empty, malformed
// or longer than MaxValue is left out, and so is one by which a visitor could have a phone answer.
package header

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"bellwether/cscf/service/remotecontrol"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

const (
	// MaxHeaders is the largest number of templates.
	MaxHeaders = 16
	// MaxValue is the longest template or value, in bytes.
	MaxValue = 1024
	// FieldPrefix, followed by a label, is the placeholder of an answer of the form.
	FieldPrefix = "field:"
)

var (
	identities   = []string{"P-Asserted-Identity", "P-Preferred-Identity", "Remote-Party-ID", "Diversion"}
	others       = []string{"Alert-Info", "Call-Info", "Organization", "Priority", "Privacy", "User-to-User"}
	alerts       = []string{"Alert-Info", "Call-Info"} // by which a phone can be asked to answer by itself
	extension    = regexp.MustCompile(`^[Xx]-[A-Za-z0-9_.-]{1,62}$`)
	placeholders = []string{"name", "subject", "page", "group", "call", "media", "visitor"}
)

// Template is a header with placeholders. It reaches the worker process as JSON.
type Template struct{ Name, Value string }

func (t Template) String() string { return t.Name + ": " + t.Value }

// part is literal text, or a placeholder if it has escape.
type part struct {
	text   string
	escape func(string) string
}

func plain(s string) string   { return s }
func percent(s string) string { return strings.ReplaceAll(url.QueryEscape(s), "+", "%20") }

// user leaves the plus sign of a number.
func user(s string) string { return strings.ReplaceAll(percent(s), "%2B", "+") }

func quoted(s string) string {
	s = sipmsg.Quote(s)
	return s[1 : len(s)-1]
}

func (t Template) oneOf(names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, t.Name) })
}

// Parse reads a template. An error completes a sentence that begins with the header's name.
func Parse(name, value string) (Template, error) {
	t := Template{Name: name, Value: strings.TrimSpace(value)}
	switch {
	case !extension.MatchString(name) && !t.oneOf(identities) && !t.oneOf(others):
		return t, fmt.Errorf("is neither an X- header nor one of %s", strings.Join(slices.Concat(identities, others), ", "))
	case t.Value == "" || len(t.Value) > MaxValue || strings.ContainsFunc(t.Value, unicode.IsControl):
		return t, fmt.Errorf("is not one line of 1 to %d bytes", MaxValue)
	}
	if _, err := t.split(); err != nil {
		return t, err
	}
	// The space of the sample is percent-encoded, which no host allows.
	if t.oneOf(identities) && t.Fill(func(string) string { return "1 1" }) == "" {
		return t, errors.New(`is not an address with a fixed host, such as "{name}" <sip:web@example.org>`)
	}
	return t, nil
}

// split finds the placeholders, and the escaping that each one's place needs.
func (t Template) split() (parts []part, err error) {
	inQuotes, start := false, 0
	for i := 0; i < len(t.Value); i++ {
		switch c := t.Value[i]; {
		case c == '\\' && inQuotes:
			i++
		case c == '"':
			inQuotes = !inQuotes
		case c == '{':
			key, rest, closed := strings.Cut(t.Value[i+1:], "}")
			if !closed || !slices.Contains(placeholders, key) && (!strings.HasPrefix(key, FieldPrefix) || key == FieldPrefix) {
				return nil, fmt.Errorf("has a placeholder other than {%s} and {%sLABEL}", strings.Join(placeholders, "}, {"), FieldPrefix)
			}
			p := part{key, percent}
			switch {
			case inQuotes:
				p.escape = quoted
			case t.oneOf(identities):
				p.escape = user
			case i == 0 && rest == "" && extension.MatchString(t.Name):
				p.escape = plain
			}
			parts = append(parts, part{text: t.Value[start:i]}, p)
			i += len(key) + 1
			start = i + 1
		}
	}
	if parts = append(parts, part{text: t.Value[start:]}); inQuotes {
		return nil, errors.New("has a quote that is not closed")
	}
	return parts, nil
}

// Fill returns the header's value, or "" if the header is to be left out.
func (t Template) Fill(lookup func(placeholder string) string) string {
	var b, filled strings.Builder
	parts, _ := t.split() // Parse has checked it
	for _, p := range parts {
		if p.escape != nil {
			p.text = p.escape(dialog.Text(lookup(p.text), MaxValue))
			filled.WriteString(p.text)
		}
		b.WriteString(p.text)
	}
	if b.Len() > MaxValue || t.oneOf(identities) && !isAddresses(b.String()) {
		return ""
	}
	if t.oneOf(alerts) && remotecontrol.MentionsAnswer(filled.String()) {
		return ""
	}
	return strings.TrimSpace(b.String())
}

func isAddresses(value string) bool {
	for element := range sipmsg.SplitElements(value) {
		a, _ := sipmsg.ParseNameAddr(element)
		if _, err := sipmsg.ParseURI(a.URI); err != nil {
			return false
		}
	}
	return true
}
