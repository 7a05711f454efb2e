package pn

import (
	"strings"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// maxReferTries bounds the wait of a NOTIFY for the response to its REFER.
const maxReferTries = 6

// overtakesRefer reports whether m is a NOTIFY for a REFER that has no response here yet. The
// two directions of a dialog pass different owners, and some phones refuse such a NOTIFY.
func (p *PN) overtakesRefer(m *sipmsg.Message) (pending bool) {
	if event, _ := m.Value(sipmsg.Event); m.Method() != "NOTIFY" || !strings.HasPrefix(event, "refer") {
		return false
	}
	p.layer.Each(func(r *transaction.Request) bool {
		pending = r.Message.Method() == "REFER" && r.Message.CallID() == m.CallID() && r.Message.FromTag() == m.ToTag()
		return !pending
	})
	return pending
}
