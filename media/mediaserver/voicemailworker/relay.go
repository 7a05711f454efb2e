package voicemailworker

import (
	"net/netip"
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/transaction"
)

// Relay is a record-routing proxy between the S-CSCFs and the media server. Whatever
// does not come from a group comes from the media server.
type Relay struct {
	Host   role.Host
	Group  state.GroupID
	Sealer *token.Sealer
	Addr   netip.AddrPort // at which the media server reaches the relay
	Server sipmsg.Flow
}

// Request implements transaction.User.
func (p *Relay) Request(r *transaction.Request) {
	m := r.Message.Clone()
	to, ok := p.route(m, r.From)
	if !ok {
		r.Reply(403, "", nil)
		return
	}
	f := transaction.Forward{Groups: [][]transaction.Target{{{Message: m, To: to}}}}
	if m.ToTag() == "" {
		route := p.Sealer.Seal(token.Token{Mode: token.Dialog, Group: p.Group})
		m.Push(sipmsg.RecordRoute, "<sip:"+route+"@"+p.Addr.String()+";lr>")
		f.Response = answerAs(m)
	}
	r.Forward(f)
}

// answerAs asserts the service of an initial request in its responses, for the call record.
// The refusal of a deposit becomes 503, which ranks below any of the callee's.
func answerAs(request *sipmsg.Message) func(*transaction.Request, *transaction.Target, *sipmsg.Message) transaction.Verdict {
	service, _ := sipmsg.ParseURI(request.RequestURI())
	identity, deposit := "<"+service.AOR()+">", service.Params.Has("cause")
	return func(r *transaction.Request, _ *transaction.Target, m *sipmsg.Message) transaction.Verdict {
		switch status := m.Status(); {
		case status < 300:
			m.Set(sipmsg.PAssertedIdentity, identity)
		case status >= 300 && status != 487 && deposit:
			r.Reply(503, "", nil)
			return transaction.Drop
		}
		return transaction.Pass
	}
}

// Ack implements transaction.User.
func (p *Relay) Ack(l *transaction.Layer, m *sipmsg.Message, from transaction.Peer) {
	if to, ok := p.route(m, from); ok {
		l.Relay(m, to)
	}
}

// Stray implements transaction.User. The dialogs of a predecessor have ended with it.
func (p *Relay) Stray(*transaction.Layer, *sipmsg.Message, transaction.Peer) {}

// sourceVersion is the schema from which every P-CSCF sets sdp.SourceHeader.
const sourceVersion = 4

// sourceFromVia stands in for an older P-CSCF, if the SDP has the address of the phone's Via.
func sourceFromVia(m *sipmsg.Message) {
	var via sipmsg.Via
	for element := range m.Elements(sipmsg.ViaHeader) {
		via, _ = sipmsg.ParseVia(element)
	}
	if received, ok := via.Params.Value("received"); ok && slices.Contains(slices.Collect(sdp.Addresses(m)), sdp.Address(via.Host)) {
		sdp.SetSource(m, sdp.Address(received))
	}
}

// route removes the relay's Route, and returns the next hop.
func (p *Relay) route(m *sipmsg.Message, from transaction.Peer) (transaction.Peer, bool) {
	if from.Group != 0 {
		m.Remove(sipmsg.Route)
		if p.Host.State().Schema() < sourceVersion && !sdp.Source(m).IsValid() {
			sourceFromVia(m)
		}
		sender, _ := p.Host.State().Group(from.Group)
		return transaction.Peer{Flow: p.Server}, sender.Kind == state.SCSCF
	}
	m.Pop(sipmsg.Route)
	top, _ := m.TopRoute()
	u, _ := sipmsg.ParseURI(top.URI)
	next, ok := p.Sealer.Open(u.User)
	return transaction.Peer{Group: next.Group}, ok && next.Mode == token.Dialog && m.ToTag() != ""
}
