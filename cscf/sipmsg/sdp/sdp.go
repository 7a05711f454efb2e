// Package sdp finds the session description (RFC 8866) in a SIP message, and reads it as
// lines, so that those which a reader does not know can be passed on.
//
// It gives attributes no meaning, and knows nothing of offer and answer; cscf/alg and
// media/offer do. It accepts any line ending, and lines in any order within a section.
// Parse fails only for text that is not SDP or has a malformed m= line, and its errors do
// not quote the input.
package sdp

import (
	"errors"
	"fmt"
	"iter"
	"net/netip"
	"strconv"
	"strings"
)

// Description is a session description. Its strings share the memory of the parsed text.
type Description struct {
	Lines    []string // of the session
	Sections []Section
}

// Section is a media description.
type Section struct {
	Fields []string // of the m= line: media, port, proto and formats; at least three
	Port   uint16   // the value of Fields[1]
	Lines  []string // after the m= line
}

// Lines yields the lines of a description, without their indentation and their ends.
func Lines(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for line := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\r' || r == '\n' }) {
			if line = strings.TrimLeft(line, " \t"); line != "" && !yield(line) {
				return
			}
		}
	}
}

// Join is the reverse of Lines.
func Join(lines []string) []byte { return []byte(strings.Join(lines, "\r\n") + "\r\n") }

// Parse reads a description with at most maxSections m= lines.
func Parse(text string, maxSections int) (d Description, err error) {
	lines := &d.Lines
	for line := range Lines(text) {
		value, isMedia := strings.CutPrefix(line, "m=")
		if !isMedia {
			*lines = append(*lines, line)
			continue
		}
		if len(d.Sections) == maxSections {
			return Description{}, fmt.Errorf("parse SDP: more than %d m-lines", maxSections)
		}
		s, ok := parseSection(value)
		if d.Sections = append(d.Sections, s); !ok {
			return Description{}, fmt.Errorf("parse SDP: m-line %d is malformed", len(d.Sections))
		}
		lines = &d.Sections[len(d.Sections)-1].Lines
	}
	if len(d.Lines) == 0 || !strings.HasPrefix(d.Lines[0], "v=0") {
		return Description{}, errors.New("parse SDP: does not begin with v=0")
	}
	return d, nil
}

func parseSection(value string) (Section, bool) {
	fields := strings.Fields(value)
	if len(fields) < 3 {
		return Section{}, false
	}
	first, _, _ := strings.Cut(fields[1], "/")
	port, err := strconv.ParseUint(first, 10, 16)
	return Section{Fields: fields, Port: uint16(port)}, err == nil
}

// SplitLine returns the name of an attribute in lower case and its value, or else the
// line's type with its "=" and the rest.
func SplitLine(line string) (name, value string) {
	if rest, ok := strings.CutPrefix(line, "a="); ok {
		name, value, _ = strings.Cut(rest, ":")
		if strings.Contains(name, "=") { // not a token, and it must not pass for a type
			return "a=", rest
		}
		return strings.ToLower(strings.TrimSpace(name)), strings.TrimSpace(value)
	}
	n := min(2, len(line))
	return line[:n], line[n:]
}

// Address reads "IN IP4 192.0.2.1", as in c= and a=rtcp. A host name gives the zero address.
func Address(value string) netip.Addr {
	value = strings.TrimSpace(value)
	host, _, _ := strings.Cut(value[strings.LastIndexAny(value, " \t")+1:], "/")
	addr, _ := netip.ParseAddr(strings.Trim(host, "[]"))
	return addr.Unmap().WithZone("")
}

// Connection is the reverse of Address.
func Connection(addr netip.Addr) string {
	if addr.Is4() {
		return "IN IP4 " + addr.String()
	}
	return "IN IP6 " + addr.String()
}
