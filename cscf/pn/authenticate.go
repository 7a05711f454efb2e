package pn

import (
	"bytes"
	"maps"
	"net/netip"
	"strings"
	"time"

	"bellwether/cscf/hss/digest"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
)

// credentials returns a request's digest credentials for the domain.
func (p *PN) credentials(m *sipmsg.Message, h sipmsg.Header) (digest.Credentials, bool) {
	for v := range m.Values(h) {
		if c, err := digest.Parse(v); err == nil && strings.EqualFold(c.Realm, p.cfg.Home.Domain) && c.Response != "" {
			return c, true
		}
	}
	return digest.Credentials{}, false
}

func anonymous(from string) bool {
	u, _ := sipmsg.ParseURI(from)
	return strings.EqualFold(u.User, "anonymous")
}

// sender returns the user who must have sent a request: that of From, or for an
// anonymous one that of the credentials.
func (p *PN) sender(m *sipmsg.Message) string {
	from, _ := m.From()
	if !anonymous(from.URI) {
		return p.identity(from.URI)
	}
	if user, answers := p.digestUser(m); answers {
		return user
	}
	return p.identity("sip:anonymous@" + p.cfg.Home.Domain)
}

// digestUser returns the user of a request's credentials, and whether it has any.
func (p *PN) digestUser(m *sipmsg.Message) (string, bool) {
	c, ok := p.credentials(m, sipmsg.ProxyAuthorization)
	if !ok {
		return "", false
	}
	name, _, _ := strings.Cut(c.Username, "@")
	return p.identity("sip:" + name + "@" + p.cfg.Home.Domain), true
}

// correctFrom makes a phone's INVITE that follows a REFER that of the user whose credentials it has,
// and then reports true. It does the same for the later requests of that dialog.
func (p *PN) correctFrom(m *sipmsg.Message, from transaction.Peer) bool {
	if m.ToTag() != "" {
		home.CorrectFromByRoute(m)
	}
	if !isInitial(m) || !p.referrals.Expected(time.Now()) {
		return false
	}
	user, _ := p.digestUser(m)
	if user == "" || user == p.sender(m) || p.referrals.Leg(transferee(from.Flow), m, time.Now()).Reason != private.Transfer {
		return false
	}
	home.CorrectFrom(m, user)
	return true
}

// source returns the address of the phone that has sent a request, to this PN or another one.
func (p *PN) source(r *transaction.Request, m *sipmsg.Message) netip.AddrPort {
	var flow flowToken
	switch {
	case r.From.Group == 0:
		return r.From.Flow.Remote
	case m.Method() == "REGISTER":
		flow, _ = p.sealer.open(pathScope, top(m, sipmsg.Path))
	default:
		flow, _ = p.sealer.open(scopeOf(m), top(m, sipmsg.RecordRoute))
	}
	return flow.Remote
}

// authenticate reports whether a request is the user's, and else answers it. Somebody
// who is no subscriber gets the same answers as one with a wrong password.
func (p *PN) authenticate(r *transaction.Request, m *sipmsg.Message, a account) bool {
	status, challenge, answer := 407, sipmsg.ProxyAuthenticate, sipmsg.ProxyAuthorization
	if m.Method() == "REGISTER" {
		status, challenge, answer = 401, sipmsg.WWWAuthenticate, sipmsg.Authorization
	}
	source := p.source(r, m).String() // a nonce proves that the phone receives there
	c, answered := p.credentials(m, answer)
	now := time.Now()
	if answered {
		uses := p.uses[a.aor]
		if uses == nil {
			uses = new(digest.Uses)
		}
		ha1, _ := a.ha1(c.Algorithm, c.Username) // without one no answer is right
		switch verdict := p.digest.CheckFrom(source, c, m.Method(), ha1, uses, now); {
		case verdict == digest.Right:
			p.uses[a.aor] = uses
			return true
		case verdict == digest.Stale:
			now = uses.NonceTime(now)
		case !p.ring.Settled() || !p.authoritative(a): // it may have been changed at a PN that is cut off
			p.reply(r, 480, sipmsg.WrongCredentials, (*sipmsg.Message).RetryLater)
			return false
		default:
			p.reply(r, 403, sipmsg.WrongCredentials, nil)
			return false
		}
	}
	agent, _ := m.Value(sipmsg.UserAgent)
	offered := digest.Offered(agent, func(alg digest.Algorithm) bool {
		_, ok := a.ha1(alg, "")
		return ok
	})
	r.ReplyStateless(status, "", func(resp *sipmsg.Message) {
		for _, v := range p.digest.ChallengesFor(source, p.cfg.Home.Domain, offered, answered, now) {
			resp.Add(challenge, v)
		}
	})
	return false
}

// authoritative reports whether an account's password, or its lack of one, is the ring's.
// The records may have come since the account was read.
func (p *PN) authoritative(a account) bool {
	if !p.ring.Complete() {
		return false
	}
	records, err := p.ring.Get(a.aor)
	return err == nil && bytes.Equal(readAccount(a.aor, plain(visible(a.aor, records))).password, a.password)
}

func (p *PN) forgetNonces(now time.Time) {
	maps.DeleteFunc(p.uses, func(_ string, u *digest.Uses) bool { return u.Until(p.digest.Lifetime()).Before(now) })
}

// originate authenticates a request at its sender's own PN, or else at the owner.
func (p *PN) originate(j *job, m *sipmsg.Message, a account) {
	if j.r == nil || !p.authenticate(j.r, m, a) {
		return
	}
	j.caller = a.aor
	if p.subscribe(j, m, a) {
		return
	}
	m.Remove(sipmsg.PPreferredIdentity)
	if m.Method() == "REFER" {
		p.admitRefer(j, m, func() { p.routeOn(j, m) })
		return
	}
	if p.replaces(j, m, a.aor, func() { p.routeOn(j, m) }) || p.dialled(j, m, a) || p.pickUp(j, m) {
		return
	}
	if code := reach.DialledCode(p.state(), p.cfg.Home.Domain, m); code != "" && isInitial(m) && p.identity(m.RequestURI()) != "" && !reach.WithholdOnce(m, code) {
		p.applyCode(j, m, code)
		return
	}
	p.routeOn(j, m)
}

// routeOn sends an authenticated request to its target.
func (p *PN) routeOn(j *job, m *sipmsg.Message) {
	p.assertCaller(j, m)
	if isInitial(m) && p.callOut(j, m, j.caller, p.callerOf(m)) {
		return
	}
	if p.setStage(m, terminating); m.ToTag() != "" {
		p.setStage(m, inDialog)
	}
	p.route(j, m)
}
