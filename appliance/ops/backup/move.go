package backup

import (
	"fmt"
	"net/netip"
	"slices"

	"bellwether/appliance/config"
	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

// Move is a cluster state from which a node continues at the addresses of its configuration.
type Move struct {
	State    *state.State
	Members  state.Membership
	From, To state.Node // the node before and after; equal unless its cluster address has changed
	// Dropped are the service addresses at which no node answers afterwards.
	Dropped []netip.Addr
}

// Moved reports whether the node has another cluster address.
func (m Move) Moved() bool { return m.From != m.To }

// MoveTo adapts a state to a node that may have another cluster address. The other nodes can then
// join at any address. Unless the node keeps its service address, theirs are dropped as well.
func MoveTo(cfg *config.Config, st *state.State) (Move, error) {
	from, known := st.Node(cfg.Node.Name)
	if !known || from.ClusterAddr == cfg.Cluster.Address.String() || !st.Membership().Admits(from.Name) {
		members, err := Members(cfg, st)
		return Move{State: st, Members: members}, err
	}
	if from.Witness() != cfg.Witness() {
		return Move{}, fmt.Errorf("node %s is a witness in only one of the cluster state and %s; correct sip.address and workers there", from.Name, cfg.File)
	}
	m := Move{From: from, To: from}
	m.To.ClusterAddr, m.To.Service, m.To.Service6 = cfg.Cluster.Address.String(), cfg.SIP.Address, cfg.SIP.Address6
	var cmds []state.Command
	if m.To.Service != from.Service || from.Witness() {
		cmds = m.dropServices(st)
	}
	cmds = append(cmds, state.Command{PutNode: &m.To})
	var err error
	if m.Members, err = movedMembers(cfg, st); err != nil {
		return m, fmt.Errorf("move node %s to %s: %w; choose another address", from.Name, m.To.ClusterAddr, err)
	}
	if m.Members.Revision > 0 {
		cmds = append(cmds, state.Command{PutMembership: &m.Members})
	}
	var results []state.Result
	m.State, results = st.Apply(st.Index()+1, cmds)
	for _, r := range results {
		if err := r.Check(); err != nil {
			return m, fmt.Errorf("move node %s to %s: %w", from.Name, m.To.ClusterAddr, err)
		}
	}
	return m, nil
}

// dropServices takes the service addresses from the other nodes, and brings the node's own home.
func (m *Move) dropServices(st *state.State) []state.Command {
	own := m.From.Name
	cmds := []state.Command{{MoveAddress: &state.MoveAddress{Node: own, From: st.Holder(own), To: own}}}
	for n := range st.Nodes() {
		for _, a := range []netip.Addr{n.Service, n.Service6} {
			if a.IsValid() && a != m.To.Service && a != m.To.Service6 {
				m.Dropped = append(m.Dropped, a)
			}
		}
		if n.Name != own {
			n.Service, n.Service6 = netip.Addr{}, netip.Addr{}
			cmds = append(cmds, state.Command{PutNode: &n})
		}
	}
	return cmds
}

func movedMembers(cfg *config.Config, st *state.State) (state.Membership, error) {
	m := st.Membership()
	if m.Revision == 0 { // a new configuration need not list the other nodes
		listed := cfg.InitialMembership()
		all := slices.Clone(listed.Members)
		for n := range st.Nodes() {
			if _, ok := listed.Member(n.Name); !ok {
				all = append(all, state.Member{Name: n.Name, Addr: n.ClusterAddr})
			}
		}
		if m = membership.Initial(all); len(all) == 1 {
			return m, nil
		}
		m.Voters = min(m.Voters|1, state.MaxVoters)
	}
	return membership.Change(func(m *state.Membership) error {
		for i, member := range m.Members {
			n, registered := st.Node(member.Name)
			// Otherwise cluster.controllers has the member's new address.
			m.Members[i].Replaced = member.Replaced || !registered || n.ClusterAddr == member.Addr
		}
		return membership.SetAddress(cfg.Node.Name, cfg.Cluster.Address.String())(m)
	}).Apply(m)
}
