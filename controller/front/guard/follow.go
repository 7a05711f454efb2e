package guard

import (
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/state"
)

// follower keeps the rules those of the cluster state.
type follower struct {
	last atomic.Pointer[state.State] // that the rules were taken from
	mu   sync.Mutex                  // held while they are
}

// Follow takes the operator's rules of a state, if they may be others than before.
func (g *Guard) Follow(st *state.State) {
	f := &g.follower
	if last := f.last.Load(); last != nil && st.SameTopology(last) {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	last := f.last.Load()
	if last != nil && st.Index() < last.Index() {
		return // a reader that began before another one
	}
	f.last.Store(st.Topology())
	if last != nil && st.SameBans(last) && st.SameNodes(last) && slices.Equal(last.TrustedPeers(), st.TrustedPeers()) {
		return
	}
	var rules []Rule
	for b := range st.Bans() {
		if b.Web { // a phone may share the visitor's address
			continue
		}
		rule := Rule{Prefix: b.Prefix, Allow: b.Allow}
		if b.Until != 0 {
			rule.Until = time.Unix(b.Until, 0)
		}
		rules = append(rules, rule)
	}
	for _, peer := range st.TrustedPeers() {
		rules = append(rules, Rule{Prefix: peer, Allow: true})
	}
	g.SetRules(rules, addresses(st))
}

// addresses are those of the cluster's nodes.
func addresses(st *state.State) []netip.Addr {
	var own []netip.Addr
	for n := range st.Nodes() {
		if n.Service.IsValid() {
			own = append(own, n.Service)
		}
		if n.Service6.IsValid() {
			own = append(own, n.Service6)
		}
		if a, err := netip.ParseAddrPort(n.ClusterAddr); err == nil {
			own = append(own, a.Addr())
		}
	}
	return own
}
