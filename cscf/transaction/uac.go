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
	defer l.leave(l.enter())
	if to.Group == 0 {
		looseNextHop(m)
	}
	unique := sipmsg.Via{Params: sipmsg.Params(";branch=" + cookie + rand.Text())}
	via, id := l.branch(m, unique, 0, "", m, to)
	m.Set(sipmsg.MaxForwards, "70")
	m.Push(sipmsg.ViaHeader, via)
	c := &client{layer: l, key: clientKey(id, m.Method()), to: to, raw: m.Bytes()}
	c.over = func(status int) { l.env.Post(func() { done(status) }) }
	if !to.carries(len(c.raw)) {
		c.over(513)
		return
	}
	c.start()
}
