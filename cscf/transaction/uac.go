package transaction

import (
	"crypto/rand"

	"bellwether/cscf/sipmsg"
)

// Send sends a request of the role's own, other than INVITE, ACK and CANCEL, in a client
// transaction (RFC 3261 §17.1.2). The layer owns m, and adds Via and Max-Forwards.
//
// done is called once, in the shard and after Send has returned, with the final status: 408
// after Timer F, 503 if the peer is unreachable, 513 if m is too large for the transport.
// The transaction is not replicated.
func (l *Layer) Send(m *sipmsg.Message, to Peer, done func(status int)) {
	l.originate(m, to, func(status int, _ *sipmsg.Message, _ Peer) { done(status) })
}

// Exchange is Send for a role that needs the response, which still has our Via, and its sender.
// resp is nil if none came.
func (l *Layer) Exchange(m *sipmsg.Message, to Peer, done func(resp *sipmsg.Message, from Peer)) {
	l.originate(m, to, func(_ int, resp *sipmsg.Message, from Peer) { done(resp, from) })
}

func (l *Layer) originate(m *sipmsg.Message, to Peer, done func(int, *sipmsg.Message, Peer)) {
	defer l.leave(l.enter())
	if to.Group == 0 {
		looseNextHop(m)
	}
	unique := sipmsg.Via{Params: sipmsg.Params(";branch=" + cookie + rand.Text())}
	via, id := l.branch(m, unique, 0, "", m, to)
	m.Set(sipmsg.MaxForwards, "70")
	m.Push(sipmsg.ViaHeader, via+rport)
	c := &client{layer: l, key: clientKey(id, m.Method()), to: to, raw: m.Bytes()}
	c.over = func(status int, resp *sipmsg.Message) { l.env.Post(func() { done(status, resp, c.to) }) }
	if !to.carries(len(c.raw)) {
		c.over(513, nil)
		return
	}
	c.start()
}
