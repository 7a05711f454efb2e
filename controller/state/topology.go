package state

// Topology returns s with only its index, settings, bans, nodes, workers and groups. A cache
// keeps that to compare with later states: s itself would keep outdated subscribers and logs
// in memory, and all of them twice once a snapshot has been installed.
func (s *State) Topology() *State {
	return &State{index: s.index, settings: s.settings, peers: s.peers, bans: s.bans, nodes: s.nodes, workers: s.workers, groups: s.groups}
}

// SameTopology reports, in constant time, whether two states certainly have the same Topology.
func (s *State) SameTopology(other *State) bool {
	return s.index == other.index && s.settings == other.settings && s.SameBans(other) && s.SameNodes(other) && s.SameGroups(other)
}
