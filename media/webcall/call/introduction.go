package call

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"bellwether/cscf/ua/dialog"
	"bellwether/media/webcall/protocol"
)

// name returns the visitor's name for the agent.
func (p Params) name() string { return cmp.Or(oneLine(p.From), "Web visitor") }

// display returns the name for From, by which the agent tells a chat from a call.
func (p Params) display() string {
	if p.TextOnly {
		return "Chat: " + p.name()
	}
	return p.name()
}

// mark begins a line of the proxy.
func (p Params) mark() string {
	if p.TextOnly {
		return "[Web chat]"
	}
	return "[Web call]"
}

func oneLine(s string) string { return dialog.Text(s, protocol.MaxFieldValue) }

var webURL = regexp.MustCompile(`^(?i)https?://\S+$`)

// PageURL returns Page if it is safe as a link, else "".
func (p Params) PageURL() string { return webURL.FindString(p.Page) }

// introduction returns the first chat line, or "" if there is nothing to say. A PBX passes it on
// where it replaces From and drops Subject.
func (p Params) introduction() string {
	lines := []string{p.mark() + " " + p.name()}
	if p.TextOnly {
		lines = append(lines, "No audio: stay on the line, and reply by message.")
	}
	add := func(label, value string) {
		if value = oneLine(value); value != "" {
			lines = append(lines, label+": "+value)
		}
	}
	add("Subject", p.Subject)
	add("Page", p.PageURL())
	for _, f := range p.Fields {
		add("- "+oneLine(f.Name), f.Value) // the page chooses the label too
	}
	if len(lines) == 1 && oneLine(p.From) == "" {
		return ""
	}
	return strings.Join(lines, "\n")
}

var introductionMark = regexp.MustCompile(`(?i)\[web(call|chat)\]`)

// visitorsLine returns a line without control characters, and as a quotation if it could pass
// for an introduction.
func visitorsLine(text string) string {
	text = strings.Map(func(r rune) rune {
		switch {
		case r == '\n' || unicode.In(r, unicode.Zl, unicode.Zp):
			return '\n'
		case r != '\t' && unicode.IsControl(r):
			return -1
		}
		return r
	}, text)
	if introductionMark.MatchString(strings.ReplaceAll(dialog.Text(text, len(text)), " ", "")) {
		return "> " + strings.ReplaceAll(text, "\n", "\n> ")
	}
	return text
}

// introduce queues for a new party who calls, and the lines that have had no reply: a PBX accepts
// and drops those that come while it queues or transfers the call.
func (c *Call) introduce() {
	var first []*outgoing
	if text := c.introduction(); text != "" && c.Answerer != Mailbox {
		first = append(first, &outgoing{Body: text})
	}
	waiting := slices.DeleteFunc(c.Outbox, func(o *outgoing) bool { return o.Type == "" })
	c.Outbox, c.Unanswered, c.LastLine = slices.Concat(first, c.Unanswered, waiting), nil, ""
}
