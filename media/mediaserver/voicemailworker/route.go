package voicemailworker

import (
	"bellwether/controller/state"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/media/mediaserver"
)

// recordRoute names the group, so a dialog finds the media server on any node.
func (g *group) recordRoute() string {
	return "<sip:" + g.env.Sealer.Seal(token.Token{Mode: token.Dialog, Group: g.env.Group.ID}) + "@" + mediaserver.Host + ";lr>"
}

// admit is that of mediaserver.Config.
func (g *group) admit(_ *sipmsg.Message, from transaction.Peer) bool {
	sender, _ := g.env.State().Group(from.Group)
	return sender.Kind == state.SCSCF
}

// nextHop is that of mediaserver.Config. A group that is not served now gets the retransmissions.
func (g *group) nextHop(m *sipmsg.Message) (transaction.Peer, bool) {
	if !m.IsRequest() {
		to, err := g.env.Route(state.SCSCF, m)
		return to, err == nil
	}
	next, ok := g.env.Sealer.Open(m.RouteUser())
	if ok && next.Group == g.env.Group.ID { // the route set of a call that the server has made
		m.Pop(sipmsg.Route)
		next, ok = g.env.Sealer.Open(m.RouteUser())
	}
	if ok && m.ToTag() == "" { // such a call begins at the S-CSCF of its REFER
		m.Set(sipmsg.Route, "<sip:"+g.env.Sealer.Seal(token.Token{Mode: token.Orig, Group: next.Group})+"@"+mediaserver.Host+";lr>")
	}
	return transaction.Peer{Group: next.Group}, ok && next.Mode == token.Dialog
}
