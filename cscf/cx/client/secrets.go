package client

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cx"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/aka"
	"bellwether/cscf/hss/digest"
)

const maxChallenges = 8 // that are remembered of one identity

// secrets is what the HSS has sent for one public identity.
type secrets struct {
	impi, realm   string
	ha1, shortHA1 string
	issued        []challenge  // the oldest first
	unused        []aka.Vector // not answered yet; the first is for the next challenge
	since         uint64       // of the stored subscriber, once registered
}

type challenge struct {
	aka.Vector
	at time.Time
}

func (s *secrets) find(sent *hss.Challenge) int {
	return slices.IndexFunc(s.issued, func(c challenge) bool { return sent != nil && c.RAND == sent.RAND && c.AUTN == sent.AUTN })
}

// answer returns what checks a REGISTER and makes the next challenge. A vector is
// offered until a REGISTER answers it, and never after that.
func (s *secrets) answer(q hss.MultimediaAuth, now time.Time) hss.MultimediaAuthAnswer {
	a := hss.MultimediaAuthAnswer{IMPI: s.impi, Realm: s.realm}
	if s.ha1 != "" {
		a.HA1 = state.HA1{"MD5": s.ha1}
	}
	if s.shortHA1 != "" {
		a.ShortHA1 = state.HA1{"MD5": s.shortHA1}
	}
	if i := s.find(q.Sent); i >= 0 {
		sent := s.issued[i]
		a.Sent, a.Resynced = &hss.Sent{XRES: sent.XRES, Made: sent.at, Own: true}, q.AUTS != nil
		s.unused = slices.DeleteFunc(s.unused, func(v aka.Vector) bool { return v.RAND == sent.RAND })
	}
	if len(s.unused) > 0 {
		next := s.unused[0]
		s.issued = slices.DeleteFunc(s.issued, func(c challenge) bool { return c.RAND == next.RAND })
		s.issued = append(slices.Delete(s.issued, 0, max(len(s.issued)+1-maxChallenges, 0)), challenge{next, now})
		a.Vector = &next
	}
	return a
}

// secretCache holds secrets by public identity: for a short time during an
// authentication, and for as long as the user is registered after it.
type secretCache struct {
	mu         sync.Mutex
	pending    cx.Recent[*secrets]
	registered map[string]*secrets
	sweepAt    int // size of registered at which departed users are dropped
}

func (c *secretCache) get(impu string, now time.Time) *secrets {
	if s := c.pending.Get(impu, now); s != nil {
		return s
	}
	return c.registered[impu]
}

// answered serves the answer to a recent AKA challenge, if a vector is left for a
// further challenge. It removes from q an AUTS for any other challenge, which may be
// a replay.
func (c *secretCache) answered(q *hss.MultimediaAuth, now time.Time) (hss.MultimediaAuthAnswer, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.get(q.IMPU, now)
	if s == nil || s.find(q.Sent) < 0 || now.Sub(s.issued[s.find(q.Sent)].at) > digest.AKALifetime {
		q.AUTS = nil
		return hss.MultimediaAuthAnswer{}, false
	}
	a := s.answer(*q, now)
	return a, q.AUTS == nil && a.Vector != nil
}

// store takes the HSS's answer to q.
func (c *secretCache) store(q hss.MultimediaAuth, d cx.AuthData, now time.Time) hss.MultimediaAuthAnswer {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.get(q.IMPU, now)
	if s == nil || s.impi != d.IMPI {
		s = &secrets{impi: strings.Clone(d.IMPI)}
	}
	c.pending.Put(strings.Clone(q.IMPU), s, now)
	s.realm, s.unused = d.Realm, d.Vectors
	asked, other := &s.ha1, &s.shortHA1
	if !strings.Contains(q.IMPI, "@") {
		asked, other = other, asked
	}
	if d.HA1 == "" || *asked != "" && *asked != d.HA1 { // the password has changed
		*other = ""
	}
	*asked = d.HA1
	a := s.answer(q, now)
	if d.HA1 != "" { // the hash for the other user name may be of an earlier password
		a.HA1, a.ShortHA1 = state.HA1{"MD5": d.HA1}, nil
	}
	return a
}

// fallback serves a registered user without the HSS.
func (c *secretCache) fallback(st *state.State, q hss.MultimediaAuth, now time.Time) (hss.MultimediaAuthAnswer, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.registered[q.IMPU]
	if s == nil || !s.current(st) || q.AUTS != nil {
		return hss.MultimediaAuthAnswer{}, false
	}
	a := s.answer(q, now)
	a.Cached = true
	return a, a.Vector != nil || a.Offers("MD5")
}

func (s *secrets) current(st *state.State) bool {
	sub, ok := st.Subscription(s.impi)
	return ok && sub.Since == s.since && !st.Released(s.impi)
}

// retain keeps the secrets with which a user has registered.
func (c *secretCache) retain(st *state.State, impu string, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.get(impu, now)
	sub, _ := st.SubscriptionByIdentity(impu)
	if s == nil || s.impi != sub.IMPI {
		return
	}
	if c.registered == nil {
		c.registered = map[string]*secrets{}
	}
	s.since, c.registered[strings.Clone(impu)] = sub.Since, s
	if len(c.registered) > c.sweepAt {
		maps.DeleteFunc(c.registered, func(_ string, s *secrets) bool { return !s.current(st) })
		c.sweepAt = 2 * len(c.registered)
	}
}

// realm returns the digest realm of an identity, "" if it is not known.
func (c *secretCache) realm(impu string, now time.Time) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.get(impu, now); s != nil {
		return s.realm
	}
	return ""
}
