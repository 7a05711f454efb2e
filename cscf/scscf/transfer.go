package scscf

import (
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/service/replace"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// A phone may write the Contact of the transfer target into Refer-To (RFC 5589 §7.3). That is often
// a private address, to which the transferee's INVITE has no route. The transferor's S-CSCF puts a URI
// of the home domain in its place, which carries the sealed target. The transferee's S-CSCF opens it,
// and the target's S-CSCF rings that phone alone.

// admitRefer refuses a REFER, which has come from a kind of group, whose sender may not name its
// target. Else it calls next, maybe later, with r.Message as the recipient is to get it.
func (c *CSCF) admitRefer(r *transaction.Request, from state.Kind, next func()) {
	author, _ := asserted(r.Message)
	var sender replace.Names
	switch {
	case from == state.PN:
		author, sender = "", replace.Names{replace.Gateway}
	case from == state.PCSCF && author != "":
		sender = c.namesOf(author)
	default:
		author = ""
	}
	o, attended := replace.OfRefer(r.Message, sender)
	conclude := func(f replace.Finding) {
		m, call := r.Message.Clone(), c.callOf(r.Message)
		switch {
		case author == "":
		case attended && f.Verdict == replace.Forbidden:
			r.Reply(403, "", nil)
			return
		case attended:
			f.Retarget(m, c.shownTarget(m, f, call.Now))
		default:
			c.rewriteContact(m, author, call.Now)
		}
		t, sealed := c.targets.open(replace.Written(m), call.Now)
		if call.JudgeRefer(author, m, f.Joined()) == reach.Forbidden || sealed && author != "" && call.Judge(author, t.identity, f.Joined()) == reach.Forbidden {
			r.Reply(403, dialplan.ReasonClass, nil)
			return
		}
		if author != "" {
			call.GuardJoin(author, m)
		}
		if r.Message, o.Cancel = m, true; author != "" && f.Verdict == replace.Ringing {
			c.order(r, o, func(replace.Finding) { next() })
		} else {
			next()
		}
	}
	if !attended || from == state.SCSCF || from == state.ICSCF { // the first S-CSCF has given the order
		conclude(replace.Finding{})
		return
	}
	o.Transferee = c.dialogs.shard(r.Message.CallID()).recipient(r.Message, time.Now())
	c.order(r, o, conclude)
}

// shownTarget returns the URI that the transferee of an attended transfer gets in place of the written one.
func (c *CSCF) shownTarget(refer *sipmsg.Message, f replace.Finding, now time.Time) string {
	written, isOurs := replace.Written(refer), func(u sipmsg.URI) bool { return c.network().Contains(c.core.State(), u.Host) }
	u, _ := sipmsg.ParseURI(written)
	ours := isOurs(u)
	if _, literal := u.HostPort(); f.Identity == "" {
		u.Host, u.Port, u.Params = c.cfg.Domain, 0, ""
		if literal && !ours && c.subscriberOf(u.AOR()) != "" {
			return u.AOR() // the Contact of a call that has ended
		}
		return written
	}
	shown := c.sipURI(f.Identity)
	if f.Withheld {
		shown = "sip:anonymous@" + c.cfg.Domain
	}
	if server := replace.ServerURI(refer, isOurs); server != "" {
		shown = replace.AtHostOf(server, shown, c.cfg.Domain)
	} else if ours {
		shown = replace.AtHostOf(written, shown, c.cfg.Domain)
	}
	if f.Kind == replace.Phone && !ours || f.Withheld && (f.Kind == replace.Phone || f.Kind == replace.Other) {
		return withTarget(shown, c.targets.seal(targetOf(f), now))
	}
	return shown
}

// rewriteContact makes a Refer-To lead to the phone whose Contact it has, if the author has a session with that.
func (c *CSCF) rewriteContact(m *sipmsg.Message, author string, now time.Time) {
	v, _ := m.Value(sipmsg.ReferTo)
	a, err := sipmsg.ParseNameAddr(v)
	uri, headers, hasHeaders := strings.Cut(a.URI, "?")
	t, ok := c.dialogs.byContact(c.subscriberOf(author), uri)
	if err != nil || !ok || t.Public && c.home(uri) {
		return
	}
	shown := "sip:anonymous@" + c.cfg.Domain
	if t.Public {
		shown = c.sipURI(t.identity)
	}
	if a.URI = withTarget(withSchemeOf(uri, shown), c.targets.seal(t, now)); hasHeaders {
		a.URI += "?" + headers
	}
	m.Set(sipmsg.ReferTo, a.String())
}

// retarget gives a user's initial request the Request-URI of the identity that it
// is for, if it names a sealed target or the Contact of a phone that the user has
// a session with. A withheld identity is reached by INVITE alone, whose responses
// are masked.
func (c *CSCF) retarget(m *sipmsg.Message, impi string, now time.Time) {
	uri := m.RequestURI()
	t, ok := c.targets.open(uri, now)
	_, sealed := cutTarget(uri) // kept, so that a retransmission gets the same Request-URI
	if !ok {
		if c.home(uri) {
			return
		}
		if t, ok = c.dialogs.byContact(impi, uri); !ok {
			return
		}
		sealed = c.targets.seal(t, now)
	}
	if method := m.Method(); !t.Public && method != "INVITE" && method != "CANCEL" && method != "ACK" {
		return
	}
	identity := t.identity
	if secure := withSchemeOf(uri, c.sipURI(identity)); strings.HasPrefix(secure, "sips:") {
		identity = secure
	}
	m.SetRequestURI(withTarget(identity, sealed))
}

// targetContacts narrows the contacts of a user to the phone that a request is
// for. If that phone is no longer registered as it was, all of them ring.
func (c *CSCF) targetContacts(m *sipmsg.Message, contacts []contact) []contact {
	if t, ok := c.targets.open(m.RequestURI(), time.Now()); ok {
		if phone, _ := c.splitByPhone(contacts, t.Binding); len(phone) > 0 {
			return phone
		}
	}
	return contacts
}

// sipURI writes a public identity as a SIP URI (RFC 3261 §19.1.6).
func (c *CSCF) sipURI(identity string) string {
	number, isTel := strings.CutPrefix(identity, "tel:")
	if !isTel {
		return identity
	}
	number, _, _ = strings.Cut(number, ";")
	return sipmsg.URI{Scheme: "sip", User: number, Host: c.cfg.Domain}.AOR()
}

// withSchemeOf makes a sips URI of a sip URI if the original is one.
func withSchemeOf(original, uri string) string {
	if sipmsg.IsSIPS(original) {
		return "sips:" + strings.TrimPrefix(uri, "sip:")
	}
	return uri
}
