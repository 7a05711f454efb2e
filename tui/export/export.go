// Package export shows a trace of SIP messages as steps and as text, and writes it
// as a capture file that tshark, Wireshark and sngrep open. It also writes mailboxes
// and attendants into folders.
//
// For a trace it asks nobody: the trace is what the admin API gave, and secrets
// are masked in it already. Text is harmless for a terminal; a capture has the
// messages byte by byte. Nothing in a message makes it fail, only the writer does.
package export

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/ladder"
)

// Step is a line of a ladder: a message on one hop, or something that happened to
// the cluster. Its texts are harmless for a terminal.
type Step struct {
	At       time.Time
	After    time.Duration // since the step before; not below 0, though clocks of nodes differ
	From, To string        // "" for an event
	What     string        // request with its URI, status, or event
	Message  int           // index in the trace; -1: an event
}

// Steps puts messages and events of a trace into one list.
func Steps(t api.Trace) []Step {
	out := make([]Step, 0, len(t.Messages)+len(t.Events))
	add := func(s Step) {
		if len(out) > 0 {
			s.After = max(s.At.Sub(out[len(out)-1].At), 0)
		}
		out = append(out, s)
	}
	events := t.Events
	until := func(at time.Time, all bool) {
		for ; len(events) > 0 && (all || !events[0].At.After(at)); events = events[1:] {
			add(Step{At: events[0].At, What: draw.Clean(events[0].Text), Message: -1})
		}
	}
	for i := range t.Messages {
		m := &t.Messages[i]
		until(m.At, false)
		add(Step{At: m.At, From: Name(m.From), To: Name(m.To), What: Summary(m.Raw), Message: i})
	}
	until(time.Time{}, true)
	return out
}

// Name is the worker's id, or the address of whoever is outside.
func Name(p api.Party) string {
	switch {
	case p.Worker != "":
		return draw.Clean(p.Worker)
	case p.Address != "":
		return draw.Clean(p.Address)
	}
	return "?"
}

// Summary is the request line without its version, or the status line with the
// method that it answers.
func Summary(raw string) string {
	if other := cmp.Or(ladder.PageSummary(raw), ladder.DiameterSummary(raw)); other != "" {
		return draw.Clean(other)
	}
	start, rest, _ := strings.Cut(raw, "\n")
	start = strings.TrimSpace(start)
	status, isStatus := strings.CutPrefix(start, "SIP/2.0 ")
	if !isStatus {
		return draw.Clean(strings.TrimSuffix(start, " SIP/2.0"))
	}
	for line := range strings.Lines(rest) {
		name, value, _ := strings.Cut(line, ":")
		if strings.EqualFold(strings.TrimSpace(name), "CSeq") {
			if f := strings.Fields(value); len(f) == 2 {
				status += " (" + f[1] + ")"
			}
			break
		}
		if strings.TrimSpace(line) == "" {
			break
		}
	}
	return draw.Clean(status)
}

// Text writes whole messages, each below a line that says when, from whom and to
// whom, with the events between them.
func Text(w io.Writer, t api.Trace) error {
	for _, s := range Steps(t) {
		var b strings.Builder
		b.WriteString(s.At.Local().Format("2006-01-02 15:04:05.000000 MST"))
		if s.Message < 0 {
			fmt.Fprintf(&b, "  * %s\n\n", s.What)
		} else {
			m := &t.Messages[s.Message]
			fmt.Fprintf(&b, "  %s -> %s", s.From, s.To)
			if m.Transport != "" {
				b.WriteString("  " + draw.Clean(m.Transport))
			}
			b.WriteByte('\n')
			for line := range strings.Lines(strings.TrimRight(m.Raw, "\r\n")) {
				b.WriteString("  " + draw.Clean(strings.TrimRight(line, "\r\n")) + "\n")
			}
			b.WriteByte('\n')
		}
		if _, err := io.WriteString(w, b.String()); err != nil {
			return fmt.Errorf("write a trace: %w", err)
		}
	}
	return nil
}
