package pn

import (
	"strings"

	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/pn/transport"
	"bellwether/cscf/sipmsg"
)

// entry returns the URI by which a phone, or another PN, reaches a flow by way of this PN.
func (p *PN) entry(scope string, t flowtoken.Token, secure bool) string {
	scheme, transport := "sip:", ""
	if secure {
		scheme = "sips:"
	} else if t.Transport.WebSocket() {
		transport = ";transport=ws" // also over TLS (RFC 7118 §5.2)
	} else if t.Transport != sipmsg.UDP {
		transport = ";transport=" + strings.ToLower(t.Transport.String())
	}
	return "<" + scheme + p.sealer.Seal(scope, t) + "@" + p.sockets.AddressFor(t.Transport, t.Remote.Addr()).String() + transport + ";lr>"
}

// tokenOf returns the flow of a phone's request.
func (p *PN) tokenOf(m *sipmsg.Message, f sipmsg.Flow) flowtoken.Token {
	if transport.IsMedia(f) {
		return flowtoken.Token{PN: p.self, Transport: f.Transport, Conn: f.Conn}
	}
	contact, _ := sipmsg.ParseNameAddr(m.Top(sipmsg.Contact))
	via, _ := m.TopVia()
	t := flowtoken.Token{PN: p.self, Transport: f.Transport, Remote: f.Remote, Conn: f.Conn}
	t.Direct = t.IsNamedBy(contact.URI) && !via.BehindNAT(f.Remote.Addr()) && !p.alg.IsNAT(f.Remote)
	return t
}

// recordRoute is entry for a flow of this PN, to be given to somebody outside the ring.
func (p *PN) recordRoute(scope string, t flowtoken.Token, secure bool) string {
	return p.sealer.Sign(scope, p.entry(scope, t, secure))
}
