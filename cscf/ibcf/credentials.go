package ibcf

import (
	"bytes"
	"cmp"
	"io"

	"github.com/icholy/digest"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// maxChallenges allows for a proxy's challenge, a server's, and one stale nonce.
const maxChallenges = 3

// credentials answers the challenges to one request (RFC 3261 §22). The zero value has had none.
type credentials struct {
	server, proxy challenge
	count         int
}

type challenge struct {
	*digest.Challenge
	uses int
}

// accept reports whether a response is a challenge that is worth an answer.
func (c *credentials) accept(t *state.Trunk, resp *sipmsg.Message) bool {
	last, header := &c.server, sipmsg.WWWAuthenticate
	if resp.Status() == 407 {
		last, header = &c.proxy, sipmsg.ProxyAuthenticate
	} else if resp.Status() != 401 {
		return false
	}
	if t == nil || t.Password == "" || c.count == maxChallenges {
		return false
	}
	for v := range resp.Values(header) {
		next, err := digest.ParseChallenge(v)
		if err == nil && digest.CanDigest(next) && (last.Challenge == nil || next.Stale) {
			*last = challenge{Challenge: next}
			c.count++
			return true
		}
	}
	return false
}

// authorize adds the answers to a request that is otherwise complete.
func (c *credentials) authorize(t *state.Trunk, m *sipmsg.Message) {
	c.server.answer(t, m, sipmsg.Authorization)
	c.proxy.answer(t, m, sipmsg.ProxyAuthorization)
}

func (c *challenge) answer(t *state.Trunk, m *sipmsg.Message, h sipmsg.Header) {
	if c.Challenge == nil {
		return
	}
	c.uses++
	answer, err := digest.Digest(c.Challenge, digest.Options{
		Method: m.Method(), URI: m.RequestURI(), Username: cmp.Or(t.AuthUser, t.User), Password: t.Password, Count: c.uses,
		GetBody: func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(m.Body())), nil },
	})
	if err == nil { // otherwise the next challenge ends the request
		m.Set(h, answer.String())
	}
}
