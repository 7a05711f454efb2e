//go:build integration || soak

package rtpbpf

import (
	"bytes"
	"net"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

const ipAt = 14

func checksum(parts ...[]byte) []byte {
	var sum uint32
	for i, b := range slices.Concat(parts...) {
		sum += uint32(b) << (8 * (1 - i%2))
	}
	return bigEndian(^uint16(sum % 0xffff))
}

// frame is what the caller's card would send, with a TTL of 3. Unlike a socket's packet over veth, it
// has a checksum, which the receiver verifies. options are none, or 8 bytes.
func (b *bed) frame(mac net.HardwareAddr, options, payload []byte) []byte {
	addresses, length := append(b.route.From.Addr().AsSlice(), b.route.In.Addr().AsSlice()...), bigEndian(uint16(8+len(payload)))
	udp := slices.Concat(bigEndian(b.route.From.Port()), bigEndian(b.route.In.Port()), length, []byte{0, 0}, payload)
	copy(udp[6:], checksum(addresses, bigEndian(unix.IPPROTO_UDP), length, udp))
	macs, size := slices.Concat([]byte(mac), []byte{2, 0, 0, 0, 0, 1}), uint16(len(options)+len(udp))
	if b.ipv6 {
		ip := slices.Concat([]byte{0x60, 0, 0, 0}, bigEndian(size), []byte{unix.IPPROTO_UDP, 3}, addresses, options)
		if options != nil {
			ip[6], ip[40] = unix.IPPROTO_DSTOPTS, unix.IPPROTO_UDP
		}
		return slices.Concat(macs, bigEndian(unix.ETH_P_IPV6), ip, udp)
	}
	ip := slices.Concat([]byte{byte(0x45 + len(options)/4), 0}, bigEndian(20+size), []byte{0, 1, 0, 0, 3, unix.IPPROTO_UDP, 0, 0}, addresses, options)
	copy(ip[10:], checksum(ip))
	return slices.Concat(macs, bigEndian(unix.ETH_P_IP), ip, udp)
}

// wire returns the node's MAC address, and a way to send it frames.
func (b *bed) wire() (mac net.HardwareAddr, inject func([]byte)) {
	b.node.Do(b, func() {
		device, err := net.InterfaceByName("eth0")
		must(b, err)
		mac = device.HardwareAddr
	})
	b.phones.Do(b, func() {
		device, err := net.InterfaceByName("eth0")
		must(b, err)
		fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, 0)
		must(b, err)
		b.Cleanup(func() { _ = unix.Close(fd) })
		inject = func(frame []byte) { must(b, unix.Sendto(fd, frame, 0, &unix.SockaddrLinklayer{Ifindex: device.Index})) }
	})
	return mac, inject
}

func (b *bed) enable(conn *net.UDPConn, level, option, value int) {
	raw, err := conn.SyscallConn()
	must(b, err)
	must(b, raw.Control(func(fd uintptr) { must(b, unix.SetsockoptInt(int(fd), level, option, value)) }))
}

func TestHeadersAreThoseOfASocket(t *testing.T) {
	eachBed(t, func(b *bed) {
		level, options := unix.SOL_IP, []int{unix.IP_RECVTTL, unix.IP_RECVTOS}
		if b.ipv6 {
			level, options = unix.SOL_IPV6, []int{unix.IPV6_RECVHOPLIMIT, unix.IPV6_RECVTCLASS}
		}
		for _, option := range options {
			b.enable(b.sockets[b.route.To], level, option, 1)
		}
		mac, inject := b.wire()
		for size := 12; size < 172; size++ {
			inject(b.frame(mac, nil, b.next()[:size]))
			b.seq++
			got := receive(b, b.arrived)
			if got.from != b.route.Out || len(got.data) != size || got.control[0].Data[0] != 64 || got.control[1].Data[0] != 46<<2 {
				b.Fatalf("got %+v, want %d bytes with TTL 64 and DSCP 46", got, size)
			}
		}
	})
}

func TestOddFramesAreLeftToTheStack(t *testing.T) {
	eachBed(t, func(b *bed) {
		mac, inject := b.wire()
		const size = 100
		udpAt := len(b.frame(mac, nil, nil)) - 8
		for name, send := range map[string]func(f []byte){
			"for another host":         func(f []byte) { f[5]++; inject(f) },
			"of another VLAN":          func(f []byte) { inject(slices.Insert(f, 12, 0x81, 0, 0, 7)) },
			"that is cut":              func(f []byte) { inject(f[:len(f)-1]) },
			"with a trailer":           func(f []byte) { inject(append(f, 0)) },
			"with a wrong UDP length":  func(f []byte) { f[udpAt+5]--; inject(f) },
			"with a damaged IP header": func(f []byte) { f[ipAt+5]++; inject(f) },
			"with options":             func([]byte) { inject(b.frame(mac, make([]byte, 8), b.next()[:size])) },
			"that holds several packets": func([]byte) {
				b.enable(b.sockets[b.route.From], unix.SOL_UDP, unix.UDP_SEGMENT, size)
				b.send(b.route.From, b.next())
			},
		} {
			send(b.frame(mac, nil, b.next()[:size]))
			if b.entry.Read().Seq != b.seq {
				b.Fatalf("the kernel counted a frame %s", name)
			}
			inject(b.frame(mac, nil, b.next()))
			got := receive(b, b.arrived)
			for got.to == b.route.In {
				got = receive(b, b.arrived)
			}
			if !bytes.Equal(got.data, b.next()) {
				b.Fatalf("the kernel forwarded a frame %s", name)
			}
			b.seq++
		}
	})
}
