package scscf

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/hss"
	"bellwether/cscf/hss/aka"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// authenticate finds out who sent a REGISTER (TS 24.229 §5.4.1.2) and goes on
// with the answer of the HSS and whether a SIM proved it, or answers.
//
// Nobody must learn from an answer who is a subscriber: what is said, and what
// is computed for it, is the same for those who are and those who are not. Nor
// do answers to somebody unknown cost memory; a repeated REGISTER is judged
// anew.
func (c *CSCF) authenticate(r *transaction.Request, impu string, list []wish, then func(a hss.MultimediaAuthAnswer, sim bool)) {
	creds, malformed := credentials(r.Message)
	if malformed && len(creds) == 0 {
		c.recordRefusal(c.subscriberOf(impu), "the Authorization header is malformed (400)")
		r.ReplyStateless(400, "Malformed Credentials", nil)
		return
	}
	q := hss.MultimediaAuth{IMPU: impu, Server: c.cfg.Group, CallID: r.Message.CallID()}
	if i := realm(creds, c.cfg.Domain); i >= 0 {
		q.IMPI, q.AKA = creds[i].Username, creds[i].Algorithm == digest.AKAv1MD5
	}
	q.Sent, q.AUTS = sent(creds, c.cfg.Domain)
	c.ask(r, q, func(a hss.MultimediaAuthAnswer, err error) {
		known := err == nil && (len(a.HA1)+len(a.ShortHA1) > 0 || a.Vector != nil) // a user without a secret is as good as none
		switch {
		case (a.Cached || err != nil && !errors.Is(err, hss.ErrUserUnknown)) && c.refreshWithoutHSS(r, impu, list):
			return
		case known && c.cfg.WithoutChallenge:
			then(a, false)
			return
		case errors.Is(err, hss.ErrUserUnknown), err == nil && !known:
			c.recordRefusal(a.IMPI, "the subscriber has neither a password nor SIM keys")
			c.recordUnknownIdentity(q.IMPI, impu)
			c.reportHSSRefusal(c.subscriberOf(impu), err)
			a = hss.Stranger(c.core.State(), c.cfg.Domain, impu)
		case err != nil:
			if c.quiet() {
				c.log.Warn("fetch authentication data", "err", err)
			}
			c.reject(r, c.claimant(q), hssFailed(err))
			return
		}
		c.judge(r, proof{impu: impu, creds: creds, answer: a, known: known}, then)
	})
}

// ask asks the HSS; where the user name is not that of the public identity's
// owner, anew without it. The owner is not let in by such credentials, but
// challenged as always.
func (c *CSCF) ask(r *transaction.Request, q hss.MultimediaAuth, then func(hss.MultimediaAuthAnswer, error)) {
	hss.Await(r.Layer().Env().Post,
		func(reply func(hss.MultimediaAuthAnswer, error)) { c.cfg.HSS.MultimediaAuth(q, reply) },
		func(a hss.MultimediaAuthAnswer, err error) {
			if errors.Is(err, hss.ErrIdentitiesDontMatch) && q.IMPI != "" {
				c.ask(r, hss.MultimediaAuth{IMPU: q.IMPU, Server: q.Server, CallID: q.CallID}, then)
				return
			}
			then(a, err)
		})
}

// credentials reads the digest credentials of a request; those of other
// schemes are skipped. malformed: some that should be digest are not.
func credentials(m *sipmsg.Message) (creds []digest.Credentials, malformed bool) {
	for v := range m.Values(sipmsg.Authorization) {
		cred, err := digest.Parse(v)
		switch {
		case err == nil:
			creds = append(creds, cred)
		case !errors.Is(err, digest.ErrScheme):
			malformed = true
		}
	}
	return creds, malformed
}

// realm finds the credentials for a realm; those for others are skipped
// (RFC 3261 §22.3).
func realm(creds []digest.Credentials, name string) int {
	return slices.IndexFunc(creds, func(c digest.Credentials) bool { return strings.EqualFold(c.Realm, name) })
}

// sent gives the AKA challenge that credentials answer, and the AUTS: those for
// the realm if there are any.
func sent(creds []digest.Credentials, name string) (ch *hss.Challenge, auts *[aka.AUTSSize]byte) {
	for _, cred := range creds {
		random, autn, ok := digest.OpenAKANonce(cred.Nonce)
		home := strings.EqualFold(cred.Realm, name)
		if cred.Algorithm != digest.AKAv1MD5 || !ok || ch != nil && !home {
			continue
		}
		ch, auts = &hss.Challenge{RAND: random, AUTN: autn}, nil
		if s, ok := cred.Resync(); ok {
			auts = &s
		}
		if home {
			break
		}
	}
	return ch, auts
}

// proof is what there is to judge a REGISTER by.
type proof struct {
	impu   string
	creds  []digest.Credentials
	answer hss.MultimediaAuthAnswer
	known  bool // the answer is a subscriber's
}

// has reports whether the user has a secret for an algorithm.
func (p proof) has(alg digest.Algorithm) bool {
	if alg == digest.AKAv1MD5 {
		return p.answer.Vector != nil
	}
	return p.answer.Offers(string(alg))
}

// chosen is the index of the credentials that count: those for the realm and,
// if there are several, the first that the user has a secret for.
func (p proof) chosen() int {
	first := -1
	for i, cred := range p.creds {
		if !strings.EqualFold(cred.Realm, p.answer.Realm) {
			continue
		}
		if first < 0 {
			first = i
		}
		if p.has(cred.Algorithm) {
			return i
		}
	}
	return first
}

// judge checks the proof. It goes on with a user who is proved, and answers
// everybody else.
func (c *CSCF) judge(r *transaction.Request, p proof, then func(a hss.MultimediaAuthAnswer, sim bool)) {
	i := p.chosen()
	if i < 0 || p.creds[i].Nonce == "" && p.creds[i].Response == "" { // TS 24.229 §5.1.1.2: the first REGISTER of a phone
		c.recordForeignRealm(p)
		c.challenge(r, p, false)
		return
	}
	cred := p.creds[i]
	switch {
	case !c.meant(cred.URI, r.Message.RequestURI()):
		c.recordRefusal(p.answer.IMPI, fmt.Sprintf("the digest URI %.100q is neither the Request-URI nor the home domain (400)", cred.URI))
		r.ReplyStateless(400, "Digest URI Does Not Match", nil)
		return
	case cred.QOP != "" && !strings.EqualFold(cred.QOP, "auth"): // nobody offered it (RFC 7616 §3.4)
		c.recordRefusal(p.answer.IMPI, fmt.Sprintf("the credentials have qop=%.20q, and only auth is offered (400)", cred.QOP))
		r.ReplyStateless(400, "Digest qop Not Offered", nil)
		return
	case cred.Algorithm == digest.AKAv1MD5 && cred.Response == "" && cred.AUTS == "":
		// The SIM takes the challenge for somebody else's (TS 24.229
		// §5.1.1.5.3); another one would fare no better.
		if p.known && p.answer.Sent != nil {
			c.log.Info("a SIM rejects challenges: K or OPc does not match the SIM", "user", p.answer.IMPI)
			c.refusals.Put(p.answer.IMPI, Refusal{At: time.Now(), Why: causeMAC})
		}
		r.ReplyStateless(403, "", nil)
		return
	}
	v, resynced := c.check(r.Message.Method(), p, cred)
	switch {
	case v == digest.Right:
		c.attempts.forget(wrongAnswer, p.impu)
		then(p.answer, cred.Algorithm == digest.AKAv1MD5)
	case resynced:
		c.recordRefusal(p.answer.IMPI, causeResync)
		c.again(r, p, resync, p.impu, false)
	case v == digest.Stale:
		c.again(r, p, staleNonce, cred.Nonce, true)
	default:
		c.rejected.Add(1)
		if now := time.Now(); p.known {
			why := c.credentialsCause(p, cred)
			c.refusals.Put(p.answer.IMPI, Refusal{At: now, Why: why})
			if c.tells(now) {
				c.log.Info("wrong response to a challenge", "cause", why, "user", p.answer.IMPI, "identity", p.impu, "algorithm", string(cred.Algorithm))
			}
		}
		c.again(r, p, wrongAnswer, p.impu, false)
	}
}

// check compares credentials with what the HSS knows.
func (c *CSCF) check(method string, p proof, cred digest.Credentials) (v digest.Verdict, resynced bool) {
	now := time.Now()
	a := p.answer
	if !p.known || !a.Accepts(cred.Username) { // as much work as for others
		return c.cfg.Digest.Check(cred, method, "", new(digest.Uses), now), false
	}
	if cred.Algorithm == digest.AKAv1MD5 {
		switch {
		case a.Resynced:
			return digest.Wrong, true
		case a.Sent == nil:
			return digest.Wrong, false
		}
		made := a.Sent.Made
		if !a.Sent.Own { // nobody here knows whether it was answered before
			made = time.Time{}
		}
		return c.users.check(a.IMPI, func(uses *digest.Uses) digest.Verdict {
			return c.cfg.Digest.CheckAKA(cred, method, a.Sent.XRES, made, uses, now)
		}), false
	}
	return c.users.check(a.IMPI, func(uses *digest.Uses) digest.Verdict {
		return c.cfg.Digest.Check(cred, method, a.Secret(cred.Username, string(cred.Algorithm)), uses, now)
	}), false
}

// quiet reports whether it is time for another line about a store that fails.
func (c *CSCF) quiet() bool {
	now := time.Now().UnixNano()
	last := c.said.Load()
	return now-last >= int64(time.Second) && c.said.CompareAndSwap(last, now)
}

// tells reports whether it is time for another line about a wrong answer:
// anybody can cause one, so there is at most one a second.
func (c *CSCF) tells(now time.Time) bool {
	last := c.told.Load()
	return now.UnixNano()-last >= int64(time.Second) && c.told.CompareAndSwap(last, now.UnixNano())
}

// again challenges once more, unless that has led nowhere too often: then a
// phone that would go on for ever hears that it should not (TS 24.229
// §5.4.1.2.3 lets us do either). A right answer is let in all the same, or
// anybody could lock a user out.
func (c *CSCF) again(r *transaction.Request, p proof, why attempt, of string, stale bool) {
	if c.attempts.count(why, of, time.Now()) > maxAttempts {
		switch why {
		case staleNonce:
			c.recordRefusal(p.answer.IMPI, "the phone keeps using a stale nonce instead of answering the new challenge (403)")
		case resync:
			c.recordRefusal(p.answer.IMPI, causeResyncLoop)
		}
		r.ReplyStateless(403, "", nil)
		return
	}
	c.challenge(r, p, stale)
}

// challenge answers 401 with a challenge for everything that the user has a
// secret for and digest.Offered allows: MD5 before SHA-256, and AKA first where
// the phone named it or there is nothing else, otherwise last.
func (c *CSCF) challenge(r *transaction.Request, p proof, stale bool) {
	agent, _ := r.Message.Value(sipmsg.UserAgent)
	has := digest.Offered(agent, p.has)
	made := time.Now()
	if stale {
		made = c.users.nonceTime(p.answer.IMPI, made)
	}
	values := c.cfg.Digest.Challenges(p.answer.Realm, has, stale, made)
	if v := p.answer.Vector; has(digest.AKAv1MD5) {
		sim := digest.AKAChallenge(p.answer.Realm, v.RAND, v.AUTN, v.CK, v.IK, stale)
		if slices.ContainsFunc(p.creds, func(cred digest.Credentials) bool { return cred.Algorithm == digest.AKAv1MD5 }) {
			values = slices.Insert(values, 0, sim)
		} else {
			values = append(values, sim)
		}
	}
	r.ReplyStateless(401, "", func(resp *sipmsg.Message) {
		for _, v := range values {
			resp.Add(sipmsg.WWWAuthenticate, v)
		}
		if v, ok := r.Message.Value(sipmsg.PChargingVector); ok {
			resp.Add(sipmsg.PChargingVector, v)
		}
	})
}

// meant reports whether the digest-uri names what the request is for: the
// Request-URI, or, because proxies change that and phones write what they were
// told to talk to, the home domain or a service address of the cluster, with or
// without a port (RFC 3261 §22.4 item 6, RFC 7616 §3.4.6). Nothing but a
// REGISTER is ever authenticated, so any of them means the same.
func (c *CSCF) meant(digestURI, requestURI string) bool {
	if digestURI == requestURI {
		return true
	}
	u, err := sipmsg.ParseURI(digestURI)
	if err != nil {
		return false
	}
	if u.User == "" && (u.Scheme == "sip" || u.Scheme == "sips") && c.network().Contains(c.core.State(), u.Host) {
		return true
	}
	v, err := sipmsg.ParseURI(requestURI)
	return err == nil && u.Equal(v)
}
