package voicemailworker

import (
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/transaction"
	"bellwether/media/mediaserver"
)

// recordRoute names the group, so a dialog finds the media server on any node.
func (g *group) recordRoute() string {
	return "<sip:" + g.env.Sealer.Seal(token.Token{Mode: token.Dialog, Group: g.env.Group.ID}) + "@" + mediaserver.Host + ";lr>"
}

// admit is that of mediaserver.Config.
func (g *group) admit(m *sipmsg.Message, from transaction.Peer) bool {
	st := g.env.State()
	if st.Schema() < sourceVersion && !sdp.Source(m).IsValid() {
		sourceFromVia(m)
	}
	sender, _ := st.Group(from.Group)
	return sender.Kind == state.SCSCF
}

// nextHop is that of mediaserver.Config. A group that is not served now gets the retransmissions.
func (g *group) nextHop(m *sipmsg.Message) (transaction.Peer, bool) {
	if !m.IsRequest() {
		to, err := g.env.Route(state.SCSCF, m)
		return to, err == nil
	}
	top, _ := m.TopRoute()
	u, _ := sipmsg.ParseURI(top.URI)
	next, ok := g.env.Sealer.Open(u.User)
	return transaction.Peer{Group: next.Group}, ok && next.Mode == token.Dialog
}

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
