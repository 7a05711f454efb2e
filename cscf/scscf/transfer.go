package scscf

import (
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua"
)

// In an attended transfer a phone writes the Contact of the transfer target into
// Refer-To (RFC 5589 §7.3). That is the phone's own address, often a private one,
// to which the transferee's INVITE has no route. The transferor's S-CSCF knows the
// transferor's dialogs, and replaces the Contact by a URI of the home domain that
// carries the sealed target. The transferee's S-CSCF opens it, and the target's
// S-CSCF rings that phone alone. Only a registered phone is ever reached.

// forbidsRefer reports whether a REFER, which has come from a kind of group, names a target that
// its sender may not.
func (c *CSCF) forbidsRefer(m *sipmsg.Message, from state.Kind) bool {
	call := c.callOf(m)
	author, ok := asserted(m)
	if !ok || from != state.PCSCF {
		return call.JudgeRefer("", m, "") == reach.Forbidden
	}
	m = m.Clone()
	c.rewriteReferTo(m, author, call.Now)
	referral, _ := ua.ParseRefer(m)
	replaces := ua.ParseReplaces(referral.Replaces)
	joined, _ := c.dialogs.shard(replaces.CallID).byDialog(c.subscriberOf(author), replaces, true)
	if t, sealed := c.targets.open(referral.Target, call.Now); sealed && call.Judge(author, t.identity, joined.identity) == reach.Forbidden {
		return true
	}
	return call.JudgeRefer(author, m, joined.identity) == reach.Forbidden
}

// completeRefer makes the admitted REFER of a user what its recipient is to get.
func (c *CSCF) completeRefer(m *sipmsg.Message, sender string) {
	call := c.callOf(m)
	c.rewriteReferTo(m, sender, call.Now)
	call.GuardJoin(sender, m)
}

// rewriteReferTo makes the Refer-To of a REFER lead to the phone that it means,
// if the sender, a public identity, has a session with that phone.
func (c *CSCF) rewriteReferTo(m *sipmsg.Message, sender string, now time.Time) {
	v, _ := m.Value(sipmsg.ReferTo)
	a, err := sipmsg.ParseNameAddr(v)
	if err != nil {
		return
	}
	user, ok := c.core.State().SubscriptionByIdentity(sender)
	if !ok {
		return
	}
	uri, headers, _ := strings.Cut(a.URI, "?")
	referral, _ := ua.ParseRefer(m)
	replaces := ua.ParseReplaces(referral.Replaces)
	t, ok := c.dialogs.shard(replaces.CallID).byDialog(user.IMPI, replaces, false)
	if ok && t.Public && c.answersOutsideFor(t.identity, uri) {
		a.URI = withSchemeOf(uri, c.sipURI(t.identity)) + "?" + headers
		m.Set(sipmsg.ReferTo, a.String())
		return
	}
	diverted := ok && c.answersFor(t.identity, uri)
	if !ok {
		t, ok = c.dialogs.byContact(user.IMPI, uri)
	}
	if !ok || t.Public && c.home(uri) && !diverted {
		return
	}
	shown := "sip:anonymous@" + c.cfg.Domain
	if t.Public {
		shown = c.sipURI(t.identity)
	}
	a.URI = withTarget(withSchemeOf(uri, shown), c.targets.seal(t, now))
	if headers != "" {
		a.URI += "?" + headers
	}
	m.Set(sipmsg.ReferTo, a.String())
}

// answersOutsideFor reports whether an identity is an outside number, and a URI names an internal one.
func (c *CSCF) answersOutsideFor(identity, uri string) bool {
	named, _ := c.network().Identity(c.core.State(), uri)
	return dialplan.IsPublic(dialplan.UserOf(identity)) && c.subscriberOf(identity) == "" && dialplan.Exists(c.core.State(), named)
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
			c.retargetReplaces(m)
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

// retargetReplaces handles an INVITE with Replaces for a Contact that no S-CSCF has
// rewritten, as when the transferor moved to another one between its two calls. The
// user part may name the subscriber, of whose phones only one knows the dialog.
func (c *CSCF) retargetReplaces(m *sipmsg.Message) {
	u, err := sipmsg.ParseURI(m.RequestURI())
	if _, literal := u.HostPort(); err != nil || !literal || m.Method() != "INVITE" {
		return
	}
	for range m.Named("Replaces") {
		home := sipmsg.URI{Scheme: u.Scheme, User: u.User, Host: c.cfg.Domain}
		if _, ok := c.core.State().SubscriptionByIdentity(home.AOR()); ok {
			m.SetRequestURI(home.String())
		}
		return
	}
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
