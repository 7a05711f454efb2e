//go:build integration || soak

package rtpbpf

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/appliance/test/e2e/netns"
	"bellwether/media/relay/offload"
	"bellwether/packaging/eventually"
)

const (
	hang     = time.Minute
	testSSRC = 0xfedcba98
	testType = 8
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type datagram struct {
	from, to netip.AddrPort
	data     []byte
	control  []unix.SocketControlMessage
}

// bed is a node with a caller at eth0 and a callee at eth1. Both phones are in one namespace.
type bed struct {
	*testing.T
	node, phones netns.Namespace
	ipv6, clsact bool
	route        offload.Route
	sockets      map[netip.AddrPort]*net.UDPConn
	arrived      chan datagram
	reports      chan error
	lease        atomic.Pointer[offload.Lease]
	table        offload.Table
	stop         func()
	entry        offload.Entry
	seq          uint16 // of the last packet that was forwarded
}

func (b *bed) addr(subnet, host int) netip.Addr {
	if b.ipv6 {
		return netip.MustParseAddr(fmt.Sprintf("2001:db8:%d::%d", subnet, host))
	}
	return netip.AddrFrom4([4]byte{10, 77, byte(subnet), byte(host)})
}

func (b *bed) addAddress(ns netns.Namespace, device string, a netip.Addr) {
	if b.ipv6 {
		ns.Run(b, "ip addr add %v/64 dev %s nodad", a, device)
		eventually.NoError(b, hang, func() error { // the kernel adds the local route in the background
			if out, _ := ns.Command("ip", "route", "get", a.String()).Output(); !bytes.HasPrefix(out, []byte("local")) {
				return fmt.Errorf("the route to %v is %s", a, out)
			}
			return nil
		})
	} else {
		ns.Run(b, "ip addr add %v/24 dev %s", a, device)
	}
}

// connect joins the namespaces by ethN, in subnet N.
func (b *bed) connect(n int) {
	device := fmt.Sprint("eth", n)
	b.node.Join(b, b.phones, device)
	b.addAddress(b.node, device, b.addr(n, 1))
	b.addAddress(b.phones, device, b.addr(n, 2))
}

func newBed(t *testing.T, ipv6, clsact bool) *bed {
	b := &bed{
		T: t, node: netns.New(t), phones: netns.New(t), ipv6: ipv6, clsact: clsact, seq: math.MaxUint16 - 2,
		sockets: map[netip.AddrPort]*net.UDPConn{}, arrived: make(chan datagram, 100), reports: make(chan error, 100),
	}
	for _, ns := range []netns.Namespace{b.node, b.phones} {
		// DAD would delay neighbour discovery, and a namespace inherits the machine's rp_filter.
		for _, key := range []string{"ipv6/conf/default/accept_dad", "ipv4/conf/default/rp_filter", "ipv4/conf/all/rp_filter"} {
			ns.Do(t, func() { must(t, os.WriteFile("/proc/sys/net/"+key, []byte("0"), 0)) })
		}
	}
	b.connect(0)
	b.connect(1)
	b.route = offload.Route{
		From: b.listen(b.phones, b.addr(0, 2), 4000), In: b.listen(b.node, b.addr(0, 1), 10000),
		Out: b.listen(b.node, b.addr(1, 1), 10002), To: b.listen(b.phones, b.addr(1, 2), 5000), ClockRate: 8000, DSCP: 46,
	}
	scope := offload.Scope{Addresses: []netip.Addr{b.addr(0, 1), b.addr(1, 1), b.addr(0, 9)}, Low: 10000, High: 19999}
	b.lease.Store(&offload.Lease{Scope: scope, Until: math.MaxInt64})
	b.start()
	return b
}

// eachBed covers both families and both ways to attach.
func eachBed(t *testing.T, test func(*bed)) {
	t.Parallel()
	t.Run("IPv4 clsact", func(t *testing.T) { t.Parallel(); test(newBed(t, false, true)) })
	t.Run("IPv6 tcx", func(t *testing.T) { t.Parallel(); test(newBed(t, true, false)) })
}

func (b *bed) start() {
	b.node.Do(b, func() {
		var err error
		o := Options{Clsact: b.clsact, Report: func(_ offload.Route, err error) { b.reports <- err }}
		b.table, b.stop, err = inProcess(func() offload.Lease { return *b.lease.Load() }, o)
		must(b, err)
	})
	b.Cleanup(b.stop)
	b.add()
}

func (b *bed) add() {
	b.Helper()
	b.entry = b.table.Add(b.route)
	b.wantReport(nil)
	if !b.arm() {
		b.Fatal("a new entry does not start")
	}
}

func (b *bed) arm() bool {
	return b.entry.Start(offload.State{SSRC: testSSRC, PayloadType: testType, Seq: b.seq, Heard: time.Now()})
}

func (b *bed) listen(ns netns.Namespace, a netip.Addr, port uint16) netip.AddrPort {
	at := netip.AddrPortFrom(a, port)
	ns.Do(b, func() {
		conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(at))
		must(b, err)
		b.Cleanup(func() { _ = conn.Close() })
		b.sockets[at] = conn
		go func() {
			for {
				data, oob := make([]byte, 4096), make([]byte, 128)
				n, oobN, _, from, err := conn.ReadMsgUDPAddrPort(data, oob)
				if err != nil {
					return
				}
				control, _ := unix.ParseSocketControlMessage(oob[:oobN])
				b.arrived <- datagram{from, at, data[:n], control}
			}
		}()
	})
	return at
}

func receive[T any](t testing.TB, from <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-from:
	case <-time.After(hang):
		t.Fatalf("no %T came", &v)
	}
	return v
}

func (b *bed) wantReport(want error) {
	b.Helper()
	if got := receive(b, b.reports); !errors.Is(got, want) {
		b.Fatalf("the helper reports %v, want %v", got, want)
	}
}

// next returns the packet that continues the stream.
func (b *bed) next() []byte {
	p := binary.BigEndian.AppendUint16([]byte{0x80, testType}, b.seq+1)
	p = binary.BigEndian.AppendUint64(p, testSSRC)
	return append(p, bytes.Repeat([]byte{0xd5}, 160)...)
}

func (b *bed) send(from netip.AddrPort, packet []byte) {
	b.Helper()
	_, err := b.sockets[from].WriteToUDPAddrPort(packet, b.route.In)
	must(b, err)
}

// forwarded waits for a packet, and tells whether it reached the callee or the relay's socket.
func (b *bed) forwarded(packet []byte) bool {
	b.Helper()
	got := receive(b, b.arrived)
	forwarded := got.from == b.route.Out && got.to == b.route.To
	if !bytes.Equal(got.data, packet) || !forwarded && got.to != b.route.In {
		b.Fatalf("sent %x, and got %x from %v at %v", packet, got.data, got.from, got.to)
	}
	if forwarded {
		b.seq++
	}
	return forwarded
}

func (b *bed) forwards(packet []byte) bool {
	b.Helper()
	b.send(b.route.From, packet)
	return b.forwarded(packet)
}

func (b *bed) wantKernel() {
	b.Helper()
	if !b.forwards(b.next()) {
		b.Fatal("the next packet reached the relay's socket")
	}
}

func (b *bed) wantSocket() {
	b.Helper()
	if b.forwards(b.next()) {
		b.Fatal("the kernel forwarded the next packet")
	}
}
