package backup

import (
	"fmt"

	"bellwether/appliance/config"
	"bellwether/appliance/trust/identity"
	"bellwether/controller/state"
)

// Members returns the membership with which a node would continue from a state, or an error
// if the node cannot.
func Members(cfg *config.Config, st *state.State) (state.Membership, error) {
	m := st.Membership()
	if m.Revision > 0 {
		if own, _ := m.Member(cfg.Node.Name); own.Addr != cfg.Cluster.Address.String() || own.Status != state.MemberActive {
			return m, fmt.Errorf("node %s at %s is not an active member in this cluster state; use a node that is", cfg.Node.Name, cfg.Cluster.Address)
		}
		return m, nil
	}
	m = cfg.InitialMembership()
	saved, _ := identity.SavedMembers(cfg.Node.DataDir) // a damaged file is about to be replaced
	for n := range st.Nodes() {
		if _, listed := m.Member(n.Name); !listed && saved.Revision > 0 {
			return m, fmt.Errorf("this cluster state is from before node %s joined; use a node that founded the cluster, such as %s", cfg.Node.Name, n.Name)
		}
	}
	return m, nil
}

// SettleMembers saves the membership of the backup, unless the node has a later one.
func (b Backup) SettleMembers(dataDir string) error {
	if saved, err := identity.SavedMembers(dataDir); err == nil && saved.Revision >= b.State.Membership().Revision {
		return nil
	}
	return identity.SaveMembers(dataDir, b.State.Membership())
}
