package netns

import (
	"net/netip"
	"testing"
)

// LAN is a bridge with a /24. Hosts are named by the last byte of their address.
type LAN struct {
	ns     Namespace // that holds the bridge
	prefix [3]byte
}

// NewLAN makes a LAN without a router.
func NewLAN(t testing.TB, prefix [3]byte) LAN {
	t.Helper()
	return newBridge(t, New(t), prefix)
}

func newBridge(t testing.TB, ns Namespace, prefix [3]byte) LAN {
	t.Helper()
	// Without its own address a bridge takes the lowest of its ports, which a new host can change.
	ns.Run(t, "ip link add br0 up address 02:00:00:00:00:01 type bridge forward_delay 0")
	return LAN{ns, prefix}
}

// Addr returns the address of a host.
func (l LAN) Addr(host int) netip.Addr {
	return netip.AddrFrom4([4]byte{l.prefix[0], l.prefix[1], l.prefix[2], byte(host)})
}

// NewHost makes a namespace whose eth0 is on the LAN.
func (l LAN) NewHost(t testing.TB, host int) Namespace {
	t.Helper()
	ns := New(t)
	l.Connect(t, ns, "eth0", host)
	return ns
}

// Connect gives a namespace an interface on the LAN. It gets no link-local IPv6
// address, which would appear a moment later, as a change of the network.
func (l LAN) Connect(t testing.TB, ns Namespace, device string, host int) {
	t.Helper()
	ns.Run(t, "ip link add %s type veth peer name port%d netns %s", device, host, l.ns.path())
	ns.Run(t, "ip link set %s addrgenmode none", device)
	ns.Run(t, "ip link set %s up", device)
	l.ns.Run(t, "ip link set port%d master br0 up", host)
	ns.Run(t, "ip addr add %v/24 dev %s", l.Addr(host), device)
}

// Unplug takes the carrier from a host, which keeps its address and routes.
func (l LAN) Unplug(t testing.TB, host int) {
	t.Helper()
	l.ns.Run(t, "ip link set port%d down", host)
}

// Silence drops every packet from and to a host, which keeps its carrier.
func (l LAN) Silence(t testing.TB, host int) {
	t.Helper()
	l.ns.Run(t, "ip link set port%d nomaster", host)
}

// Plug undoes Unplug and Silence.
func (l LAN) Plug(t testing.TB, host int) {
	t.Helper()
	l.ns.Run(t, "ip link set port%d master br0 up", host)
}

// NewTap adds a tap device for a virtual machine, which must run in the returned namespace.
func (l LAN) NewTap(t testing.TB, device string, mtu int) Namespace {
	t.Helper()
	l.ns.Run(t, "ip tuntap add %s mode tap", device)
	l.ns.Run(t, "ip link set %s mtu %d master br0 up", device, mtu)
	return l.ns
}
