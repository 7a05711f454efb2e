package netns

import "testing"

// Join links two namespaces by a veth pair, whose ends have the same name and no address.
func (ns Namespace) Join(t testing.TB, other Namespace, device string) {
	t.Helper()
	ns.Run(t, "ip link add %s type veth peer name %[1]s netns %s", device, other.path())
	for _, end := range []Namespace{ns, other} {
		end.Run(t, "ip link set %s up", device)
	}
	for _, end := range []Namespace{ns, other} {
		end.Run(t, "ip link show %s", device) // has the kernel act on the carrier now, not up to a second later
	}
}
