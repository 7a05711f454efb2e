package transaction

import "bellwether/cscf/sipmsg"

// UserAgent is a User that also acts as a back-to-back user agent: it forwards requests that have
// no Via. Their responses reach Forward.Response with our Via. The role drops them, and passes
// responses of its own.
type UserAgent interface {
	User
	// StraySuccess takes a 2xx to such an INVITE that has no transaction. m is the role's.
	StraySuccess(l *Layer, m *sipmsg.Message, from Peer)
}

// KeepAliveSender is a User that sends OPTIONS without a transaction, and learns of their responses.
type KeepAliveSender interface {
	KeepAliveAnswered(callID string)
}

// SuccessWatcher is a User that learns over which connection a phone's 2xx to an INVITE has come,
// after that has been passed on. It may be another than that of the INVITE.
type SuccessWatcher interface {
	SuccessCame(callID, toTag string, over sipmsg.Flow)
}

// rport asks for responses at the source port, which a NAT may have changed (RFC 3581).
const rport = ";rport"

// Acknowledge sends the ACK of a 2xx as a user agent (RFC 3261 §13.2.2.4). The layer adds the only Via.
func (l *Layer) Acknowledge(m *sipmsg.Message, to Peer) {
	defer l.leave(l.enter())
	if !countHop(m) {
		return
	}
	if to.Group == 0 {
		looseNextHop(m)
	}
	dialog := sipmsg.Via{Params: sipmsg.Params(";branch=" + m.ToTag())}
	via, _ := l.branch(m, dialog, 0, "", m, to)
	m.Push(sipmsg.ViaHeader, via+rport)
	l.pass(to, m, nil)
}

// firstHop reports whether a message has one Via.
func firstHop(m *sipmsg.Message) bool {
	n := 0
	for range m.Elements(sipmsg.ViaHeader) {
		n++
	}
	return n == 1
}
