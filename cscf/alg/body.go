package alg

import (
	"mime"
	"slices"
	"strconv"
	"strings"

	"bellwether/cscf/sipmsg"
)

// maxNesting bounds the depth of multipart bodies.
const maxNesting = 3

// sdpPart is the place of the session description in a body.
type sdpPart struct {
	body                string
	headers, start, end int // the part's own headers are body[headers:start]
}

func (p sdpPart) text() string { return p.body[p.start:p.end] }

// findSDP returns the first session description of a message (RFC 5621).
func findSDP(m *sipmsg.Message) (sdpPart, bool) {
	contentType, _ := m.Value(sipmsg.ContentType)
	return sdpPart{body: string(m.Body()), end: len(m.Body())}.find(contentType, maxNesting)
}

func (p sdpPart) find(contentType string, depth int) (sdpPart, bool) {
	kind, params, _ := mime.ParseMediaType(contentType)
	if !strings.HasPrefix(kind, "multipart/") || params["boundary"] == "" || depth == 0 {
		return p, kind == "application/sdp" && p.end > p.start
	}
	delimiter := "\r\n--" + params["boundary"]
	offset := p.start - len("\r\n")
	for i, part := range strings.Split("\r\n"+p.text(), delimiter) {
		if headers, content, ok := strings.Cut(part, "\r\n\r\n"); ok && i > 0 {
			inner := sdpPart{p.body, offset, offset + len(part) - len(content), offset + len(part)}
			from, to := headerValue(headers, "Content-Type")
			if found, ok := inner.find(headers[from:to], depth-1); ok {
				return found, true
			}
		}
		offset += len(part) + len(delimiter)
	}
	return p, false
}

// headerValue returns the bounds of a value in the headers of a part; zeros if there is none.
func headerValue(headers, name string) (from, to int) {
	for line := range strings.Lines(headers) {
		if key, _, ok := strings.Cut(line, ":"); ok && strings.EqualFold(strings.TrimSpace(key), name) {
			return from + len(key) + 1, from + len(strings.TrimRight(line, "\r\n"))
		}
		from += len(line)
	}
	return 0, 0
}

// replace gives m a body with sdp in the place of the part.
func (p sdpPart) replace(m *sipmsg.Message, sdp []byte) {
	headers := p.body[p.headers:p.start]
	if from, to := headerValue(headers, "Content-Length"); to > 0 {
		headers = headers[:from] + " " + strconv.Itoa(len(sdp)) + headers[to:]
	}
	contentType, _ := m.Value(sipmsg.ContentType)
	m.SetBody(contentType, slices.Concat([]byte(p.body[:p.headers]+headers), sdp, []byte(p.body[p.end:])))
}
