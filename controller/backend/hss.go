package backend

import (
	"cmp"
	"context"

	"bellwether/controller/api"
	"bellwether/controller/monitor"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service/adminquery"
)

// HSSPeers lists the Diameter peers as the worker processes last reported them.
func (s *Backend) HSSPeers(context.Context) (api.HSSPeers, error) {
	reports := s.cfg.Hub.Picture().Reports
	out := api.HSSPeers{Peers: []api.HSSPeer{}}
	for _, r := range reports {
		if r.Diameter != nil {
			out.Host, out.Refused = r.Diameter.Host, out.Refused+r.Diameter.Refused
		}
	}
	for _, p := range monitor.DiameterPeers(reports) {
		out.Peers = append(out.Peers, api.HSSPeer{
			Host: p.Host, Role: p.Role, State: string(p.State), Since: p.Since.UTC(), Node: p.Node, Address: p.Address, Error: p.Error,
			Sent: p.Sent, Received: p.Received, Unanswered: p.Unanswered, Invalid: p.Invalid,
		})
	}
	return out, nil
}

// ProbeHSS has the process with the Diameter connections ask the outside HSS.
func (s *Backend) ProbeHSS(ctx context.Context, identity, impi string) (api.HSSProbe, error) {
	st := s.cfg.Controller.State()
	aor, err := resolveIdentity(st, s.home(), identity)
	if err != nil {
		return api.HSSProbe{}, err
	}
	if !s.hasOutsideHSS(ctx) {
		return api.HSSProbe{}, api.Errorf(api.NotFound, "no running node has an outside HSS").
			Advise("list one at diameter.peers; for a local subscriber, see 'bellwether subscriber show'")
	}
	owner, stored := st.PrivateIdentity(aor)
	out := api.HSSProbe{Identity: aor, Local: stored && !st.External(owner)}
	if home.BareMSISDN(aor) { // Open5GS would bar the number, as the first identity of its SIM
		owner = ""
	}
	out.Steps, err = role.Ask(ctx, s.cfg.Hub.Role(st.DiameterGroup().ID), adminquery.ProbeHSS, adminquery.Identities{IMPU: aor, IMPI: cmp.Or(impi, owner)})
	if err != nil {
		return out, api.Errorf(api.Unavailable, "the node with the Diameter connections does not answer: %v", err).
			Advise("see bellwether status, then try again")
	}
	return out, nil
}
