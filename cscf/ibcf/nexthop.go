package ibcf

import (
	"net/netip"
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// lineParam, in our Contact, tells apart the trunks that share a server.
const lineParam = "line"

// flowTo is the flow from the group's service address. The front opens or reuses a connection.
func (b *IBCF) flowTo(transport sipmsg.Transport, remote netip.AddrPort) sipmsg.Flow {
	return sipmsg.Flow{Node: b.holder(), Transport: transport, Local: transport.At(b.env.ServiceAddr(remote.Addr())), Remote: remote}
}

// holder is the node that has the group's service address.
func (b *IBCF) holder() string {
	if site := b.cfg.Site; site != nil {
		return site.Trunks().Self
	}
	st := b.env.State()
	w, _ := st.Worker(b.env.Group.Home)
	return st.Holder(w.Node)
}

// redial replaces a connection, which may be gone, by one to the trunk's server: on the same
// host if there is one.
func (b *IBCF) redial(trunk string, f sipmsg.Flow) sipmsg.Flow {
	servers := b.env.State().TrunkAddresses(trunk)
	switch {
	case !f.Transport.Reliable() || len(servers) == 0:
		return f
	case f.Conn == 0 || slices.Contains(servers, f.Remote):
		return b.flowTo(f.Transport, f.Remote)
	}
	i := slices.IndexFunc(servers, func(a netip.AddrPort) bool { return a.Addr() == f.Remote.Addr() })
	return b.flowTo(f.Transport, servers[max(i, 0)])
}

// nextHop is where a request of a leg goes; false if a phone has tampered with the route set.
func (b *IBCF) nextHop(g *leg, m *sipmsg.Message) (transaction.Peer, bool) {
	if g.Trunk != "" {
		return transaction.Peer{Flow: b.trunkFlow(g, m)}, true
	}
	if site := b.cfg.Site; site != nil {
		return site.Core, true
	}
	t, _ := b.env.Sealer.Open(m.RouteUser())
	if group, _ := b.env.State().Group(t.Group); group.Kind != state.SCSCF && group.Kind != state.PN {
		return transaction.Peer{}, false
	}
	to, err := b.env.Route(state.SCSCF, m)
	if err != nil { // a retransmission will find the group's next active worker
		to = transaction.Peer{Group: t.Group}
	}
	to.InProcess = to.InProcess && g.Joined == "" // see transaction.Joiner
	return to, true
}

// trunkFlow follows a dialog's Route or target only to an address of the trunk.
func (b *IBCF) trunkFlow(g *leg, m *sipmsg.Message) sipmsg.Flow {
	uri, flow := m.RequestURI(), b.redial(g.Trunk, g.Flow)
	if route, ok := m.TopRoute(); ok {
		uri = route.URI
	}
	u, _ := sipmsg.ParseURI(uri)
	addr, literal := u.HostPort()
	st := b.env.State()
	t, ok := st.Trunk(g.Trunk)
	if ok && literal && g.RemoteTag != "" && !flow.Transport.Reliable() && addr.Addr().Is4() == flow.Local.Addr().Is4() && st.FromTrunk(t, addr.Addr()) {
		flow.Remote = addr
	}
	return flow
}

// contact is our Contact towards a trunk.
func (b *IBCF) contact(t *state.Trunk, user string, f sipmsg.Flow) string {
	uri := sipURI(user, b.env.State().Advertised(f.Local, f.Remote.Addr()).String())
	if f.Transport != sipmsg.UDP {
		uri += ";transport=" + strings.ToLower(f.Transport.String())
	}
	return "<" + uri + ";" + lineParam + "=" + t.Name + ">"
}

// route is our Route or Record-Route inside the cluster.
func (b *IBCF) route(params sipmsg.Params) string {
	if b.cfg.Site != nil {
		return "<sip:" + b.cfg.Home.Domain + ";lr" + string(params) + ">"
	}
	addr, _ := b.env.State().ServiceAddr(b.env.Group.ID)
	return "<sip:" + b.token + "@" + addr.String() + ";lr" + string(params) + ">"
}

// scscfRoute leads to the S-CSCF that serves the caller's half of a call from a trunk.
func (b *IBCF) scscfRoute(callID string) string {
	if b.cfg.Site != nil {
		return b.route("")
	}
	best := AnySCSCF(b.env.State(), callID)
	return "<sip:" + b.env.Sealer.Seal(token.Token{Mode: token.Orig, Group: best, Binding: token.Trunks}) + "@" + b.cfg.Home.Domain + ";lr>"
}

// AnySCSCF chooses an S-CSCF for a caller who is assigned to none. A successor chooses the same one.
func AnySCSCF(st *state.State, callID string) state.GroupID {
	best, highest := state.GroupID(0), ""
	for g := range st.Groups() {
		if g.Kind != state.SCSCF || g.Serving == "" {
			continue
		}
		score := hash(callID, g.ID)
		if !st.Draining(g.ID) {
			score = "~" + score
		}
		if score > highest {
			best, highest = g.ID, score
		}
	}
	return best
}

// domainOf is the host of a trunk's Request-URI, From and To.
func domainOf(t *state.Trunk) string {
	u, _ := sipmsg.ParseURI(t.Server)
	return u.Host
}

// serverURI is the Request-URI for a user of a trunk, or with "" for its server.
func serverURI(t *state.Trunk, user string) string {
	if user == "" {
		return t.Server
	}
	_, rest, _ := strings.Cut(t.Server, ":")
	return sipURI(user, rest)
}

// preloadedRoutes is the route set of a request outside a dialog (RFC 3261 §8.1.1.1).
func preloadedRoutes(t *state.Trunk) []string {
	if t.Proxy == "" {
		return nil
	}
	return []string{"<" + t.Proxy + ";lr>"}
}
