package pcscf

import (
	"slices"
	"strings"
	"time"

	"bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// A handset chooses UDP or TCP for each request by its size (RFC 3261 §18.1.1), and its SIM
// cannot answer a 407. This file treats both transports as one flow.

// bySIM reports whether a REGISTER has credentials of AKA.
func bySIM(m *sipmsg.Message) bool {
	v, _ := m.Value(sipmsg.Authorization)
	if !strings.Contains(v, "v1-") && !strings.Contains(v, "V1-") { // saves parsing all others
		return false
	}
	cred, _ := firstCredentials(m)
	return cred.Algorithm == digest.AKAv1MD5
}

// mixesTransports reports whether b is a handset without IPsec that has its address to itself.
func (b *binding) mixesTransports() bool {
	return b.SIM && udpOrTCP(b.Flow) && !b.behindNAT() && slices.ContainsFunc(b.Contacts, b.direct)
}

func udpOrTCP(flow sipmsg.Flow) bool {
	return flow.Transport == sipmsg.TCP || flow.Transport == sipmsg.UDP && !flow.Protected()
}

// otherTransport reports whether a flow is such a handset's: a connection from its address, or
// UDP from the port of its contact or of its connection.
func (b *binding) otherTransport(flow sipmsg.Flow) bool {
	if !udpOrTCP(flow) || flow.Remote.Addr() != b.Flow.Remote.Addr() || !b.mixesTransports() {
		return false
	}
	return flow.Remote == b.Flow.Remote || slices.ContainsFunc(b.Contacts, (&binding{Flow: flow}).direct)
}

// mixingTransports lets the front send large requests of a UDP flow by TCP.
func mixingTransports(flow sipmsg.Flow) sipmsg.Flow {
	if flow.Transport == sipmsg.UDP && flow.Conn == 0 {
		flow.Conn = sipmsg.UDPOrTCP
	}
	return flow
}

// followSet sends the responses to a protected request over the handset's next set, once the
// handset may have deleted the set of the request.
func (c *CSCF) followSet(r *transaction.Request, b *binding) {
	r.Follow(func(p transaction.Peer) transaction.Peer {
		c.askSuccessor(b, nil) // for the next retransmission
		now := c.table.latest(b)
		if now.Flow.Protected() && !sameFlow(now.Flow, p.Flow) && (time.Since(now.Since) > transactionsEnd || c.sas.binding(p.Flow) == 0) {
			p.Flow = now.Flow
		}
		return p
	})
}
