//go:build integration || soak

package rtpbpf

import (
	"errors"
	"net/netip"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"bellwether/ha/lease"
	"bellwether/media/relay/offload"
	"bellwether/packaging/eventually"
)

func TestNothingIsForwardedAfterTheLease(t *testing.T) {
	eachBed(t, func(b *bed) {
		await := func(forwarded bool) {
			eventually.NoError(b, hang, func() error {
				if b.forwards(b.next()) != forwarded {
					return errors.New("the kernel does not follow the lease")
				}
				return nil
			})
		}
		held := *b.lease.Load()
		b.lease.Store(&offload.Lease{Scope: held.Scope, Until: lease.Now()})
		await(false)
		b.lease.Store(new(held))
		await(true)

		held.Addresses = held.Addresses[:1]
		b.lease.Store(&held)
		b.wantReport(errScope)
		if b.wantSocket(); b.arm() || b.table.Add(b.route) != nil {
			b.Fatal("a lost address still has entries")
		}
	})
}

func TestTheHelperRefusesWhatTheNodeCouldNotSend(t *testing.T) {
	eachBed(t, func(b *bed) {
		refused := func(want error, change func(*offload.Route)) {
			b.Helper()
			r := b.route
			r.From = netip.AddrPortFrom(r.From.Addr(), 4002)
			change(&r)
			b.table.Add(r)
			b.wantReport(want)
		}
		at := func(subnet, host int, port uint16) netip.AddrPort {
			return netip.AddrPortFrom(b.addr(subnet, host), port)
		}
		refused(errAbsent, func(r *offload.Route) { r.Out = at(0, 9, 10002) })
		refused(errSocket, func(r *offload.Route) { r.In = at(0, 1, 10004) })
		b.listen(b.node, netip.IPv6Unspecified(), 10006)
		refused(errSocket, func(r *offload.Route) { r.In = at(0, 1, 10006) })
		others, err := b.sockets[b.listen(b.node, b.addr(1, 1), 10008)].SyscallConn()
		must(b, err)
		must(b, others.Control(func(fd uintptr) { must(b, unix.Fchown(int(fd), 4242, 4242)) }))
		refused(errSocket, func(r *offload.Route) { r.Out = at(1, 1, 10008) })
		refused(errNoRoute, func(r *offload.Route) { r.To = r.In })
		refused(errNoRoute, func(r *offload.Route) { r.To = at(5, 2, 5000) })
		if !b.ipv6 {
			refused(errNoRoute, func(r *offload.Route) { r.To = at(1, 255, 5000) })
		}
		b.node.Run(b, "ip tuntap add tun0 mode tun")
		b.node.Run(b, "ip link set tun0 up")
		b.node.Run(b, "ip route add %v dev tun0", b.addr(5, 2))
		refused(errDevice, func(r *offload.Route) { r.To = at(5, 2, 5000) })
		b.wantKernel()
	})
}

func TestStreamsFollowTheNetwork(t *testing.T) {
	eachBed(t, func(b *bed) {
		callee := b.route.To.Addr()
		b.node.Run(b, "ip route add %v via %v mtu lock 1100", callee, b.addr(0, 2))
		b.wantReport(nil)
		if b.wantKernel(); b.forwards(append(b.next(), make([]byte, 1000)...)) {
			b.Fatal("the kernel forwarded a packet above the route's MTU")
		}
		b.node.Run(b, "ip route del %v", callee)
		b.wantReport(nil)

		b.node.Run(b, "ip xfrm policy add dst %v dir out tmpl proto esp mode transport", b.addr(1, 3))
		b.node.Run(b, "ip xfrm policy add dst %v dir out tmpl proto esp mode transport", callee)
		if receive(b, b.reports) == nil {
			b.Fatal("a stream bypasses IPsec")
		}
		b.wantSocket()
		b.table.Add(b.route)
		b.wantReport(errIPsec)
		b.node.Run(b, "ip xfrm policy del dst %v dir out", callee)
		b.add()

		for _, n := range []int{1, 0} {
			b.node.Run(b, "ip link del eth%d", n)
			if receive(b, b.reports) == nil {
				b.Fatal("a stream outlives its interface")
			}
			b.connect(n)
			b.wantSocket()
			b.add()
			b.wantKernel()
		}
	})
}

func TestAClosedSocketEndsItsStreamWithoutAWarning(t *testing.T) {
	eachBed(t, func(b *bed) {
		must(b, b.sockets[b.route.Out].Close())
		b.wantReport(errReleased)
		b.wantSocket()
	})
}

func TestARestartKeepsTheFiltersOfOthers(t *testing.T) {
	t.Parallel()
	b := newBed(t, false, true)
	wantFilters := func(ours int) {
		t.Helper()
		out, err := b.node.Command("tc", "filter", "show", "dev", "eth0", "ingress").CombinedOutput()
		if err != nil || strings.Count(string(out), "handle 0xbe11") != ours || !strings.Contains(string(out), "u32") {
			t.Fatalf("want %d of our filters, and the other one: %v\n%s", ours, err, out)
		}
	}
	leaveFilter := func() { // as a killed helper does
		loaded, err := load()
		must(t, err)
		defer loaded.Close()
		c, err := netlink.Dial(unix.NETLINK_ROUTE, nil)
		must(t, err)
		var eth0 unix.IfInfomsg
		_, err = get(c, unix.RTM_GETLINK, eth0, attributes{unix.IFLA_IFNAME: []byte("eth0\x00")}, &eth0)
		must(t, errors.Join(err, addFilter(c, uint32(eth0.Index), loaded.Programs[programName]), c.Close()))
	}
	b.node.Run(t, "tc filter add dev eth0 ingress protocol ip u32 match ip dport 9 0xffff classid 1:1")
	b.stop()
	wantFilters(0)
	b.wantSocket()

	b.node.Do(t, leaveFilter)
	b.start()
	wantFilters(1)
	b.wantKernel()
	b.node.Do(t, func() { must(t, RemoveFilters()) })
	wantFilters(0)
}

func TestAnIdleHelperSendsHeartbeats(t *testing.T) {
	t.Parallel()
	near, far, err := socketPair()
	must(t, err)
	must(t, near.SetReadDeadline(time.Now().Add(hang)))
	served := make(chan error, 1)
	go func() { served <- errors.Join(Serve(t.Context(), far, Options{}), far.Close()) }()
	text := make([]byte, offload.MaxMessage)
	for _, want := range []string{offload.Greeting, offload.Heartbeat, offload.Heartbeat} {
		n, err := near.Read(text)
		if must(t, err); string(text[:n]) != want {
			t.Fatalf("got %q, want %q", text[:n], want)
		}
	}
	must(t, errors.Join(near.Close(), receive(t, served)))
}

func TestARefusedBPFIsToldToTheNode(t *testing.T) {
	near, far, err := socketPair()
	must(t, err)
	go func() {
		defer func() { _ = far.Close() }()
		runtime.LockOSThread() // the thread ends with the goroutine
		var none [2]unix.CapUserData
		if unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0]) == nil {
			_ = Serve(t.Context(), far, Options{})
		}
	}()
	err = new(offload.Client).Run(t.Context(), near, func() offload.Lease { return offload.Lease{} }, func() { t.Fatal("the program was loaded") })
	if !strings.Contains(err.Error(), "CAP_BPF") {
		t.Fatal(err)
	}
}
