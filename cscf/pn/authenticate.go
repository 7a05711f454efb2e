package pn

import (
	"crypto/rand"
	"maps"
	mathrand "math/rand/v2"
	"net/netip"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"bellwether/cscf/hss/digest"
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
)

// authenticator is what a PN knows of its challenges. sipMu guards it.
type authenticator struct {
	domain   string
	dir      *directory.Directory
	digest   *digest.Server
	uses     map[string]*digest.Uses
	logGuess rate.Sometimes
}

// newAuthenticator keeps the counts of nonces in memory, so a nonce is good only in this run of this PN.
func newAuthenticator(domain string, dir *directory.Directory) authenticator {
	return authenticator{
		domain: domain, dir: dir,
		digest: digest.NewServer(digest.Config{Secret: []byte(rand.Text()), Server: mathrand.Uint32()}),
		uses:   map[string]*digest.Uses{}, logGuess: rate.Sometimes{Interval: time.Second},
	}
}

// credentials returns a request's digest credentials for the domain.
func (au *authenticator) credentials(m *sipmsg.Message, h sipmsg.Header) (digest.Credentials, bool) {
	for v := range m.Values(h) {
		if c, err := digest.Parse(v); err == nil && strings.EqualFold(c.Realm, au.domain) && c.Response != "" {
			return c, true
		}
	}
	return digest.Credentials{}, false
}

// sender returns the user who must have sent a request: that of From, or for an
// anonymous one that of the credentials.
func (au *authenticator) sender(m *sipmsg.Message) string {
	from, _ := m.From()
	if !directory.Anonymous(from.URI) {
		return au.dir.Identity(from.URI)
	}
	if user, answers := au.digestUser(m); answers {
		return user
	}
	return au.dir.Identity("sip:anonymous@" + au.domain)
}

// digestUser returns the user of a request's credentials, and whether it has any.
func (au *authenticator) digestUser(m *sipmsg.Message) (string, bool) {
	c, ok := au.credentials(m, sipmsg.ProxyAuthorization)
	if !ok {
		return "", false
	}
	name, _, _ := strings.Cut(c.Username, "@")
	return au.dir.Identity("sip:" + name + "@" + au.domain), true
}

// correctFrom makes a phone's INVITE that follows a REFER that of the user whose credentials it has,
// and then reports true. It does the same for the later requests of that dialog.
func (p *PN) correctFrom(m *sipmsg.Message, from transaction.Peer) bool {
	if m.ToTag() != "" {
		home.CorrectFromByRoute(m)
	}
	if !isInitial(m) || !p.Calls.Referrals.Expected(time.Now()) {
		return false
	}
	user, _ := p.auth.digestUser(m)
	if user == "" || user == p.auth.sender(m) || p.Calls.Referrals.Leg(transferee(from.Flow), m, time.Now()).Reason != private.Transfer {
		return false
	}
	home.CorrectFrom(m, user)
	return true
}

// source returns the address of the phone that has sent a request, to this PN or another one.
func (p *PN) source(r *transaction.Request, m *sipmsg.Message) netip.AddrPort {
	var flow flowtoken.Token
	switch {
	case r.From.Group == 0:
		return r.From.Flow.Remote
	case m.Method() == "REGISTER":
		flow, _ = p.sealer.Open(flowtoken.PathScope, m.Top(sipmsg.Path))
	default:
		flow, _ = p.sealer.Open(flowtoken.ScopeOf(m), m.Top(sipmsg.RecordRoute))
	}
	return flow.Remote
}

// authenticate reports whether a request is the user's and from the user's networks, and else answers it. Somebody
// who is no subscriber gets the same answers as one with a wrong password.
func (p *PN) authenticate(r *transaction.Request, m *sipmsg.Message, a directory.Account) bool {
	status, challenge, answer := 407, sipmsg.ProxyAuthenticate, sipmsg.ProxyAuthorization
	if m.Method() == "REGISTER" {
		status, challenge, answer = 401, sipmsg.WWWAuthenticate, sipmsg.Authorization
	}
	source := p.source(r, m).String() // a nonce proves that the phone receives there
	c, answered := p.auth.credentials(m, answer)
	now := time.Now()
	if answered {
		uses := p.auth.uses[a.AOR]
		if uses == nil {
			uses = new(digest.Uses)
		}
		ha1, _ := a.HA1(c.Algorithm, c.Username) // without one no answer is right
		switch verdict := p.auth.digest.CheckFrom(source, c, m.Method(), ha1, uses, now); {
		case verdict == digest.Right:
			p.auth.uses[a.AOR] = uses
			return p.checkNetworks(r, m, a)
		case verdict == digest.Stale:
			now = uses.NonceTime(now)
		case !p.Peers.Ring.Settled() || !p.Directory.Authoritative(a): // it may have been changed at a PN that is cut off
			p.reply(r, 480, sipmsg.WrongCredentials, (*sipmsg.Message).RetryLater)
			return false
		default:
			p.reply(r, 403, sipmsg.WrongCredentials, nil)
			return false
		}
	}
	agent, _ := m.Value(sipmsg.UserAgent)
	offered := digest.Offered(agent, func(alg digest.Algorithm) bool {
		_, ok := a.HA1(alg, "")
		return ok
	})
	r.ReplyStateless(status, "", func(resp *sipmsg.Message) {
		for _, v := range p.auth.digest.ChallengesFor(source, p.cfg.Home.Domain, offered, answered, now) {
			resp.Add(challenge, v)
		}
	})
	return false
}

func (au *authenticator) forgetNonces(now time.Time) {
	maps.DeleteFunc(au.uses, func(_ string, u *digest.Uses) bool { return u.Until(au.digest.Lifetime()).Before(now) })
}

// originate authenticates a request at its sender's own PN, or else at the owner.
func (p *PN) originate(j *job, m *sipmsg.Message, a directory.Account) {
	if j.r == nil || !p.authenticate(j.r, m, a) {
		return
	}
	j.caller = a.AOR
	p.keepCaller(j, m, a)
	if p.subscribe(j, m, a) {
		return
	}
	m.Remove(sipmsg.PPreferredIdentity)
	if m.Method() == "REFER" {
		p.admitRefer(j, m, func() { p.routeOn(j, m) })
		return
	}
	if p.replaces(j, m, a.AOR, func() { p.routeOn(j, m) }) || p.dialled(j, m, a) || p.pickUp(j, m) {
		return
	}
	if code := reach.DialledCode(p.Directory.State(), p.cfg.Home.Domain, m); code != "" && isInitial(m) && p.Directory.Identity(m.RequestURI()) != "" && !reach.WithholdOnce(m, code) {
		p.applyCode(j, m, code)
		return
	}
	p.routeOn(j, m)
}

// routeOn sends an authenticated request to its target.
func (p *PN) routeOn(j *job, m *sipmsg.Message) {
	p.assertCaller(j, m)
	if isInitial(m) && p.callOut(j, m, j.caller, p.sealer.CallerOf(m)) {
		return
	}
	if p.setStage(m, terminating); m.ToTag() != "" {
		p.setStage(m, inDialog)
	}
	p.route(j, m)
}

// contradicts reports whether a request has another password than a copy. Only the owner may refuse that.
func (au *authenticator) contradicts(m *sipmsg.Message, h sipmsg.Header, a directory.Account) bool {
	c, answered := au.credentials(m, h)
	if !answered {
		return false
	}
	ha1, _ := a.HA1(c.Algorithm, c.Username)
	return au.digest.CheckFrom("", c, m.Method(), ha1, new(digest.Uses), time.Now()) == digest.Wrong
}
