// Package hostaddr adds addresses to this machine and takes them away, and tells
// the neighbours where they are. It also helps TCP peers to reconnect: see Prober.
//
// It decides nothing: who holds which address is the cluster's matter. An address
// that it adds has a lifetime and goes by itself when nobody renews it, so that a
// process that hangs, or is gone, does not keep an address that another machine
// has by then.
//
// It speaks rtnetlink(7) and packet(7); the first needs CAP_NET_ADMIN, the
// second CAP_NET_RAW, without which every call fails with EPERM. A process without them
// writes lease files, and a helper that has them does the rest: see Here and Help.
package hostaddr

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Place is where an address is, or belongs.
type Place struct {
	Interface int  // index; 0: none
	Present   bool // the machine has the address
	Lasting   bool // and somebody else set it up, perhaps for as long as DHCP or a router lets it
}

// Find says where an address is, or else by the subnets of the interfaces where
// it belongs. A named interface is taken as it is.
func Find(a netip.Addr, name string) (Place, error) {
	rib, err := syscall.NetlinkRIB(unix.RTM_GETADDR, unix.AF_UNSPEC)
	if err != nil {
		return Place{}, fmt.Errorf("list addresses: %w", err)
	}
	msgs, err := syscall.ParseNetlinkMessage(rib)
	if err != nil {
		return Place{}, fmt.Errorf("list addresses: %w", err)
	}
	var p Place
	longest := -1
	for _, m := range msgs {
		if m.Header.Type != unix.RTM_NEWADDR || len(m.Data) < unix.SizeofIfAddrmsg {
			continue
		}
		index := int(binary.NativeEndian.Uint32(m.Data[4:]))
		bits := int(m.Data[1])
		attrs, err := syscall.ParseNetlinkRouteAttr(&m)
		if err != nil {
			return Place{}, fmt.Errorf("list addresses: %w", err)
		}
		var local netip.Addr
		lasting := true
		for _, at := range attrs {
			switch at.Attr.Type {
			case unix.IFA_LOCAL:
				local, _ = netip.AddrFromSlice(at.Value)
			case unix.IFA_ADDRESS:
				if !local.IsValid() {
					local, _ = netip.AddrFromSlice(at.Value)
				}
			case unix.IFA_CACHEINFO:
				if len(at.Value) >= 8 { // preferred for, valid for; Keep prefers none
					lasting = binary.NativeEndian.Uint32(at.Value) > 0 || binary.NativeEndian.Uint32(at.Value[4:]) == forever
				}
			}
		}
		if local == a {
			return Place{Interface: index, Present: true, Lasting: lasting || bits < a.BitLen()}, nil
		}
		prefix, err := local.Prefix(bits)
		if err == nil && bits < local.BitLen() && !local.IsLoopback() && prefix.Contains(a) && bits > longest {
			longest, p.Interface = bits, index
		}
	}
	if name != "" {
		i, err := net.InterfaceByName(name)
		if err != nil {
			return Place{}, fmt.Errorf("find interface %s: %w", name, err)
		}
		p.Interface = i.Index
	}
	return p, nil
}

const forever = 0xFFFFFFFF

// Keep adds an address to an interface, or renews it, for a lifetime in whole
// seconds. It never becomes the source of what binds no address.
func (Kernel) Keep(a netip.Addr, index int, lifetime time.Duration) error {
	cache := make([]byte, 16) // struct ifa_cacheinfo
	binary.NativeEndian.PutUint32(cache[4:], uint32(max(lifetime/time.Second, 1)))
	err := change(unix.RTM_NEWADDR, unix.NLM_F_CREATE|unix.NLM_F_REPLACE, a, index, attr(unix.IFA_CACHEINFO, cache))
	if err != nil {
		return fmt.Errorf("add address %s: %w", a, err)
	}
	return nil
}

// Drop takes an address away; it is no error if it is not there.
func (Kernel) Drop(a netip.Addr, index int) error {
	err := change(unix.RTM_DELADDR, 0, a, index)
	if err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) {
		return fmt.Errorf("remove address %s: %w", a, err)
	}
	return nil
}

// change sends one request about an address and waits for the kernel's answer.
func change(kind uint16, flags uint16, a netip.Addr, index int, more ...[]byte) error {
	body := make([]byte, unix.SizeofIfAddrmsg)
	body[0], body[1] = unix.AF_INET, 32
	if a.Is6() {
		// No duplicate address detection: it takes a second, and the last
		// holder of the address may be a machine that hangs.
		body[0], body[1], body[2] = unix.AF_INET6, 128, unix.IFA_F_NODAD
	}
	binary.NativeEndian.PutUint32(body[4:], uint32(index))
	ip := a.WithZone("").AsSlice()
	body = append(body, attr(unix.IFA_LOCAL, ip)...)
	body = append(body, attr(unix.IFA_ADDRESS, ip)...)
	for _, m := range more {
		body = append(body, m...)
	}
	return netlinkRequest(kind, flags, body)
}

func netlinkRequest(kind, flags uint16, body []byte) error {
	_, err := netlinkExchange(kind, unix.NLM_F_ACK|flags, body)
	return err
}

// netlinkExchange returns the kernel's answer, or its error.
func netlinkExchange(kind, flags uint16, body []byte) ([]syscall.NetlinkMessage, error) {
	req := make([]byte, unix.SizeofNlMsghdr, unix.SizeofNlMsghdr+len(body))
	binary.NativeEndian.PutUint32(req, uint32(unix.SizeofNlMsghdr+len(body)))
	binary.NativeEndian.PutUint16(req[4:], kind)
	binary.NativeEndian.PutUint16(req[6:], unix.NLM_F_REQUEST|flags)
	req = append(req, body...)

	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_ROUTE)
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)
	if err := unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &unix.Timeval{Sec: 1}); err != nil {
		return nil, err
	}
	if err := unix.Sendto(fd, req, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return nil, err
	}
	buf := make([]byte, 16<<10)
	n, _, err := unix.Recvfrom(fd, buf, 0)
	if err != nil {
		return nil, err
	}
	msgs, err := syscall.ParseNetlinkMessage(buf[:n])
	if err != nil {
		return nil, err
	}
	for _, m := range msgs {
		if m.Header.Type == unix.NLMSG_ERROR && len(m.Data) >= 4 {
			if code := int32(binary.NativeEndian.Uint32(m.Data)); code != 0 {
				return nil, syscall.Errno(-code)
			}
		}
	}
	return msgs, nil
}

// attr is a route attribute.
func attr(kind uint16, value []byte) []byte {
	size := unix.SizeofRtAttr + len(value)
	b := make([]byte, (size+3)&^3)
	binary.NativeEndian.PutUint16(b, uint16(size))
	binary.NativeEndian.PutUint16(b[2:], kind)
	copy(b[unix.SizeofRtAttr:], value)
	return b
}

// Announce tells the neighbours on an interface that an address is here: two
// gratuitous ARP packets (RFC 5227 §3, as request and as reply, since some take
// only one of them), or an unsolicited neighbour advertisement (RFC 4861 §7.2.6).
func (Kernel) Announce(a netip.Addr, index int) error {
	i, err := net.InterfaceByIndex(index)
	if err != nil {
		return fmt.Errorf("announce %s: %w", a, err)
	}
	if len(i.HardwareAddr) != 6 {
		return nil // nobody there looks for hardware addresses
	}
	var frames [][]byte
	if a.Is6() {
		frames = [][]byte{advertisement(a, i.HardwareAddr)}
	} else {
		frames = arp(a, i.HardwareAddr)
	}
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("announce %s: %w", a, err)
	}
	defer unix.Close(fd)
	for _, f := range frames {
		if err := unix.Sendto(fd, f, 0, &unix.SockaddrLinklayer{Ifindex: index, Halen: 6}); err != nil {
			return fmt.Errorf("announce %s: %w", a, err)
		}
	}
	return nil
}

func arp(a netip.Addr, mac net.HardwareAddr) (frames [][]byte) {
	ip := a.As4()
	for op := range 2 {
		f := append([]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}, mac...)
		f = append(f, 0x08, 0x06, 0, 1, 0x08, 0, 6, 4, 0, byte(op+1))
		f = append(f, mac...)
		f = append(f, ip[:]...)
		f = append(f, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff)
		frames = append(frames, append(f, ip[:]...))
	}
	return frames
}

func advertisement(a netip.Addr, mac net.HardwareAddr) []byte {
	const override = 0x20
	src, all := a.As16(), netip.MustParseAddr("ff02::1").As16()
	icmp := append([]byte{136, 0, 0, 0, override, 0, 0, 0}, src[:]...)
	icmp = append(icmp, 2, 1) // target link-layer address
	icmp = append(icmp, mac...)
	// RFC 4443 §2.3: the sum goes over a pseudo header, too.
	binary.BigEndian.PutUint16(icmp[2:], checksum(src[:], all[:], unix.IPPROTO_ICMPV6, icmp))
	f := append([]byte{0x33, 0x33, 0, 0, 0, 1}, mac...)
	f = append(f, 0x86, 0xdd, 0x60, 0, 0, 0, 0, byte(len(icmp)), unix.IPPROTO_ICMPV6, 255)
	f = append(f, src[:]...)
	f = append(f, all[:]...)
	return append(f, icmp...)
}
