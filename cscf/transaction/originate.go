package transaction

import (
	"crypto/rand"

	"bellwether/cscf/sipmsg"
)

// Originate begins a request of the role's own, without a Via, in a response context that has
// no upstream. User.Request gets it after the event in hand, as one from the role's group, and
// forwards it. So an INVITE is recorded, recovered and cancelled like any other. No limit
// refuses it, and the response with which the role ends it goes nowhere.
func (l *Layer) Originate(m *sipmsg.Message, group uint32) {
	defer l.leave(l.enter())
	l.inbox = append(l.inbox, arrival{m: m, from: Peer{Group: group, InProcess: true}, own: true})
}

// ownBranch begins the branch that identifies a request of the role's own, in the layer and in
// its record. It is never sent.
const ownBranch = cookie + "-own-"

func (l *Layer) openOwn(m *sipmsg.Message, from Peer) *Request {
	via := sipmsg.Via{Transport: "UDP", Host: "invalid", Params: sipmsg.Params(";branch=" + ownBranch + rand.Text())}
	m.Push(sipmsg.ViaHeader, via.String())
	via = l.anyOf(via, from)
	r := l.open(serverKey(m, via, from), m.Method(), m, via, from)
	r.tx.own = true
	return r
}

// Transact is Send for any request but ACK and CANCEL. respond gets the final response, or one
// that stands for its absence; for an INVITE also those from 101 on, and every 2xx, which the
// role has to Acknowledge. cancel cancels an INVITE.
func (l *Layer) Transact(m *sipmsg.Message, to Peer, respond func(resp *sipmsg.Message, from Peer)) (cancel func()) {
	if m.Method() != "INVITE" {
		l.originate(m, to, func(status int, resp *sipmsg.Message, from Peer) {
			if resp == nil {
				resp = m.Response(status, "", "")
			}
			respond(resp, from)
		})
		return func() {}
	}
	defer l.leave(l.enter())
	r := l.openOwn(m.Clone(), Peer{})
	r.unkept = true
	r.Forward(Forward{Groups: [][]Target{{{Message: m, To: to}}}, Response: func(_ *Request, t *Target, resp *sipmsg.Message) Verdict {
		if resp.Status() < 300 {
			respond(resp, t.To)
		} else { // Forward may not have returned
			l.env.Post(func() { respond(resp, t.To) })
		}
		return Pass
	}})
	return r.CancelPending
}

// Respond is Reply for a user agent server that has made the response itself, and keeps it. It
// retransmits its 2xx to an INVITE by calling Respond again (RFC 3261 §13.3.1.4).
func (r *Request) Respond(m *sipmsg.Message) {
	defer r.layer.leave(r.layer.enter())
	if r.Finished() && (r.tx.state != accepted || m.Status()/100 != 2) {
		return
	}
	if m = m.Clone(); m.ToTag() == "" {
		to, _ := r.respond(m.Status(), "").Value(sipmsg.To)
		m.Set(sipmsg.To, to)
	}
	r.send(m)
}
