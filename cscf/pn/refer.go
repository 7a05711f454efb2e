package pn

import (
	"crypto/rand"
	"strings"

	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/transport"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/service/replace"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// admitRefer refuses a REFER whose sender may not name its target, and else calls next, maybe later.
func (p *PN) admitRefer(j *job, m *sipmsg.Message, next func()) {
	author, known := p.transferor(j, m)
	m.Remove(sipmsg.PServedUser)
	recipient, routed := p.sealer.RecordedFlow(m)
	if routed && recipient.Kind() == replace.Media && known && author != "" { // which calls with the author's class
		m.Set(sipmsg.PServedUser, "<"+author+">")
	}
	o, attended := replace.OfRefer(m, p.senderOf(j, author))
	if !attended || j.fromOwnAgent() {
		p.judgeRefer(j, m, author, known, "", next)
		return
	}
	o.Transferee = p.recipientOf(m)
	p.order(j, o, func(f replace.Finding) {
		switch {
		case transport.IsCluster(j.r.From.Flow): // its S-CSCF has done the rest
			p.judgeRefer(j, m, author, known, f.Joined(), next)
		case f.Verdict == replace.Forbidden:
			p.refuse(j, 403)
		default:
			f.Retarget(m, p.shownTarget(m, f))
			p.judgeRefer(j, m, author, known, f.Joined(), func() {
				if o.Cancel = true; f.Verdict == replace.Ringing {
					p.order(j, o, func(replace.Finding) { next() })
				} else {
					next()
				}
			})
		}
	})
}

// senderOf returns the names of the sender of a REFER: its author, and the flow that it has in the dialog.
func (p *PN) senderOf(j *job, author string) replace.Names {
	if transport.IsCluster(j.r.From.Flow) {
		return replace.Names{replace.Gateway}
	}
	own, ok := p.sealer.FlowOf(j.r.Message)
	if ok && j.r.From.Group == 0 && own.Remote.Addr() == j.r.From.Flow.Remote.Addr() {
		return replace.Names{author, own.Name()}
	}
	return replace.Names{author}
}

// recipientOf returns the names of whom a REFER is for.
func (p *PN) recipientOf(m *sipmsg.Message) replace.Names {
	flow, routed := p.sealer.RecordedFlow(m)
	if !routed {
		return replace.Names{replace.Anybody}
	}
	names := replace.Names{flow.Name()}
	if h := p.Calls.OwnHalf(m.CallID(), m.FromTag(), m.ToTag()); h != nil && flow.Kind() == replace.Phone {
		names = append(names, h.FarParty())
	}
	return names
}

// shownTarget returns the URI that the transferee of an attended transfer gets in place of the written one.
func (p *PN) shownTarget(refer *sipmsg.Message, f replace.Finding) string {
	shown, domain := f.Identity, p.cfg.Home.Domain
	if shown == "" {
		return replace.Written(refer)
	}
	if directory.Anonymous(shown) {
		shown = "sip:anonymous@" + domain
	}
	return replace.AtHostOf(replace.ServerURI(refer, func(u sipmsg.URI) bool {
		at, _ := u.HostPort()
		return at.Addr() == p.cfg.SIP.Addr() || at.Addr() == p.cfg.reached().Addr()
	}), shown, domain)
}

// judgeRefer is the part of admitRefer for the author's class. joined is that of reach.Call.Judge.
func (p *PN) judgeRefer(j *job, m *sipmsg.Message, author string, known bool, joined string, next func()) {
	call := p.callOf(m)
	verdict := call.JudgeRefer(author, m, joined)
	if joined != "" {
		call.GuardJoin(author, m)
	}
	conclude := func(forbidden bool) {
		if forbidden {
			j.r.Reply(403, dialplan.ReasonClass, nil)
		} else {
			next()
		}
	}
	gateways := p.Directory.GatewaysUp()
	if verdict != reach.NoRoute || len(gateways) == 0 || transport.IsMedia(j.r.From.Flow) {
		conclude(verdict == reach.Forbidden || verdict == reach.Allowed && !known)
		return
	}
	query := p.targetQuery(author, m)
	to, _ := p.deliver(query, gateways[0]) // such a flow is never gone
	p.layer.Send(query, to, func(status int) { conclude(status == 403 || status == 408) })
}

// transferor returns the author of a REFER, as reach.Call.Judge takes it. It is not known for a
// phone whose call is not answered, or has not passed this PN.
func (p *PN) transferor(j *job, m *sipmsg.Message) (author string, known bool) {
	switch from := j.r.From; {
	case j.caller != "":
		return j.caller, true
	case transport.IsCluster(from.Flow):
		return m.URIIn(sipmsg.PServedUser), true
	case !transport.IsPhone(from):
		return "", true
	}
	if h := p.Calls.OwnHalf(m.CallID(), m.FromTag(), m.ToTag()); h != nil && h.User != "" {
		return h.User, true
	}
	return "sip:anonymous@" + p.cfg.Home.Domain, false
}

// targetQuery asks a gateway about the target of a REFER, which the ring's dial plan lacks. The
// response is 403 if the cluster's forbids it.
func (p *PN) targetQuery(author string, refer *sipmsg.Message) *sipmsg.Message {
	domain := "sip:" + p.cfg.Home.Domain
	m := sipmsg.NewRequest("OPTIONS", domain)
	m.Add(sipmsg.From, "<"+author+">;tag="+rand.Text()[:8])
	m.Add(sipmsg.To, "<"+domain+">")
	m.Add(sipmsg.CallID, rand.Text())
	m.Add(sipmsg.CSeq, "1 OPTIONS")
	m.Add(sipmsg.ReferTo, refer.Top(sipmsg.ReferTo))
	m.SetBody("", nil)
	return m
}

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
