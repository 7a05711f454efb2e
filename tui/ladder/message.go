package ladder

import (
	"strings"
)

// Header is one header field of a message. A compact name is written out.
type Header struct{ Name, Value string }

// Message is a SIP message in parts that can be read and compared. Its text is as
// it came and not safe for a terminal.
type Message struct {
	Start   string // request line or status line
	Headers []Header
	Body    []string // by lines
}

// compact are the short names of headers (RFC 3261 §7.3.3, and those of RFC 3265,
// 3515, 3841, 3892 and 4028).
var compact = map[string]string{
	"a": "Accept-Contact", "b": "Referred-By", "c": "Content-Type", "d": "Request-Disposition", "e": "Content-Encoding", "f": "From", "i": "Call-ID",
	"j": "Reject-Contact", "k": "Supported", "l": "Content-Length", "m": "Contact", "o": "Event", "r": "Refer-To", "s": "Subject", "t": "To", "u": "Allow-Events",
	"v": "Via", "x": "Session-Expires",
}

// Parse takes a message apart. It accepts anything: what is no header line is
// one without a name.
func Parse(raw string) Message {
	var m Message
	raw = strings.TrimLeft(raw, "\r\n")
	if PageSummary(raw) != "" { // XML, which has no headers
		raw = strings.Replace(strings.ReplaceAll(raw, "&#13;\n", "\n"), ">", ">\n\n", 1)
	}
	if DiameterSummary(raw) != "" { // an indented AVP is no folded header
		raw = strings.Replace(raw, "\n", "\n\n", 1)
	}
	m.Start, raw = line(raw)
	for raw != "" {
		var l string
		if l, raw = line(raw); l == "" {
			break
		}
		if n := len(m.Headers); n > 0 && (l[0] == ' ' || l[0] == '\t') {
			m.Headers[n-1].Value += " " + strings.TrimSpace(l)
			continue
		}
		name, value, ok := strings.Cut(l, ":")
		if !ok {
			name, value = "", l
		}
		name = strings.TrimSpace(name)
		if long := compact[strings.ToLower(name)]; long != "" {
			name = long
		}
		m.Headers = append(m.Headers, Header{name, strings.TrimSpace(value)})
	}
	if raw != "" {
		m.Body = strings.Split(strings.TrimRight(strings.ReplaceAll(raw, "\r\n", "\n"), "\n"), "\n")
	}
	return m
}

func line(s string) (first, rest string) {
	first, rest, _ = strings.Cut(s, "\n")
	return strings.TrimSuffix(first, "\r"), rest
}

// Header is the value of the first header of a name, "" without one.
func (m Message) Header(name string) string {
	for _, h := range m.Headers {
		if strings.EqualFold(h.Name, name) {
			return h.Value
		}
	}
	return ""
}

// address takes a From or To apart: its URI and its tag.
func address(value string) (uri, tag string) {
	if strings.HasPrefix(value, `"`) { // a display name may hold anything
		for i := 1; i < len(value); i++ {
			if value[i] == '\\' {
				i++
			} else if value[i] == '"' {
				value = value[i+1:]
				break
			}
		}
	}
	uri, params, _ := strings.Cut(value, ";")
	if _, rest, ok := strings.Cut(value, "<"); ok {
		uri, params, _ = strings.Cut(rest, ">")
	}
	return strings.TrimSpace(uri), parameter(params, "tag")
}

// parameter finds one of a list that is separated by semicolons.
func parameter(params, name string) string {
	for p := range strings.SplitSeq(params, ";") {
		if k, v, _ := strings.Cut(p, "="); strings.EqualFold(strings.TrimSpace(k), name) {
			return strings.TrimSpace(v)
		}
	}
	return ""
}

// user is the part of a URI that tells people who it is.
func user(uri string) string {
	if scheme, rest, ok := strings.Cut(uri, ":"); ok && !strings.Contains(scheme, "@") {
		uri = rest
	}
	uri, _, _ = strings.Cut(uri, ";")
	name, _, _ := strings.Cut(uri, "@")
	return name
}
