package pn

import (
	"slices"

	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// toRecordedFlow sends a request to the flow in its route set, and reports whether it has one.
func (p *PN) toRecordedFlow(j *job, m *sipmsg.Message) bool {
	t, ok := p.sealer.RecordedFlow(m)
	if ok {
		p.toFlow(j, m, t)
	}
	return ok
}

// bypassOwner sends a request of a dialog straight to the PN of its recorded flow, which has a
// copy of To, and reports whether it could.
func (p *PN) bypassOwner(j *job, m *sipmsg.Message, to string) bool {
	t, ok := p.sealer.RecordedFlow(m)
	fromPhone := len(slices.Collect(m.Elements(sipmsg.ViaHeader))) == 1
	switch {
	case !ok || p.Peers.Ring.IsDown(t.PN) && t.Remote.IsValid():
		return false
	case !t.Remote.IsValid() || t.PN == p.self && (p.Peers.Ring.Copy("").CutOff || p.Directory.NamesNoUser(to)): // no registration can replace it
		p.toFlow(j, m, t)
	case t.PN != p.self && fromPhone:
		p.forward(j, m, [][]transaction.Target{{{Message: m.Clone(), To: p.hops.of(t.PN)}}})
	default:
		return false
	}
	return true
}

// continueDialog passes a request of a dialog on, at a PN that has the records of To. A phone that has
// registered the Request-URI since the dialog began gets it over that registration's flow.
// Without a route set only a phone that has registered its own private source is reached.
func (p *PN) continueDialog(j *job, m *sipmsg.Message, a directory.Account) {
	if recorded, routed := p.sealer.RecordedFlow(m); routed {
		p.toFlow(j, m, p.latestFlow(m, a, recorded))
		return
	}
	requestURI, _ := sipmsg.ParseURI(m.RequestURI())
	target, _ := requestURI.HostPort()
	for _, c := range a.Contacts {
		if flow, _ := p.sealer.Open(flowtoken.PathScope, c.Path[0]); flow.Remote == target && flow.IsNamedBy(c.Target()) {
			p.toFlow(j, m, flow)
			return
		}
	}
	p.refuseStranger(j, inDialog)
}

// latestFlow returns the flow over which the Request-URI has been registered since a flow was recorded, or else that one.
func (p *PN) latestFlow(m *sipmsg.Message, a directory.Account, recorded flowtoken.Token) flowtoken.Token {
	for _, c := range a.Contacts {
		flow, _ := p.sealer.Open(flowtoken.PathScope, c.Path[0])
		asSecure := flow.Transport.Secure() || !recorded.Transport.Secure()
		if registration.SameURI(c.Target(), m.RequestURI()) && flow.Expires >= recorded.Expires && asSecure {
			return flow
		}
	}
	return recorded
}
