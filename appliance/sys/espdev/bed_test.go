//go:build integration || soak

package espdev

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/test/e2e/netns"
	"bellwether/controller/front/esp"
	"bellwether/cscf/ipsec"
)

const hang = time.Minute

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func sysctl(t testing.TB, ns netns.Namespace, key, value string) {
	ns.Do(t, func() { must(t, os.WriteFile("/proc/sys/net/"+key, []byte(value), 0)) })
}

type event struct {
	id      ipsec.ID
	payload []byte
	conn    net.Conn
}

// host is a namespace with a gateway.
type host struct {
	*esp.Gateway
	ns     netns.Namespace
	addr   netip.Addr
	events chan event
}

func (h *host) Datagram(id ipsec.ID, b []byte)   { h.events <- event{id: id, payload: bytes.Clone(b)} }
func (h *host) Accepted(id ipsec.ID, c net.Conn) { h.events <- event{id: id, conn: c} }

func (h *host) start(t testing.TB, open func() (esp.Device, error)) {
	h.ns.Do(t, func() {
		d, err := open()
		must(t, err)
		h.Gateway, err = esp.New(d, h, slog.Default())
		must(t, err)
	})
	t.Cleanup(h.Close)
	h.listen(t, h.addr)
}

func (h *host) listen(t testing.TB, addrs ...netip.Addr) {
	h.ns.Do(t, func() { must(t, h.Listen(addrs)) })
}

func (h *host) next(t testing.TB, id ipsec.ID) (e event) {
	t.Helper()
	select {
	case e = <-h.events:
	case <-time.After(hang):
	}
	if e.id != id {
		t.Fatalf("got %v, want something of the set %d; %+v", e, id, h.Stats())
	}
	return e
}

func random(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b)
	return b
}

func (h *host) tell(t testing.TB, to *host, id ipsec.ID, size int) {
	t.Helper()
	want := random(size)
	must(t, h.Send(id, want))
	if got := to.next(t, id).payload; !bytes.Equal(got, want) {
		t.Fatalf("sent %d bytes, and %d others came", size, len(got))
	}
}

func (h *host) connect(t testing.TB, to *host, id ipsec.ID) (near, far net.Conn) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), hang)
	defer cancel()
	var err error
	h.ns.Do(t, func() { near, err = h.Dial(ctx, id) })
	must(t, err)
	far = to.next(t, id).conn
	must(t, errors.Join(near.SetDeadline(time.Now().Add(hang)), far.SetDeadline(time.Now().Add(hang))))
	exchange(t, near, far)
	return near.(*net.TCPConn), far.(*net.TCPConn)
}

func exchange(t testing.TB, a, b net.Conn) {
	t.Helper()
	for from, to := range map[net.Conn]net.Conn{a: b, b: a} {
		want, got := random(20_000), make([]byte, 20_000)
		_, err := from.Write(want)
		must(t, err)
		if _, err = io.ReadFull(to, got); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("other bytes came: %v", err)
		}
	}
}

func wantReset(t testing.TB, c net.Conn) {
	t.Helper()
	_, err := c.Write([]byte("x"))
	if err == nil {
		_, err = c.Read(make([]byte, 1))
	}
	if !errors.Is(err, syscall.ECONNRESET) && !errors.Is(err, syscall.EPIPE) {
		t.Fatalf("want a reset, got %v", err)
	}
	must(t, c.Close())
}

// bed is a node, and a handset that is a second gateway with the mirror image of each set.
type bed struct{ node, phone *host }

// newBed has strict rp_filter, the least MTU, and addresses that the kernel would not choose as sources.
func newBed(t testing.TB, first string) bed {
	lan, addr := netns.NewLAN(t, [3]byte{192, 0, 2}), netip.MustParseAddr(first)
	var hosts [2]*host
	for n := range hosts {
		h := &host{ns: lan.NewHost(t, n+1), addr: addr, events: make(chan event, 16)}
		sysctl(t, h.ns, "ipv4/conf/all/rp_filter", "1")
		h.ns.Run(t, "ip link set eth0 mtu 1280")
		h.start(t, Open)
		if addr.Is4() {
			h.ns.Run(t, "ip addr add %v/24 dev eth0", addr)
		} else {
			h.ns.Run(t, "ip addr add 2001:db8::%d/64 dev eth0 nodad", n+1)
			h.ns.Run(t, "ip addr add %v/64 dev eth0 nodad preferred_lft 0", addr)
		}
		hosts[n], addr = h, addr.Next()
	}
	return bed{hosts[0], hosts[1]}
}

// No test is parallel: a program that one starts would hold another's closed sockets for a moment.
func bothFamilies(t *testing.T, test func(*testing.T, bed)) {
	for _, first := range []string{"192.0.2.11", "2001:db8::11"} {
		t.Run(first, func(t *testing.T) { test(t, newBed(t, first)) })
	}
}

// agree installs a set at both ends. All sets have the same addresses and ports.
func (b bed) agree(t testing.TB, id ipsec.ID) ipsec.Set {
	end := ipsec.Endpoint{SPIC: uint32(id), SPIS: uint32(id + 1), PortC: ipsec.FirstClientPort, PortS: ipsec.ServerPort}
	s := ipsec.Set{
		Local: b.node.addr, Remote: b.phone.addr, PCSCF: end, UE: end,
		Alg: ipsec.SHA1, Ealg: ipsec.AES, CK: [16]byte(random(16)), IK: [16]byte(random(16)), Created: time.Now().UnixMilli(),
	}
	s.UE.PortC++
	mirror := s
	mirror.Local, mirror.Remote, mirror.PCSCF, mirror.UE = s.Remote, s.Local, s.UE, s.PCSCF
	must(t, errors.Join(b.node.Put(s, ipsec.Sequence{}), b.phone.Put(mirror, ipsec.Sequence{})))
	return s
}
