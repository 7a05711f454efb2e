package webcall

import (
	"context"
	"encoding/hex"
	"maps"
	"net/netip"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/role"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
)

// Without webcall.server, the proxies call the users and groups of their own cluster as a subscriber
// that they add themselves. Its password follows from the cluster's secret.

// ownUser is the user part of that subscriber.
const ownUser = api.WebCallUser

// ownIdentity returns the identity that an agent has in the proxy's own cluster, or "".
func (c Config) ownIdentity(st *state.State, agent string) string {
	plan := dialPlanOf(st)
	if c.SIP.Server != "" && plan.AgentTargets("sip:" + ownUser + "@" + c.SIP.Server)[0] == "" { // another system has the calls
		return ""
	}
	return plan.AgentIdentity(agent)
}

// ownAgents returns those that have an ownIdentity.
func (c Config) ownAgents(st *state.State) []string {
	return slices.DeleteFunc(allAgents(st), func(agent string) bool { return c.ownIdentity(st, agent) == "" })
}

// isOwnNumber reports whether an agent is a ring group or another number of the cluster that is no user.
func (c Config) isOwnNumber(st *state.State, agent string) bool {
	identity := c.ownIdentity(st, agent)
	return identity != "" && !dialplan.HasUser(st, identity)
}

// ringsNobody reports whether the cluster knows that a call to an agent would ring no phone.
func (c Config) ringsNobody(st *state.State, agent string) bool {
	identity := c.ownIdentity(st, agent)
	return identity != "" && !dialPlanOf(st).ReachabilityOf(identity).Rings
}

// isListedOutside reports whether a group names a URI whose host is not the cluster.
func isListedOutside(st *state.State, uri string) bool {
	listed := slices.ContainsFunc(st.AgentGroups(), func(g state.AgentGroup) bool { return g.Voicemail == uri || slices.Contains(g.Agents, uri) })
	return listed && dialPlanOf(st).AgentTargets(uri)[0] == ""
}

// account returns the SIP settings that apply now.
func (c Config) account(st *state.State) SIP {
	if c.SIP.Server != "" || len(c.ownAgents(st)) == 0 {
		return c.SIP
	}
	domain := dialPlanOf(st).Domain
	return SIP{
		Port: c.SIP.Port, Server: c.ownEntry(st).String(), Transport: sipmsg.UDP, Register: true, own: true,
		User: ownUser, AuthUser: ownUser + "@" + domain, Domain: domain, Password: hex.EncodeToString(keyFor(st, accountUse)),
	}
}

// ownEntry returns the P-CSCF entry at the node's service address, or else at another node's.
func (c Config) ownEntry(st *state.State) (entry netip.AddrPort) {
	for n := range st.Nodes() {
		for _, a := range []netip.Addr{n.Service, n.Service6} {
			if a.IsValid() && a.Is4() == c.Address.Is4() && (!entry.IsValid() || n.Name == c.Node) {
				entry = netip.AddrPortFrom(a, n.P)
			}
		}
	}
	return entry
}

// addSubscriber stores the subscriber of an own account, unless the cluster has it.
func addSubscriber(ctx context.Context, p role.Process, sip SIP) {
	want := state.Subscriber{IMPI: sip.AuthUser, Realm: sip.Domain, Identities: []state.Identity{{URI: "sip:" + sip.AuthUser}}, HA1: state.HA1{}}
	for _, a := range digest.Algorithms {
		want.HA1[string(a)] = digest.HA1(a, want.IMPI, want.Realm, sip.Password)
	}
	if stored, _ := p.State().Subscriber(want.IMPI); maps.Equal(stored.HA1, want.HA1) {
		return
	}
	attempt, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	_, _ = p.Propose(attempt, state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{want}}}) // else the registration fails
}

// release ends a call in the cluster, whose S-CSCFs may be failing over too.
func (g *group) release(callID string) {
	ctx, cancel := context.WithTimeout(g.ctx, 30*time.Second)
	defer cancel()
	for again := true; again; {
		_, failed := release.Client(g.env.Query).End(ctx, g.env.State(), release.Order{CallID: release.Listed(callID), Cause: release.ProxyFailed})
		if again = len(failed) > 0; again {
			again = sleep(ctx, time.Second)
		}
	}
}
