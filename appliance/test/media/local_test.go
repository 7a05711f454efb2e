//go:build soak

package media

import "testing"

func TestAPhoneOnANodesMachineHearsARelayedPhone(t *testing.T) {
	s := newSite(t)
	local, remote := s.newPhone(t, s.namespaces[0], s.nodes[0].P().String(), ""), s.behindNAT(t, 0, "")
	callBothWays(t, local, remote)
	s.set(t, "media.relay", "always")
	callBothWays(t, local, remote)
}
