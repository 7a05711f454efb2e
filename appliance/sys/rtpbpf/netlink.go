package rtpbpf

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"syscall"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

var native = binary.NativeEndian

// attributes are those of a netlink message, by type.
type attributes map[uint16][]byte

func u32(n uint32) []byte { return native.AppendUint32(nil, n) }

func bigEndian(port uint16) []byte { return binary.BigEndian.AppendUint16(nil, port) }

func family(a netip.Addr) uint8 {
	if a.Is4() {
		return unix.AF_INET
	}
	return unix.AF_INET6
}

func parseAttributes(b []byte) attributes {
	all := attributes{}
	for d, err := netlink.NewAttributeDecoder(b); err == nil && d.Next(); {
		all[d.Type()] = d.Bytes()
	}
	return all
}

// number is 0 if the attribute is absent.
func (a attributes) number(kind uint16) uint32 {
	if len(a[kind]) != 4 {
		return 0
	}
	return native.Uint32(a[kind])
}

func (a attributes) encode() []byte {
	e := netlink.NewAttributeEncoder()
	for kind, value := range a {
		e.Bytes(kind, value)
	}
	b, _ := e.Encode() // fails only above 64 kB
	return b
}

func execute(c *netlink.Conn, kind netlink.HeaderType, flags netlink.HeaderFlags, header any, a attributes) ([]netlink.Message, error) {
	head, err := binary.Append(nil, native, header)
	if err != nil {
		return nil, err
	}
	return c.Execute(netlink.Message{Header: netlink.Header{Type: kind, Flags: netlink.Request | flags}, Data: append(head, a.encode()...)})
}

// get asks for one object, decodes its header into reply, and returns its attributes.
func get(c *netlink.Conn, kind netlink.HeaderType, header any, a attributes, reply any) (attributes, error) {
	messages, err := execute(c, kind, 0, header, a)
	if err != nil {
		return nil, err
	}
	if len(messages) != 1 {
		return nil, unix.EBADMSG
	}
	n, err := binary.Decode(messages[0].Data, native, reply)
	return parseAttributes(messages[0].Data[n:]), err
}

// subscribe returns a socket that gets the notifications of some groups, or -1.
func subscribe(protocol int, groups ...int) (int, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, protocol)
	if err != nil {
		return -1, err
	}
	address := unix.SockaddrNetlink{Family: unix.AF_NETLINK}
	for _, g := range groups {
		address.Groups |= 1 << (g - 1)
	}
	if err := unix.Bind(fd, &address); err != nil {
		return -1, errors.Join(err, unix.Close(fd))
	}
	return fd, nil
}

// notifications returns those that wait at a socket. Any that were lost appear as NLMSG_OVERRUN.
func notifications(fd int) (all []syscall.NetlinkMessage) {
	for range batch {
		b := make([]byte, 8192)
		n, err := unix.Read(fd, b)
		if errors.Is(err, unix.EAGAIN) {
			break
		}
		messages, _ := syscall.ParseNetlinkMessage(b[:max(n, 0)])
		if len(messages) == 0 {
			messages = []syscall.NetlinkMessage{{Header: syscall.NlMsghdr{Type: unix.NLMSG_OVERRUN}}}
		}
		all = append(all, messages...)
	}
	return all
}
