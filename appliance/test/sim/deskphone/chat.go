package deskphone

import (
	"slices"

	"bellwether/cscf/sipmsg"
)

// writeLine sends a text inside the dialog that no other line has.
func (l *line) writeLine() {
	text, request := "line "+newID(), l.nextRequest(&l.dialog, "MESSAGE")
	request.SetBody("text/plain", []byte(text))
	l.send(&l.dialog, request, func(_, m *sipmsg.Message) {
		if m.Status()/100 == 2 {
			l.written = append(l.written, text)
		}
	})
}

// Lines returns the texts that the agent has sent and that were accepted, and those that it has got.
func (a *Agent) Lines() (written, received []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.written), slices.Clone(a.received)
}
