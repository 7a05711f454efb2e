package state

// RemovalSetting, followed by a node's name, marks a node that is drained for its removal.
// The member stays active until the node is empty, so the wait holds up no other change.
const RemovalSetting = "removal."

// The values of RemovalSetting.
const (
	RemovalGraceful = "graceful"
	RemovalForced   = "forced" // does not wait for the phones that use the service address
)

// Leaving reports whether the removal of a node has begun and is not complete.
func (s *State) Leaving(node string) bool {
	member, _ := s.membership.Member(node)
	_, marked := s.Setting(RemovalSetting + node)
	return marked || member.Status == MemberLeaving
}
