package webcall

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/controller/state"
)

const rebindInterval = 250 * time.Millisecond

// serviceAddresses returns those of a node's service addresses at which balancers listen.
// One that is also the node's cluster address cannot move.
func (c Config) serviceAddresses(n state.Node) []netip.Addr {
	if !c.OnServiceAddresses {
		return nil
	}
	fixed, _ := netip.ParseAddrPort(n.ClusterAddr)
	return slices.DeleteFunc([]netip.Addr{n.Service, n.Service6}, func(a netip.Addr) bool {
		return !a.IsValid() || a == fixed.Addr() || a == c.Address
	})
}

// followServiceAddresses keeps the balancer's port open at the service addresses of all nodes
// until ctx ends. The kernel delivers to those that the machine has, so the port is there at
// the moment at which an address arrives. Only on loopback must a node wait for its turn.
func (s site) followServiceAddresses(ctx context.Context, accept func(net.Listener)) {
	listeners, failures := map[netip.Addr]net.Listener{}, map[netip.Addr]int{}
	keep := func(wanted []netip.Addr) {
		for a, l := range listeners {
			if !slices.Contains(wanted, a) {
				_ = l.Close()
				delete(listeners, a)
			}
		}
	}
	defer keep(nil)
	for running := true; running; running = sleep(ctx, rebindInterval) {
		st := s.state()
		var wanted []netip.Addr
		for n := range st.Nodes() {
			for _, a := range s.cfg().serviceAddresses(n) {
				if !a.IsLoopback() || st.Holder(n.Name) == s.cfg().Node {
					wanted = append(wanted, a)
				}
			}
		}
		keep(wanted)
		for _, a := range wanted {
			if listeners[a] != nil {
				continue
			}
			const lasting = 8 // attempts; the last holder may be on this machine
			if l, err := listenAhead(ctx, netip.AddrPortFrom(a, s.cfg().BalancerPort)); err == nil {
				listeners[a] = l
				delete(failures, a)
				go accept(l)
			} else if failures[a]++; failures[a] == lasting {
				s.log.Error("open webcall.balancer_port at a service address; retrying", "err", err)
			}
		}
	}
}

// listenAhead opens a port at an address that the machine need not have yet.
func listenAhead(ctx context.Context, at netip.AddrPort) (net.Listener, error) {
	config := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		var refused error
		err := raw.Control(func(fd uintptr) { refused = unix.SetsockoptInt(int(fd), unix.SOL_IP, unix.IP_FREEBIND, 1) }) // also for IPv6
		return cmp.Or(err, refused)
	}}
	config.SetMultipathTCP(false) // older kernels lack the option there
	return config.Listen(ctx, "tcp", at.String())
}
