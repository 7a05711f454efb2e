package profiles

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"bellwether/cscf/hss/ifc"
	"bellwether/cscf/sipmsg"
)

var (
	requestLine = regexp.MustCompile(`(?i)^(\s*)([a-z]+)\s+((?:sips?|tel|urn):\S+)(?:\s+SIP/2\.0)?$`)
	headerLine  = regexp.MustCompile("^([-\\w.!%*+`'~]+)\\s*:\\s*(.*)$")
	plainText   = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\u00a0", " ", "\x1a", "")
)

// parseRequest reads a request that was typed, or copied from a trace. Unlike sipmsg.Parse, it
// needs only the request line, and ignores text before that, indentation and Content-Length.
func parseRequest(file []byte) (*sipmsg.Message, error) {
	text := ifc.UTF8(file)
	if len(text) > sipmsg.MaxSize {
		return nil, fmt.Errorf("the request has more than %d bytes; give one request", sipmsg.MaxSize)
	}
	lines := strings.Split(plainText.Replace(string(text))+"\n", "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " \t")
	}
	first := slices.IndexFunc(lines, requestLine.MatchString)
	if first < 0 {
		return nil, errors.New("there is no request line; write one such as: INVITE sip:bob@example.org SIP/2.0")
	}
	start := requestLine.FindStringSubmatch(lines[first])
	for i := range lines {
		lines[i] = strings.TrimPrefix(lines[i], start[1])
	}
	m := sipmsg.NewRequest(strings.ToUpper(start[2]), start[3])
	end := first + slices.Index(lines[first:], "")
	for i := first + 1; i < end; i++ {
		header := headerLine.FindStringSubmatch(lines[i])
		if header == nil {
			return nil, fmt.Errorf("line %d: %.40q is not a header; put an empty line before the body", i+1, lines[i])
		}
		for i+1 < end && strings.ContainsAny(lines[i+1][:1], " \t") { // folding, RFC 3261 §7.3.1
			i++
			header[2] += " " + strings.TrimSpace(lines[i])
		}
		m.AddNamed(header[1], strings.TrimSpace(header[2]))
	}
	if body := strings.TrimSpace(strings.Join(lines[end:], "\r\n")); body != "" {
		contentType, ok := m.Value(sipmsg.ContentType)
		if !ok {
			return nil, fmt.Errorf("line %d: the empty line starts a body; remove the line, or add a Content-Type", end+1)
		}
		m.SetBody(contentType, []byte(body+"\r\n"))
	}
	return m, nil
}
