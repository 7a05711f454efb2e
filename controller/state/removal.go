package state

// RemovalSetting, followed by a node's name, marks a node that is drained for its removal.
// The member stays active until the node is empty, so the wait holds up no other change.
const RemovalSetting = "removal."

// The values of RemovalSetting.
const (
	RemovalGraceful = "graceful"
	RemovalForced   = "forced" // does not wait for the phones that use the service address
)

// StatusOf is the status that operators see: a node is leaving from its drain on.
func (s *State) StatusOf(node string) MemberStatus {
	if _, marked := s.Setting(RemovalSetting + node); marked {
		return MemberLeaving
	}
	member, _ := s.membership.Member(node)
	return member.Status
}

// Leaving reports whether the removal of a node has begun and is not complete.
func (s *State) Leaving(node string) bool { return s.StatusOf(node) == MemberLeaving }
