package pn

import (
	"slices"
	"time"

	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/transport"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha/chord"
)

// rules grant ten minutes at most, so that a phone soon notices that its PN is down.
func (p *PN) rules() registration.Rules {
	return registration.Rules{Default: 10 * time.Minute, Min: time.Minute, Max: 10 * time.Minute, MaxContacts: 10, Ours: func(u sipmsg.URI) bool {
		addr, ok := u.HostPort()
		return ok && (addr == p.cfg.reached() || addr == p.cfg.SIP)
	}}
}

// register changes a user's contacts (RFC 3261 §10.3), at the user's owner or in its place.
func (p *PN) register(j *job, m *sipmsg.Message, a directory.Account) {
	r := j.r
	if r == nil || !p.authenticate(r, m, a) {
		return
	}
	now := time.Now()
	cseq, _ := m.CSeq()
	from := registration.Contact{CallID: m.CallID(), CSeq: cseq, Path: []string{m.Top(sipmsg.Path)}}
	next, outbound, no := p.apply(m, a.Contacts, from, now)
	if no != nil {
		p.cfg.Log.Debug("a REGISTER is refused", "user", a.AOR, "cause", no.Cause)
		r.Reply(no.Status, no.Reason, no.Edit)
		return
	}
	granted := func(resp *sipmsg.Message) {
		for _, c := range next {
			resp.Add(sipmsg.Contact, c.Header(now))
		}
		if outbound {
			resp.Add(sipmsg.Require, "outbound")
		}
	}
	changes := a.Changes(next, from.CallID, cseq, now)
	changed := len(changes) > 0
	if slices.ContainsFunc(changes, func(r chord.Record) bool { return r.Value != nil }) {
		changes = append(changes, keeperOf(from))
	}
	p.Directory.Write(a.AOR, changes, func(err error) {
		p.post(func() {
			if err != nil {
				r.Reply(500, "Registration Could Not Be Stored", (*sipmsg.Message).RetryLater)
			} else {
				p.reply(r, 200, "", granted)
			}
			if changed {
				p.events.notifyRegistered(a, from.CallID)
			}
		})
	})
}

// apply returns the contacts after a REGISTER, and whether that registers a flow (RFC 5626).
func (p *PN) apply(m *sipmsg.Message, old []registration.Contact, from registration.Contact, now time.Time) (next []registration.Contact, outbound bool, no *registration.Refusal) {
	if list := registration.Unsupported(m); list != "" {
		return nil, false, registration.Refuse(420, "", "it requires %.100q", list).With(sipmsg.Unsupported, list)
	}
	if len(from.CallID) > registration.MaxCallID {
		return nil, false, registration.Refuse(400, "Call-ID Too Long", "the Call-ID has more than %d bytes", registration.MaxCallID)
	}
	rules := p.rules()
	list, all, no := rules.Wishes(m)
	if no != nil {
		return nil, false, no
	}
	for _, w := range list {
		outbound = outbound || w.Outbound && w.Lifetime > 0
	}
	next, no = rules.Merge(old, list, all, from, now)
	return next, outbound, no
}

// reply answers a request here. A refusal of a stranger leaves no state.
func (p *PN) reply(r *transaction.Request, status int, reason string, edit func(*sipmsg.Message)) {
	send := r.Reply
	if status >= 300 {
		send = r.ReplyStateless
	}
	send(status, reason, func(resp *sipmsg.Message) {
		if edit != nil {
			edit(resp)
		}
		p.observe(r, resp)
	})
}

// observe sees a response before a phone of this PN gets it.
func (p *PN) observe(r *transaction.Request, resp *sipmsg.Message) {
	switch _, method := resp.CSeq(); {
	case r.From.Group != 0:
	case resp.Reason() == sipmsg.WrongCredentials:
		p.sockets.Guessed(r.From.Flow)
		p.auth.logGuess.Do(func() {
			from, _ := resp.From()
			p.cfg.Log.Info("wrong user or password refused", "from", cdr.Clip(from.URI), "source", r.From.Flow.Remote)
		})
	case resp.Status() == 200 && method == "REGISTER" && r.Message.Top(sipmsg.Contact) != "":
		p.sockets.NoteRegistration(r.From.Flow, !p.tokenOf(r.Message, r.From.Flow).Direct, transport.KeepAliveInterval, time.Now().Add(longestLifetime(resp)))
	case method == "INVITE" && transport.IsPhone(r.From) && emergency.Marked(resp): // for the callback
		p.sockets.NoteRegistration(r.From.Flow, !p.tokenOf(r.Message, r.From.Flow).Direct, transport.KeepAliveInterval, time.Now().Add(emergency.KeepAlivePeriod))
	}
}

func longestLifetime(ok *sipmsg.Message) (longest time.Duration) {
	for element := range ok.Elements(sipmsg.Contact) {
		contact, _ := sipmsg.ParseNameAddr(element)
		expires, _ := contact.Params.Value("expires")
		longest = max(longest, registration.Lifetime(expires, 0))
	}
	return longest
}
