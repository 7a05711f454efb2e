package ibcf

import (
	"cmp"

	"bellwether/controller/state"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
)

// credentials answers the challenges to one request with a trunk's account. The trunk is nil
// for a request towards the S-CSCFs.
type credentials struct{ digest.Client }

// accept reports whether a response is a challenge that is worth an answer.
func (c *credentials) accept(t *state.Trunk, resp *sipmsg.Message) bool {
	return t != nil && t.Password != "" && c.Accept(resp)
}

// authorize adds the answers to a request that is otherwise complete.
func (c *credentials) authorize(t *state.Trunk, m *sipmsg.Message) {
	if t != nil {
		c.Authorize(m, cmp.Or(t.AuthUser, t.User), t.Password)
	}
}

// keepCredentials keeps those of an INVITE for the ACK, in each dialog that the INVITE belongs to.
func (c *call) keepCredentials(m *sipmsg.Message) {
	answers := digest.AnswersOf(m)
	if answers == nil || m.Method() != "INVITE" {
		return
	}
	for _, g := range c.Legs {
		if g.LocalTag == m.FromTag() && (m.ToTag() == "" || g.RemoteTag == m.ToTag()) {
			g.Invite.Credentials = answers
		}
	}
}
