package sdp

import (
	"bytes"
	"iter"
	"mime"
	"slices"
	"strconv"
	"strings"

	"bellwether/cscf/sipmsg"
)

// ContentType is the media type of a session description.
const ContentType = "application/sdp"

// maxNesting bounds the depth of multipart bodies.
const maxNesting = 3

// Part is the place of a session description in a body.
type Part struct {
	body                []byte
	headers, start, end int // the part's own headers are body[headers:start]
}

// Bytes returns the description. It shares the memory of the message.
func (p Part) Bytes() []byte { return p.body[p.start:p.end:p.end] }

// Text returns a copy of the description.
func (p Part) Text() string { return string(p.Bytes()) }

// All yields the session descriptions of a message: its body, or parts of it (RFC 5621).
func All(m *sipmsg.Message) iter.Seq[Part] {
	return func(yield func(Part) bool) {
		contentType, _ := m.Value(sipmsg.ContentType)
		Part{body: m.Body(), end: len(m.Body())}.search(contentType, maxNesting, yield)
	}
}

// Find returns the first session description of a message.
func Find(m *sipmsg.Message) (Part, bool) {
	for p := range All(m) {
		return p, true
	}
	return Part{}, false
}

// Body returns the bytes of the first session description of a message; nil if there is none.
func Body(m *sipmsg.Message) []byte {
	p, _ := Find(m)
	return p.Bytes()
}

// search returns false once yield has.
func (p Part) search(contentType string, depth int, yield func(Part) bool) bool {
	kind, _, _ := strings.Cut(contentType, ";")
	switch kind = strings.ToLower(strings.TrimSpace(kind)); {
	case kind == ContentType:
		return p.start == p.end || yield(p)
	case depth == 0 || !strings.HasPrefix(kind, "multipart/"):
		return true
	}
	for _, inner := range p.split(boundary(contentType)) {
		headers := string(p.body[inner.headers:inner.start])
		if from, to := headerValue(headers, "Content-Type"); !inner.search(headers[from:to], depth-1, yield) {
			return false
		}
	}
	return true
}

// boundary returns that parameter, also if it lacks the quotes that it needs.
func boundary(contentType string) string {
	if _, params, err := mime.ParseMediaType(contentType); err == nil {
		return params["boundary"]
	}
	for param := range strings.SplitSeq(contentType, ";") {
		if name, value, _ := strings.Cut(param, "="); strings.EqualFold(strings.TrimSpace(name), "boundary") {
			return strings.Trim(strings.TrimSpace(value), `"`)
		}
	}
	return ""
}

// split returns the parts of a multipart body (RFC 2046 §5.1.1). Lines may end in a bare
// line feed, and the close delimiter may be missing.
func (p Part) split(boundary string) (parts []Part) {
	if boundary == "" {
		return nil
	}
	delimiter, next := []byte("--"+boundary), p.start
	headers, start, end := -1, -1, 0 // of the part that is being read
	for line := range bytes.Lines(p.Bytes()) {
		at, text := next, bytes.TrimSuffix(bytes.TrimSuffix(line, []byte("\n")), []byte("\r"))
		next += len(line)
		rest, delimits := bytes.CutPrefix(bytes.TrimRight(text, " \t"), delimiter)
		switch closes := string(rest) == "--"; {
		case delimits && (closes || len(rest) == 0):
			if start >= 0 {
				parts = append(parts, Part{p.body, headers, start, max(start, end)})
			}
			if closes {
				return parts
			}
			headers, start = next, -1
		case headers >= 0 && start < 0 && len(text) == 0:
			start = next
		}
		end = at + len(text) // the line break before a delimiter belongs to the delimiter
	}
	if start >= 0 {
		parts = append(parts, Part{p.body, headers, start, p.end})
	}
	return parts
}

// headerValue returns the bounds of a value, which may be folded, in the headers of a
// part; zeros if there is none.
func headerValue(headers, name string) (from, to int) {
	at := 0
	for line := range strings.Lines(headers) {
		if from > 0 && line[0] != ' ' && line[0] != '\t' {
			break
		}
		if key, _, ok := strings.Cut(line, ":"); ok && from == 0 && strings.EqualFold(strings.TrimSpace(key), name) {
			from = at + len(key) + 1
		}
		if from > 0 {
			to = at + len(strings.TrimRight(line, "\r\n"))
		}
		at += len(line)
	}
	return from, to
}

// Replace gives m, in which p was found, another description. The other parts stay as they are.
func (p Part) Replace(m *sipmsg.Message, description []byte) {
	headers := string(p.body[p.headers:p.start])
	if from, to := headerValue(headers, "Content-Length"); to > 0 {
		headers = headers[:from] + " " + strconv.Itoa(len(description)) + headers[to:]
	}
	contentType, _ := m.Value(sipmsg.ContentType)
	m.SetBody(contentType, slices.Concat(p.body[:p.headers], []byte(headers), description, p.body[p.end:]))
}
