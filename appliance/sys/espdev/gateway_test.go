//go:build integration || soak

package espdev

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"

	"bellwether/controller/front/esp"
	"bellwether/controller/front/esp/packet"
	"bellwether/cscf/ipsec"
	"bellwether/packaging/eventually"
)

const first, second ipsec.ID = 256, 258

func TestUDPAndTCPPassBothWays(t *testing.T) {
	bothFamilies(t, func(t *testing.T, b bed) {
		b.agree(t, first)
		for _, size := range []int{0, 1, 4000, packet.MaxDatagram} {
			b.phone.tell(t, b.node, first, size)
			b.node.tell(t, b.phone, first, size)
		}
		up, accepted := b.phone.connect(t, b.node, first)
		if got, want := accepted.RemoteAddr().String(), up.LocalAddr().String(); got != want {
			t.Errorf("accepted from %s, want %s", got, want)
		}
		down, _ := b.node.connect(t, b.phone, first)
		if s := b.node.Stats(); s.Dropped[ipsec.ClearText] != 0 || s.Sent == 0 || s.Received == 0 {
			t.Errorf("%+v", s)
		}
		// From here on the handset's kernel may acknowledge in clear: during an IPv4 handshake,
		// its answer to a segment of the last connection ignores the interface of the listener.
		for range 3 {
			must(t, down.Close())
			down, _ = b.node.connect(t, b.phone, first)
		}
		b.node.listen(t, b.node.addr)
		exchange(t, up, accepted)
	})
}

func TestIPv6FitsABearerWithASmallerMTU(t *testing.T) {
	b := newBed(t, "2001:db8::11")
	b.node.ns.Run(t, "ip link set eth0 mtu 1500")
	b.node.tell(t, b.phone, b.agree(t, first).ID(), 4000)
}

func TestSetsWithTheSamePortsKeepTheirOwnConnections(t *testing.T) {
	bothFamilies(t, func(t *testing.T, b bed) {
		b.agree(t, first)
		up1, accepted1 := b.phone.connect(t, b.node, first)
		dialled1, down1 := b.node.connect(t, b.phone, first)
		b.agree(t, second)
		up2, accepted2 := b.phone.connect(t, b.node, second)
		dialled2, down2 := b.node.connect(t, b.phone, second)
		exchange(t, up1, accepted1)
		exchange(t, down1, dialled1)

		b.node.Delete(first)
		for _, c := range []net.Conn{accepted1, dialled1} {
			if _, err := c.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
				t.Errorf("a connection of the deleted set: %v", err)
			}
		}
		wantReset(t, up1)
		wantReset(t, down1)
		if err := b.node.Send(first, nil); !errors.Is(err, esp.ErrNoSA) {
			t.Errorf("sending by the deleted set: %v", err)
		}
		exchange(t, up2, accepted2)
		exchange(t, down2, dialled2)
	})
}

func TestAHandsetGoesOnAfterARestartAndAfterTheAddressCameBack(t *testing.T) {
	bothFamilies(t, func(t *testing.T, b bed) {
		s := b.agree(t, first)
		up, _ := b.phone.connect(t, b.node, first)
		_, down := b.node.connect(t, b.phone, first)

		b.node.Close()
		last := b.node.Reports()[0].Sequence
		b.node.start(t, Open)
		must(t, b.node.Put(s, last))
		b.node.tell(t, b.phone, first, 100)
		wantReset(t, up)
		wantReset(t, down)
		up, _ = b.phone.connect(t, b.node, first)
		b.node.connect(t, b.phone, first)

		b.node.listen(t)
		if err := b.node.Send(first, nil); !errors.Is(err, esp.ErrNoSA) {
			t.Errorf("sending without the address: %v", err)
		}
		b.node.listen(t, b.node.addr)
		b.node.connect(t, b.phone, first) // over the handset's stale connection
		wantReset(t, up)
		b.phone.tell(t, b.node, first, 100)
	})
}

func TestClearTextIsCountedAndReachesNothing(t *testing.T) {
	bothFamilies(t, func(t *testing.T, b bed) {
		s := b.agree(t, first)
		b.phone.Close() // frees its ports
		from := netip.AddrPortFrom(s.Remote, s.UE.PortC)
		for _, port := range []uint16{ipsec.ServerPort, ipsec.FirstClientPort, ipsec.FirstClientPort + ipsec.ClientPorts - 1} {
			to, before := netip.AddrPortFrom(s.Local, port), b.node.Stats().Dropped[ipsec.ClearText]
			b.phone.ns.Do(t, func() {
				d := net.Dialer{Timeout: hang}
				if _, err := d.DialTCP(t.Context(), "tcp", from, to); !errors.Is(err, syscall.ECONNREFUSED) {
					t.Errorf("connecting to %v: %v", to, err)
				}
				c, err := d.DialUDP(t.Context(), "udp", from, to)
				must(t, err)
				_, err = c.Write([]byte("hello"))
				must(t, errors.Join(err, c.Close()))
			})
			eventually.True(t, hang, "both are counted", func() bool { return b.node.Stats().Dropped[ipsec.ClearText] >= before+2 })
		}
		if stats, reports := b.node.Stats(), b.node.Reports(); stats.Sent != 0 || len(stats.Dropped) != 1 || len(b.node.events) != 0 || reports[0].Dropped != ipsec.ClearText {
			t.Errorf("%+v, %+v, %d events", stats, reports, len(b.node.events))
		}
	})
}

func TestOtherAddressesKeepThePorts(t *testing.T) {
	b := newBed(t, "192.0.2.11")
	b.node.ns.Do(t, func() {
		l, err := net.Listen("tcp", "192.0.2.1:6100")
		must(t, err)
		t.Cleanup(func() { must(t, l.Close()) })
		if err := b.node.Listen([]netip.Addr{netip.MustParseAddr("192.0.2.1"), b.node.addr}); !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("listening at another program's port: %v", err)
		}
	})
	b.phone.ns.Do(t, func() {
		c, err := net.DialTimeout("tcp", "192.0.2.1:6100", hang)
		must(t, err)
		must(t, c.Close())
	})
	b.phone.connect(t, b.node, b.agree(t, first).ID())
}

func TestNothingLeavesInClearWhenTheInterfaceIsGone(t *testing.T) {
	bothFamilies(t, func(t *testing.T, b bed) {
		b.node.ns.Run(t, "nft table inet t { chain out { type filter hook postrouting priority 0; oifname eth0 meta l4proto tcp counter; }; }")
		b.agree(t, first)
		_, accepted := b.phone.connect(t, b.node, first)
		dialled, _ := b.node.connect(t, b.phone, first)
		b.node.ns.Run(t, "ip link delete bwesp0")
		for _, c := range []net.Conn{accepted, dialled} {
			_, _ = c.Write([]byte("secret")) // may fail
			must(t, c.Close())
		}
		wantText(t, output(t, b.node.ns, "nft list ruleset"), "counter packets 0 ")
		eventually.True(t, hang, "Listen reports the loss", func() bool { return b.node.Listen(nil) != nil })
	})
}

// BenchmarkDatagram sends 1,000 bytes from one namespace to another, and waits for them.
func BenchmarkDatagram(b *testing.B) {
	bed, payload := newBed(b, "192.0.2.11"), random(1000)
	bed.agree(b, first)
	b.Run("protected", func(b *testing.B) {
		for b.Loop() {
			if err := bed.phone.Send(first, payload); err != nil {
				b.Fatal(err)
			}
			<-bed.node.events
		}
	})
	b.Run("plain", func(b *testing.B) {
		listen := func(h *host) (c net.PacketConn) {
			var err error
			h.ns.Do(b, func() { c, err = net.ListenPacket("udp", h.addr.String()+":0") })
			must(b, err)
			b.Cleanup(func() { must(b, c.Close()) })
			return c
		}
		from, to := listen(bed.phone), listen(bed.node)
		go func() {
			for buf := make([]byte, 2048); ; {
				n, err := to.(net.Conn).Read(buf)
				if err != nil {
					return
				}
				bed.node.Datagram(first, buf[:n])
			}
		}()
		for b.Loop() {
			if _, err := from.WriteTo(payload, to.LocalAddr()); err != nil {
				b.Fatal(err)
			}
			<-bed.node.events
		}
	})
}
