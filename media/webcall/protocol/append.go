package protocol

import (
	"fmt"
	"unicode/utf8"
)

// Append appends m as XML to dst. The XML is valid and at most MaxSize bytes,
// whatever m holds:
//
//   - Fields that m.Type does not carry are ignored. Agent wins over Group; Frame
//     wins over SDP, and SDP over ICE. An empty media list is written as audio.
//   - Characters that XML cannot carry and invalid UTF-8 become U+FFFD.
//   - Strings are truncated to the schema's lengths. If the message is still too
//     large, the longest strings, or the payload, are truncated further.
//   - The delimiters of a malformed URI are percent-encoded.
//   - An invalid Call, Code, Position or Lang is omitted where optional, and is
//     otherwise written as "________", 500 or 1.
//   - A message with an invalid Type, Digit or Frame.Kind becomes an Error with code 500.
func (m Message) Append(dst []byte) []byte {
	if reason := m.unwritable(); reason != "" {
		m = Message{Type: Error, Seq: m.Seq, Call: m.Call, Code: codeInternalError, Reason: reason}
	}
	root, start := schema[m.Type], len(dst)
	dst = root.append(dst, &m, MaxSize)
	if len(dst)-start <= MaxSize {
		return dst
	}
	// Bisect for the largest limit on each field with which the whole fits.
	fits, exceeds := maxShort, MaxSize
	for exceeds-fits > 1 {
		limit := (fits + exceeds) / 2
		if dst = root.append(dst[:start], &m, limit); len(dst)-start <= MaxSize {
			fits = limit
		} else {
			exceeds = limit
		}
	}
	return root.append(dst[:start], &m, fits)
}

// unwritable says why no repair would keep the meaning of m, or returns "".
func (m *Message) unwritable() string {
	switch {
	case schema[m.Type] == nil:
		return fmt.Sprintf("write message: unknown type %.40q", m.Type)
	case m.Type == DTMF && !isDigit(m.Digit):
		return fmt.Sprintf("write message: unknown digit %q", m.Digit)
	case m.Type == Media && m.Frame != nil && !isMediaKind(m.Frame.Kind):
		return fmt.Sprintf("write message: unknown kind of frame %.40q", m.Frame.Kind)
	}
	return ""
}

func (e *element) append(dst []byte, m *Message, limit int) []byte {
	var content string
	if e.text != nil {
		content, _ = e.text.format(m, limit)
	}
	return e.appendWithText(dst, m, limit, content)
}

func (e *element) appendWithText(dst []byte, m *Message, limit int, content string) []byte {
	dst = append(append(dst, '<'), e.name...)
	for _, a := range e.attributes {
		if s, set := a.value.format(m, limit); set || a.required {
			dst = append(append(append(dst, ' '), a.name...), `="`...)
			dst = append(appendEscaped(dst, s, true), '"')
		}
	}
	dst = append(dst, '>')
	start := len(dst)
	dst = appendEscaped(dst, content, false)
	for _, c := range e.children {
		dst = c.append(dst, m, limit)
	}
	if len(dst) == start {
		return append(dst[:start-1], "/>"...)
	}
	return append(append(append(dst, "</"...), e.name...), '>')
}

// append writes the last element whose field is set. If no field is set, a
// required choice is written as the first element.
func (c choice) append(dst []byte, m *Message, limit int) []byte {
	for i := len(c.elements) - 1; i >= 0; i-- {
		e := &c.elements[i]
		if content, set := e.text.format(m, limit); set || i == 0 && c.required {
			return e.appendWithText(dst, m, limit, content)
		}
	}
	return dst
}

// appendEscaped also escapes the white space that a parser would normalize: CR
// everywhere (XML 1.0 §2.11), tab and LF in attributes (§3.3.3).
func appendEscaped(dst []byte, s string, inAttribute bool) []byte {
	for _, r := range s {
		switch {
		case r == '&':
			dst = append(dst, "&amp;"...)
		case r == '<':
			dst = append(dst, "&lt;"...)
		case r == '>':
			dst = append(dst, "&gt;"...)
		case r == '\r':
			dst = append(dst, "&#13;"...)
		case r == '"' && inAttribute:
			dst = append(dst, "&#34;"...)
		case r == '\n' && inAttribute:
			dst = append(dst, "&#10;"...)
		case r == '\t' && inAttribute:
			dst = append(dst, "&#9;"...)
		case !isChar(r):
			dst = utf8.AppendRune(dst, utf8.RuneError)
		default:
			dst = utf8.AppendRune(dst, r)
		}
	}
	return dst
}
