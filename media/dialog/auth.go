package dialog

import (
	"cmp"
	"fmt"

	"github.com/icholy/digest"

	"bellwether/cscf/sipmsg"
)

// MaxChallenges is how many challenges of one request are worth answering: those of
// a proxy and a server, and a stale nonce.
const MaxChallenges = 3

// Authorize returns the request that answers a 401 or 407 (RFC 3261 §22.2). It
// returns nil for another response, without a password or a known algorithm, and if
// the request's credentials were refused.
func (a Account) Authorize(d *Dialog, request, response *sipmsg.Message) *sipmsg.Message {
	challenge, answer := sipmsg.WWWAuthenticate, sipmsg.Authorization
	switch {
	case a.Password == "":
		return nil
	case response.Status() == 407:
		challenge, answer = sipmsg.ProxyAuthenticate, sipmsg.ProxyAuthorization
	case response.Status() != 401:
		return nil
	}
	_, answered := request.Value(answer)
	for value := range response.Values(challenge) {
		c, err := digest.ParseChallenge(value)
		if err != nil || !digest.CanDigest(c) || answered && !c.Stale {
			continue
		}
		credentials, err := digest.Digest(c, digest.Options{
			Method: request.Method(), URI: request.RequestURI(), Count: 1,
			Username: cmp.Or(a.AuthUser, a.User), Password: a.Password,
		})
		if err != nil {
			continue
		}
		d.CSeq++
		m := request.Clone()
		m.Set(sipmsg.ViaHeader, a.via(d))
		m.Set(sipmsg.CSeq, fmt.Sprint(d.CSeq, " ", request.Method()))
		m.Set(answer, credentials.String())
		return m
	}
	return nil
}
