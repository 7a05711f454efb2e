package pn

import (
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/service"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// serviceProxy is the service.Proxy of a request.
type serviceProxy struct {
	pn  *PN
	job *job
}

// Route leads to the media server of the sender's PN, which the sender is known to reach.
func (s serviceProxy) Route(m *sipmsg.Message) (transaction.Target, bool) {
	sender, _ := s.pn.sealer.Open(flowtoken.ScopeOf(m), m.Top(sipmsg.RecordRoute))
	to, ok := s.pn.deliver(m, flowtoken.Token{PN: sender.PN, Transport: sipmsg.UDP})
	t := transaction.Target{Message: m, To: to}
	return t, ok && s.pn.mediaTarget(s.job, t) == 0
}

func (s serviceProxy) Pass(_ *transaction.Target, m *sipmsg.Message) transaction.Verdict {
	return s.pn.pass(s.job, m)
}

func (s serviceProxy) Refuse(status int) { s.pn.refuse(s.job, status) }

// decide applies a user's services to a request, and gives the job its call if one applies.
func (p *PN) decide(j *job, m *sipmsg.Message, a directory.Account, e service.Event) service.Decision {
	if j.r == nil || m.Method() != "INVITE" {
		return service.Decision{}
	}
	u := service.User{Identity: a.AOR, Domain: p.cfg.Home.Domain, UserServices: directory.ServicesIn(a.Records)}
	d := service.Decide(u, m, e)
	if j.call == nil && d != (service.Decision{}) { // else the request is routed anew
		j.call = &service.Call{Proxy: serviceProxy{p, j}, Request: j.r, Invite: m, User: u}
	}
	return d
}

// dialled serves a feature code of an authenticated sender, and reports whether the request has one.
func (p *PN) dialled(j *job, m *sipmsg.Message, sender directory.Account) bool {
	if m.ToTag() != "" || !service.DialsFeature(m.RequestURI()) || p.Directory.Identity(m.RequestURI()) == "" {
		return false
	}
	d := p.decide(j, m, sender, service.Dialled)
	if d.Target != "" {
		m.Set(sipmsg.PAssertedIdentity, "<"+sender.AOR+">")
		reach.ShowCaller(p.Directory.State(), p.cfg.Home.Domain, sender.AOR, m)
		j.call.Send(d)
	}
	return d.Target != ""
}

// offered gives a request to the callee's services and phones.
func (p *PN) offered(j *job, m *sipmsg.Message, a directory.Account, phones [][]hop, s stage) {
	if j.opensCall() {
		m.Set(sipmsg.PCalledPartyID, "<"+a.AOR+">") // for the phone's PN
	}
	if len(phones) == 0 && a.OfCluster {
		phones = p.phonesInCluster(m, a.AOR)
	}
	if s == toPhones {
		p.toFlows(j, m, phones)
		return
	}
	if j.opensCall() {
		j.callee = a.AOR
	}
	switch d := p.decide(j, m, a, service.Offered); {
	case d.Target != "":
		j.call.Send(d)
	case a.Password == nil && (p.Directory.Authoritative(a) || d.RingTime == 0):
		p.refuseUnknown(j, m, a)
	case d.RingTime == 0:
		p.toFlows(j, m, phones)
	default:
		service.MarkFallback(m)
		if targets := p.targets(m, phones); len(targets) == 0 {
			j.call.Unreachable()
		} else {
			j.call.Ring(d.RingTime)
			p.forward(j, m, targets)
		}
	}
}
