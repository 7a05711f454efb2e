package pn

import (
	"bellwether/cscf/service/diversion"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/transaction"
	"bellwether/media/mediaserver"
)

// Every PN has a media server for voicemail and attendants, whose store is the ring. A
// request goes to the server of its sender's PN, which the sender is known to reach.

// sdpFrom notes, for the media server, from where a message enters the ring.
func (p *PN) sdpFrom(m *sipmsg.Message, f sipmsg.Flow) {
	if !isMedia(f) {
		sdp.SetSource(m, f.Remote.Addr())
	}
}

// sdpTo keeps that note from a phone.
func (p *PN) sdpTo(m *sipmsg.Message, f sipmsg.Flow) {
	if !isMedia(f) {
		m.RemoveNamed(sdp.SourceHeader)
	}
}

// mediaHop returns the way of an initial request to a service of the media server.
func (p *PN) mediaHop(m *sipmsg.Message, uri string) [][]hop {
	sender, _ := p.sealer.open(scopeOf(m), top(m, sipmsg.RecordRoute))
	return [][]hop{{{uri, flowToken{PN: sender.PN, Transport: sipmsg.UDP}}}}
}

// toOwnMailbox handles a request for its authenticated sender's mailbox, and reports
// whether it is one.
func (p *PN) toOwnMailbox(j *job, m *sipmsg.Message, sender account) bool {
	domain := p.cfg.Home.Domain
	dials := func(number string) bool {
		return m.Method() == "INVITE" && p.identity(m.RequestURI()) == "sip:"+number+"@"+domain
	}
	uri := mediaserver.RetrievalURI(domain)
	switch {
	case m.ToTag() != "" || !dials(mediaserver.RetrievalNumber) && !dials(mediaserver.LoginNumber):
		return false
	case dials(mediaserver.LoginNumber):
		uri = mediaserver.LoginURI(domain)
	}
	m.Set(sipmsg.PAssertedIdentity, "<"+sender.aor+">")
	p.toFlows(j, m, p.mediaHop(m, uri))
	return true
}

// deposit takes a call to the callee's mailbox if no phone answers.
type deposit struct {
	aor    string
	invite *sipmsg.Message
	stop   func() // the timer for no answer
	begun  bool
}

// callWithMailbox sends an INVITE to a user's phones, and then to the mailbox.
func (p *PN) callWithMailbox(j *job, m *sipmsg.Message, a account, phones [][]hop) {
	targets := p.targets(m, phones)
	if len(targets) == 0 {
		p.toFlows(j, m, p.mediaHop(m, mediaserver.DepositURI(p.cfg.Home.Domain, a.aor, 404)))
		return
	}
	if j.deposit == nil { // else the call is routed anew
		// The phones ring on until the mailbox answers, and so also if it does not.
		j.deposit = &deposit{aor: a.aor, invite: m, stop: p.after(mediaserver.Services(a.records).RingTime(), func() { p.divert(j, 408) })}
	}
	p.forward(j, m, targets)
}

// divert forks a call to its mailbox, once, and reports whether it did.
func (p *PN) divert(j *job, cause int) bool {
	d := j.deposit
	targets := p.targets(d.invite, p.mediaHop(d.invite, mediaserver.DepositURI(p.cfg.Home.Domain, d.aor, cause)))
	if d.begun || len(targets) == 0 {
		return false
	}
	d.begun = true
	return j.r.Fork(targets[0][0], func(r *transaction.Request, _ *transaction.Target, resp *sipmsg.Message) transaction.Verdict {
		if resp.Status()/100 == 2 {
			r.CancelPending()
		}
		return p.pass(j, resp)
	})
}

// diverts reports whether a response of the phones has sent a call to its mailbox.
func (p *PN) diverts(j *job, resp *sipmsg.Message) bool {
	if j.deposit == nil || resp.Status() < 200 {
		return false
	}
	j.deposit.stop()
	cause := diversion.Cause(resp.Status())
	return cause != 0 && p.divert(j, cause)
}
