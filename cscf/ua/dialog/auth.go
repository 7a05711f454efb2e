package dialog

import (
	"cmp"
	"fmt"

	"bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
)

// MaxChallenges is how many challenges of one request are worth answering: those of
// a proxy and a server, and a stale nonce.
const MaxChallenges = digest.MaxChallenges

// Authorize returns the request that answers a 401 or 407 (RFC 3261 §22.2). It
// returns nil for another response, without a password or a known algorithm, and if
// the request's credentials were refused.
func (a Account) Authorize(d *Dialog, request, response *sipmsg.Message) *sipmsg.Message {
	client := digest.ClientOf(request)
	if a.Password == "" || !client.Accept(response) {
		return nil
	}
	d.CSeq++
	m := request.Clone()
	m.Set(sipmsg.ViaHeader, a.via(d))
	m.Set(sipmsg.CSeq, fmt.Sprint(d.CSeq, " ", request.Method()))
	client.Authorize(m, cmp.Or(a.AuthUser, a.User), a.Password)
	return m
}
