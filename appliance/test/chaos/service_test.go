//go:build soak

package chaos

import (
	"slices"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e/testcall"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/packaging/eventually"
)

// trunkNode returns the index of the node whose address the trunk uses.
func (s *site) trunkNode() int {
	trunk, err := s.Nodes[0].Admin.Trunk(s.Context(), "acme")
	s.must(err)
	return slices.IndexFunc(s.Nodes, func(n *localcluster.Node) bool { return slices.Contains(trunk.Addresses, n.P().String()) })
}

// drop gives a node's firewall one rule.
func (s *site) drop(node int, hook, match string) (repair func()) {
	s.hosts[node].Run(s.t, "nft table inet firewall { chain mistake { type filter hook %s priority filter; %s drop; }; }", hook, match)
	return func() { s.hosts[node].Run(s.t, "nft delete table inet firewall") }
}

func (s *site) blockPort(node int) (repair func()) { return s.drop(node, "input", "udp dport 5060") }

// loseRoute takes a node's route to the provider away.
func (s *site) loseRoute(node int) (repair func()) {
	s.hosts[node].Run(s.t, "ip route add blackhole %v", s.phones.Addr(providerAt))
	return func() { s.hosts[node].Run(s.t, "ip route del blackhole %v", s.phones.Addr(providerAt)) }
}

// loseProvider drops what the provider sends to a node, of which the kernel knows nothing.
func (s *site) loseProvider(node int) (repair func()) {
	return s.drop(node, "input", "ip saddr "+s.phones.Addr(providerAt).String())
}

// recovery returns what 'bellwether recover' would do at a node.
func (s *site) recovery(n *localcluster.Node) api.Recovery {
	p, err := n.Admin.Plan(s.Context(), api.PlanRequest{Kind: api.Recover})
	s.must(err)
	return *p.Recovery
}

// The provider is down for all nodes, and back, five times, while a phone dials 112.
func TestATrunkStaysWhileItsProviderIsDown(t *testing.T) {
	m := newMeter(openSite(t, siteOptions{nodes: 3}))
	trunk, err := m.Nodes[0].Admin.Trunk(t.Context(), "acme")
	m.must(err)
	trunk.ProbeSeconds = state.DefaultProbeSeconds
	_, err = m.Nodes[0].Admin.PutTrunk(t.Context(), api.TrunkChange{Settings: trunk.TrunkSettings, Replace: true})
	m.must(err)
	calls := testcall.New(t.Context(), m.paths[1:2])
	defer calls.Close()
	for round := range 5 {
		var repairs []func()
		for node := range m.Nodes {
			repairs = append(repairs, m.loseProvider(node))
		}
		calls.Dial(3*time.Second, time.Duration(3+4*round)*time.Second)
		for _, n := range m.Nodes {
			if r := m.recovery(n); r.Action != api.RecoverByRepair {
				t.Errorf("112 fails, and %s says %+v", n.Name, r)
			}
		}
		for _, repair := range slices.Backward(repairs) {
			repair()
		}
		eventually.True(t, callTimeout, "all is well", func() bool { return m.recovery(m.Nodes[0]).Action == api.RecoverNothing }, func() any { return m.recovery(m.Nodes[0]) })
		st, err := m.status(m.Nodes[0])
		m.must(err)
		for _, n := range st.Nodes {
			if n.Holder != "" { // it would stay there for a minute
				t.Fatalf("%s holds the address of %s", n.Holder, n.Name)
			}
		}
		m.must(wait(t.Context(), 10*time.Second)) // for the next comparison
	}
}
