package pcscf

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"bellwether/cscf/hss"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// nonceLifetime is how long the answer to a 407 is accepted. It is short because
// nonce counts do not survive a takeover.
const nonceLifetime = 64 * time.Second

// stateLag is how long a front may take to learn of an assignment that this process knows.
const stateLag = 200 * time.Millisecond

// authenticate challenges a request that did not come over a registered flow of the
// identity that it claims (RFC 3261 §22.3), and calls then once the request carries
// that subscriber's credentials. Responses are stateless, and are the same whether
// or not the identity exists or is registered.
func (c *CSCF) authenticate(r *transaction.Request, impu string, then func(hss.MultimediaAuthAnswer)) {
	if r.From.Flow.Protected() { // by a set that is temporary, has ended, or is another user's
		c.counters.Inc("ipsec_wrong_identity")
		c.refuse(r, 403)
		return
	}
	hss.Await(r.Layer().Env().Post,
		func(reply func(hss.MultimediaAuthAnswer, error)) {
			c.cfg.HSS.MultimediaAuth(hss.MultimediaAuth{IMPU: impu, Server: c.cfg.Group, CallID: r.Message.CallID()}, reply)
		},
		func(a hss.MultimediaAuthAnswer, err error) {
			switch {
			case errors.Is(err, hss.ErrUserUnknown):
				a = hss.Stranger(c.core.State(), c.cfg.Domain, impu)
			case err != nil:
				c.log.Warn("fetch authentication data", "err", err)
				r.ReplyStateless(504, "", nil)
				return
			}
			c.verify(r, a, then)
		})
}

func (c *CSCF) verify(r *transaction.Request, a hss.MultimediaAuthAnswer, then func(hss.MultimediaAuthAnswer)) {
	m, flow := r.Message, r.From.Flow
	cred, ok := proxyCredentials(m, a.Realm)
	if !ok {
		c.challenge(r, a, false)
		return
	}
	now := time.Now()
	verdict := c.counts.check(a.IMPI, now, func(uses *digest.Uses) digest.Verdict {
		return c.digest.CheckFrom(source(flow), cred, m.Method(), a.Secret(cred.Username, string(cred.Algorithm)), uses, now)
	})
	switch verdict {
	case digest.Right:
		then(a)
	case digest.Stale:
		c.challenge(r, a, true)
	default:
		fault := fmt.Sprintf("a wrong password or user name (%.64q)", cred.Username)
		if cred.QOP == "" && !c.cfg.WithoutQOP {
			fault = "credentials without qop, and sip.digest_without_qop is false"
		}
		if a.IMPI != "" {
			c.refusals.Put(a.IMPI, role.Refusal{At: now, Why: fmt.Sprintf(
				"its %.20q came from %s, where it is not registered, with %s", m.Method(), flow.Remote, fault)})
		}
		c.table.refused.Add(1)
		r.ReplyStateless(403, sipmsg.WrongCredentials, nil)
	}
}

// challenge answers 407. A subscriber with only a SIM gets an MD5 challenge that
// nobody can answer, and has to register over the new flow.
func (c *CSCF) challenge(r *transaction.Request, a hss.MultimediaAuthAnswer, stale bool) {
	agent, _ := r.Message.Value(sipmsg.UserAgent)
	offered := digest.Offered(agent, func(alg digest.Algorithm) bool {
		return a.Offers(string(alg)) || alg == digest.MD5 && !a.Offers(string(digest.SHA256))
	})
	made := time.Now()
	if stale {
		made = c.counts.nonceTime(a.IMPI, made)
	}
	r.ReplyStateless(407, "", func(resp *sipmsg.Message) {
		for _, v := range c.digest.ChallengesFor(source(r.From.Flow), a.Realm, offered, stale, made) {
			resp.Add(sipmsg.ProxyAuthenticate, v)
		}
		digest.EndWithMD5(resp, sipmsg.ProxyAuthenticate, r.From.Flow)
	})
}

// source is what a nonce is valid from: one flow, as sameFlow compares them.
func source(f sipmsg.Flow) string {
	if !f.Transport.Reliable() {
		f.Node, f.Local = "", netip.AddrPort{}
	}
	return f.String()
}

// proxyCredentials returns the first answer to a challenge of a realm.
func proxyCredentials(m *sipmsg.Message, realm string) (digest.Credentials, bool) {
	for v := range m.Values(sipmsg.ProxyAuthorization) {
		if cred, err := digest.Parse(v); err == nil && cred.Response != "" && strings.EqualFold(cred.Realm, realm) {
			return cred, true
		}
	}
	return digest.Credentials{}, false
}

// withoutRealm removes the credentials for a realm from a header, and those that
// cannot be parsed. Otherwise a phone could pass a challenge of ours on to the other
// party of its call, and use the answer or guess the password from it.
func withoutRealm(m *sipmsg.Message, h sipmsg.Header, realm string) {
	var keep []string
	for v := range m.Values(h) {
		if _, params, err := sipmsg.ParseAuth(v); err == nil && !hasRealm(params, realm) {
			keep = append(keep, v)
		}
	}
	m.Remove(h)
	for _, v := range keep {
		m.Add(h, v)
	}
}

func hasRealm(params sipmsg.AuthParams, realm string) bool {
	for name, value := range params.All() {
		if strings.EqualFold(name, "realm") && strings.EqualFold(value, realm) {
			return true
		}
	}
	return false
}

// realm returns the digest realm of the subscriber of a public identity.
func (c *CSCF) realm(impu string) string {
	if sub, _ := c.core.State().SubscriptionByIdentity(impu); sub.Realm != "" {
		return sub.Realm
	}
	return c.cfg.Domain
}

// noteRefusal records for the operator why a request of a public identity was refused.
func (c *CSCF) noteRefusal(impu, format string, args ...any) {
	if sub, ok := c.core.State().SubscriptionByIdentity(impu); ok {
		c.refusals.Put(sub.IMPI, role.Refusal{At: time.Now(), Why: fmt.Sprintf(format, args...)})
	} else if impi := home.IMSI(impu); impi != "" { // an outside HSS may have it
		c.refusals.Put(impi, role.Refusal{At: time.Now(), Why: fmt.Sprintf(format, args...)})
	}
}

// noteForeignDomain records the cause of the I-CSCF's 403 to a REGISTER for another
// domain. The subscriber is that of aor, or else the home domain's user of that name.
func (c *CSCF) noteForeignDomain(m *sipmsg.Message, aor string) {
	st := c.core.State()
	target, err := sipmsg.ParseURI(m.RequestURI())
	if err != nil || c.home.Contains(st, target.Host) {
		return
	}
	if _, ok := st.SubscriptionByIdentity(aor); !ok {
		user, _, _ := strings.Cut(aor, "@")
		aor = user + "@" + c.cfg.Domain
	}
	c.noteRefusal(aor, "it registers at %.100q, not at %s; correct its server, or add that name to sip.aliases", target.Host, c.cfg.Domain)
}

// Refused implements role.Refuser.
func (c *CSCF) Refused(impi string) role.Refusal { return c.refusals.Refused(impi) }
