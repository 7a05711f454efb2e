package pn

import (
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// checkNetworks reports whether an authenticated request comes from its user's networks, and else answers it.
// Emergency calls and registrations are exempt, and so is the rest of a dialog.
func (p *PN) checkNetworks(r *transaction.Request, m *sipmsg.Message, a directory.Account) bool {
	networks := p.Directory.Networks(a.AOR)
	if networks == "" {
		return true
	}
	source := p.source(r, m).Addr()
	if networks.Contains(source) || p.isExempt(m) {
		return true
	}
	p.Directory.NoteRefusal(a.AOR, registration.OutsideCause(m.Method(), source))
	p.reply(r, 403, sipmsg.NetworkNotAllowed, nil)
	return false
}

func (p *PN) isExempt(m *sipmsg.Message) bool {
	if m.Method() == "REGISTER" {
		list, _, _ := p.rules().Wishes(m) // a REGISTER that is refused has none
		return registration.OnlyEmergency(list)
	}
	return p.dialsEmergency(m) || m.ToTag() != ""
}
