package deskphone

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"bellwether/appliance/test/sim/chain"
	"bellwether/cscf/sipmsg"
)

func (a *Agent) serve(s *server) {
	m := s.request
	if m.Method() == "MESSAGE" && (m.ToTag() == "" || a.lineOf(m) != nil) {
		a.received = append(a.received, string(m.Body()))
	}
	switch method := m.Method(); {
	case method == "CANCEL":
		a.serveCancel(s)
	case method == "NOTIFY" && a.lamps[m.CallID()] != nil:
		a.lamps[m.CallID()].notify(m)
		a.reply(s, 200)
	case m.ToTag() != "":
		a.serveInDialog(s)
	case method == "INVITE":
		a.serveInvite(s)
	case method == "REGISTER":
		a.serveRegister(s)
	default:
		a.reply(s, 200)
	}
}

func (a *Agent) serveCancel(s *server) {
	invite := a.servers[transactionOf(s.request, "INVITE")]
	if invite == nil {
		a.reply(s, 481)
		return
	}
	a.reply(s, 200)
	if l := first(a.lines, func(l *line) bool { return l.incoming == invite && l.state == ringing }); l != nil {
		l.refuse(487)
	}
}

// EmergencyNumber is answered by the first party of the provider.
const EmergencyNumber = "112"

// callee returns the party that an INVITE is for, or the status of its refusal.
func (a *Agent) callee(m *sipmsg.Message) (*Party, int) {
	if !a.isProvider() {
		return a.parties[0], 0
	}
	shown := userPart(cmp.Or(header(m, "P-Asserted-Identity"), header(m, "From")))
	if a.habits.Has("screens") && !strings.HasPrefix(shown, strings.TrimSuffix(chain.Public("21"), "21")) {
		return nil, 403
	}
	if userPart(m.RequestURI()) == EmergencyNumber {
		return a.parties[0], 0
	}
	return first(a.parties, func(p *Party) bool { return chain.Public(p.name) == userPart(m.RequestURI()) }), 404
}

func (a *Agent) serveInvite(s *server) {
	m := s.request
	p, status := a.callee(m)
	replaces := header(m, "Replaces")
	if a.habits.Has("ignores-replaces") {
		replaces = ""
	}
	old := a.replaced(replaces)
	if a.disowned {
		a.complain("is called, although its user is removed")
	}
	if a.reusesCallID(m) {
		a.complain("is called with the Call-ID of one of its calls")
	}
	switch {
	case p == nil:
	case a.merged(s):
		status = 482
	case header(m, "Require") != "" && header(m, "Require") != "replaces":
		status = 420
	case replaces != "" && (old == nil || old.state == ringing): // RFC 3891 §3
		status = 481
	case old != nil && old.state == confirmed && strings.Contains(replaces, "early-only"):
		status = 486
	case old == nil && a.habits.Has("single") && slices.ContainsFunc(p.slots, (*line).occupies):
		status = 486
	default:
		p.ring(s, old)
		return
	}
	a.reply(s, status)
}

// reusesCallID reports whether an INVITE to a phone breaks RFC 3261 §8.1.1.4. Some phones then
// take the requests of one dialog for those of the other.
func (a *Agent) reusesCallID(m *sipmsg.Message) bool {
	return !a.isProvider() && slices.ContainsFunc(a.lines, func(l *line) bool {
		return l.state == confirmed && l.callID == m.CallID() && tagOf(l.to) != m.FromTag()
	})
}

// occupies reports whether a line makes its phone busy.
func (l *line) occupies() bool { return l.transfer == nil || !l.transfer.leaves }

func (a *Agent) replaced(value string) *line {
	parts := strings.Split(value, ";")
	tags := chain.Habits(parts[1:])
	return a.findLine(parts[0], tags.Value("to-tag"), tags.Value("from-tag"))
}

func (p *Party) ring(s *server, old *line) {
	m := s.request
	cseq, _ := m.CSeq()
	user := chain.UserOf(p.name)
	if p.isProvider() {
		user = chain.Public(p.name)
	}
	l := p.newLine(dialog{
		callID: m.CallID(), from: header(m, "To") + ";tag=" + newID(), to: header(m, "From"), target: uriOf(header(m, "Contact")),
		routes: slices.Collect(m.Elements(sipmsg.RecordRoute)), cseq: 200, remoteCSeq: cseq, user: user,
	})
	l.state, l.incoming, l.replaces = ringing, s, header(m, "Replaces")
	if len(m.Body()) > 0 && l.answerTo(m) == nil {
		l.refuse(488)
		return
	}
	switch {
	case old != nil:
		l.held = old.held
		p.replace(old, l)
		l.accept()
		old.hangUp()
	case p.habits.Has("early-media") && len(m.Body()) > 0:
		p.slots = append(p.slots, l)
		p.respond(s, l.response(s, 183, l.local))
	default:
		p.slots = append(p.slots, l)
		p.respond(s, l.response(s, 180, nil))
	}
}

func (l *line) response(s *server, status int, description []byte, headers ...string) *sipmsg.Message {
	m := l.complete(s.request.Response(status, "", tagOf(l.from)), &l.dialog, headers...)
	m.Remove(sipmsg.RecordRoute)
	for route := range s.request.Values(sipmsg.RecordRoute) {
		m.Add(sipmsg.RecordRoute, route)
	}
	if description != nil {
		m.SetBody("application/sdp", description)
	}
	return m
}

func (l *line) refuse(status int, headers ...string) {
	l.respond(l.incoming, l.response(l.incoming, status, nil, headers...))
	l.end()
}

// accept answers the last INVITE, whose offer, if any, has been taken.
func (l *line) accept() {
	s := l.incoming
	l.state, l.offered = confirmed, len(s.request.Body()) == 0
	if l.offered {
		l.offer()
	}
	l.respond(s, l.response(s, 200, l.local))
	l.after(timeout, func() {
		if !s.acknowledged && l.state != ended {
			l.hangUp()
		}
	})
}

func (l *line) receiveACK(m *sipmsg.Message) {
	if l.incoming == nil || l.incoming.acknowledged {
		return
	}
	cseq, _ := m.CSeq()
	if invited, _ := l.incoming.request.CSeq(); invited != cseq {
		return
	}
	l.incoming.acknowledged = true
	if l.offered && !l.takeAnswer(m) {
		l.hangUp()
	}
	l.dequeue()
}

func (a *Agent) serveInDialog(s *server) {
	m := s.request
	l := a.lineOf(m)
	cseq, _ := m.CSeq()
	switch {
	case l == nil:
		a.reply(s, 481)
		return
	case cseq <= l.remoteCSeq && l.remoteCSeq != 0: // RFC 3261 §12.2.2
		a.reply(s, 500)
		return
	}
	l.remoteCSeq = cseq
	switch m.Method() {
	case "BYE":
		a.reply(s, 200)
		if l.state == ringing {
			l.refuse(487)
		}
		l.end()
	case "INVITE", "UPDATE":
		l.serveOffer(s)
	case "REFER":
		l.serveRefer(s)
	case "NOTIFY":
		a.reply(s, 200)
		l.notified(m)
	default:
		a.reply(s, 200)
	}
}

func (l *line) serveOffer(s *server) {
	m := s.request
	isInvite, hasOffer := m.Method() == "INVITE", len(m.Body()) > 0
	l.lastInvited = time.Now()
	switch {
	case (isInvite || hasOffer) && l.busy():
		l.reply(s, 491)
	case hasOffer && l.answerTo(m) == nil:
		if l.habits.Has("refuses=500") {
			l.reply(s, 500)
		} else {
			l.reply(s, 488)
		}
	case isInvite:
		l.retarget(m)
		l.incoming = s
		l.accept()
	case hasOffer:
		l.respond(s, l.response(s, 200, l.local))
	default:
		l.respond(s, l.response(s, 200, nil))
	}
}
