package torture

import (
	"slices"
	"strconv"
	"strings"
)

// template is what sets a message apart from an ordinary one.
type template struct {
	start string
	// headers come first, as written. {length} stands for the length of the body.
	headers []string
	// omit names ordinary headers that the message lacks.
	omit []string
	body string
	// after follows the body and is not counted in its length.
	after string
	// unfinished leaves out the empty line after the headers.
	unfinished bool
}

// render appends each ordinary header that the template neither has nor omits,
// and ends each line with CRLF. The branch and the Call-ID are made of name.
func (t template) render(name string) []byte {
	method, _, _ := strings.Cut(t.start, " ")
	to := "<sip:desk@north.example>"
	from := "<sip:visitor@south.example>;tag=f71"
	omit := slices.Clone(t.omit)
	switch {
	case method == "REGISTER":
		from = to + ";tag=f71"
	case strings.HasPrefix(method, "SIP/"):
		method, to = "INVITE", to+";tag=t26"
		omit = append(omit, "Max-Forwards")
	}
	if method != "INVITE" {
		omit = append(omit, "Contact")
	}
	if t.body == "" {
		omit = append(omit, "Content-Type")
	}
	lines := append([]string{t.start}, t.headers...)
	for _, h := range []struct{ name, compact, value string }{
		{"Via", "v", "SIP/2.0/UDP lobby.south.example;branch=z9hG4bK." + name},
		{"Max-Forwards", "", "70"},
		{"From", "f", from},
		{"To", "t", to},
		{"Call-ID", "i", "call." + name + "@south.example"},
		{"CSeq", "", "41 " + method},
		{"Contact", "m", "<sip:visitor@lobby.south.example>"},
		{"Content-Type", "c", "application/sdp"},
		{"Content-Length", "l", "{length}"},
	} {
		written := slices.ContainsFunc(t.headers, func(line string) bool {
			field, _, _ := strings.Cut(line, ":")
			field = strings.TrimSpace(field)
			return strings.EqualFold(field, h.name) || strings.EqualFold(field, h.compact)
		})
		if !written && !slices.Contains(omit, h.name) {
			lines = append(lines, h.name+": "+h.value)
		}
	}
	head := strings.Join(lines, "\r\n") + "\r\n"
	if !t.unfinished {
		head += "\r\n"
	}
	return []byte(strings.ReplaceAll(head, "{length}", strconv.Itoa(len(t.body))) + t.body + t.after)
}
