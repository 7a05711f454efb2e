package pn

import (
	"cmp"
	"crypto/rand"
	"strings"

	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua"
)

// admitRefer refuses a REFER whose sender may not name its target, and else calls next, maybe later.
func (p *PN) admitRefer(j *job, m *sipmsg.Message, next func()) {
	author, known := p.transferor(j, m)
	m.Remove(sipmsg.PServedUser)
	call, joined := p.callOf(m), p.joinedParty(author, m)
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
	gateways := p.gatewaysUp()
	if verdict != reach.NoRoute || len(gateways) == 0 || isMedia(j.r.From.Flow) {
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
	case isCluster(from.Flow):
		return uriIn(m, sipmsg.PServedUser), true
	case !isPhone(from):
		return "", true
	}
	if h := p.ownHalf(m.CallID(), m.FromTag(), m.ToTag()); h != nil && h.User != "" {
		return h.User, true
	}
	return "sip:anonymous@" + p.cfg.Home.Domain, false
}

// ownHalf returns the half of the party with the local tag in an answered call, or nil.
func (p *PN) ownHalf(callID, localTag, remoteTag string) *half {
	if localTag == remoteTag { // the callee has copied the caller's
		return nil
	}
	return cmp.Or(
		p.halves.answered[halfKey{dialogID(callID, remoteTag, localTag), calleeSide}],
		p.halves.answered[halfKey{dialogID(callID, localTag, remoteTag), callerSide}],
	)
}

// joinedParty returns the other party of the user's call that a REFER replaces, or "".
func (p *PN) joinedParty(user string, m *sipmsg.Message) string {
	referral, _ := ua.ParseRefer(m)
	replaces := ua.ParseReplaces(referral.Replaces)
	switch h := p.ownHalf(replaces.CallID, replaces.FromTag, replaces.ToTag); {
	case h == nil || h.User != user:
		return ""
	case h.Side == calleeSide:
		return h.From
	default:
		return cmp.Or(h.Answerer, h.To)
	}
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
	m.Add(sipmsg.ReferTo, top(refer, sipmsg.ReferTo))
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
