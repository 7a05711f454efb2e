package netns

import (
	"net/netip"
	"os"
	"sync"
	"testing"
)

// gateway is the router of a NAT, as a host of its private LAN.
const gateway = 254

// NAT is a router that masquerades a private LAN, and lets only replies in.
type NAT struct {
	Public  netip.Addr
	Private LAN
	Router  Namespace // its eth0 is on the public LAN
}

// NewNAT puts a router on the public LAN. flags are those of nft's masquerade.
func NewNAT(t testing.TB, public LAN, host int, private [3]byte, flags string) NAT {
	t.Helper()
	router := public.NewHost(t, host)
	n := NAT{public.Addr(host), newBridge(t, router, private), router}
	router.Run(t, "ip addr add %v/24 dev br0", n.Private.Addr(gateway))
	router.Do(t, func() { must(t, os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0)) })
	router.Run(t, `nft table ip nat {
		chain pre { type nat hook prerouting priority dstnat; };
		chain post { type nat hook postrouting priority srcnat; oifname eth0 masquerade %s; };
		chain in { type filter hook input priority filter; iifname eth0 drop; };
	}`, flags)
	return n
}

// NewHost makes a namespace behind the NAT.
func (n NAT) NewHost(t testing.TB, host int) Namespace {
	t.Helper()
	ns := New(t)
	n.Connect(t, ns, "eth0", host)
	return ns
}

// Connect gives a namespace an interface behind the NAT, and its default route.
func (n NAT) Connect(t testing.TB, ns Namespace, device string, host int) {
	t.Helper()
	n.Private.Connect(t, ns, device, host)
	ns.Run(t, "ip route replace default via %v", n.Private.Addr(gateway))
}

// Map gives a host an address of the public LAN, with all its ports: a 1:1 NAT.
func (n NAT) Map(t testing.TB, host int, public netip.Addr) {
	t.Helper()
	n.Router.Run(t, "ip addr add %v/24 dev eth0", public)
	n.Router.Run(t, "nft add rule ip nat pre iifname eth0 ip daddr %v dnat to %v", public, n.Private.Addr(host))
	n.Router.Run(t, "nft insert rule ip nat post oifname eth0 ip saddr %v snat to %v", n.Private.Addr(host), public)
}

// ForgetMappings drops the mappings of masquerade, as a router does that restarts.
func (n NAT) ForgetMappings(t testing.TB) {
	t.Helper()
	n.Router.Run(t, "ip link set eth0 down") // masquerade flushes them with the link
	n.Router.Run(t, "ip link set eth0 up")
}

// Block drops the packets to the public LAN that an nft expression matches, until
// lift is called or the test ends. One Block holds at a time.
func (n NAT) Block(t testing.TB, match string) (lift func()) {
	t.Helper()
	n.Router.Run(t, "nft table ip firewall { chain out { type filter hook forward priority filter; oifname eth0 %s drop; }; }", match)
	lift = sync.OnceFunc(func() { n.Router.Run(t, "nft delete table ip firewall") })
	t.Cleanup(lift)
	return lift
}
