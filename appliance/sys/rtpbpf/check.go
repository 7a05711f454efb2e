package rtpbpf

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"

	"golang.org/x/sys/unix"

	"bellwether/media/relay/offload"
)

const (
	lowestPort = 1024
	maxDSCP    = 63
	// maxPacket fits nearly every path. Larger packets need the socket's path MTU discovery.
	maxPacket = 1280
)

// Why a stream is not, or no longer, in the kernel.
var (
	errScope    = errors.New("it is not at media ports of the node's service addresses")
	errAddress  = errors.New("its addresses are not global unicast addresses of one family")
	errAbsent   = errors.New("this machine does not have the service address")
	errSocket   = errors.New("the node has no socket at the port, or the kernel lacks udp_diag")
	errNoRoute  = errors.New("a peer is on this machine, or has no plain unicast route")
	errDevice   = errors.New("the interface to a peer is not Ethernet")
	errIPsec    = errors.New("an IPsec policy of this machine covers a peer")
	errReleased = errors.New("the node has removed it")
)

// parseRequest fails for what no node sends.
func parseRequest(message []byte) (r offload.Request, err error) {
	switch err := json.Unmarshal(message, &r); {
	case err != nil:
		return r, errors.New("the node's request is malformed")
	case r.Scope == nil && (r.Slot == 0 || r.Slot >= offload.Slots):
		return r, fmt.Errorf("the node asks for slot %d, which does not exist", r.Slot)
	case r.Route != nil && (r.Generation == 0 || r.Route.DSCP > maxDSCP):
		return r, errors.New("the node's request has an invalid generation or DSCP")
	}
	return r, nil
}

// admissible is the part of the check that needs nothing from the machine.
func admissible(scope offload.Scope, r offload.Route) error {
	for _, end := range []netip.AddrPort{r.From, r.In, r.Out, r.To} {
		if a := end.Addr(); !a.IsGlobalUnicast() || a != a.Unmap().WithZone("") || end.Port() == 0 || !r.OneFamily() {
			return errAddress
		}
	}
	if scope.Low < lowestPort || !scope.Covers(r) {
		return errScope
	}
	return nil
}

// resolve checks a request against the machine, and returns what the program needs for it.
func (s *server) resolve(request offload.Request) (route, error) {
	r := *request.Route
	if s.policies.cover(r) {
		return route{}, errIPsec
	}
	if err := cmp.Or(s.checkLocal(r.In, r.From), s.checkLocal(r.Out, r.To)); err != nil {
		return route{}, err
	}
	back, errBack := s.path(r.In, r.From, r.DSCP)
	out, err := s.path(r.Out, r.To, r.DSCP)
	out.Ingress, out.Slot, out.Generation, out.ClockRate = back.Egress, request.Slot, request.Generation, r.ClockRate
	return out, cmp.Or(errBack, err)
}

// socketID is struct inet_diag_sockid.
type socketID struct {
	SourcePort, DestinationPort [2]byte
	Source, Destination         [16]byte
	Interface                   uint32
	Cookie                      [2]int32 // -1: any
}

// diagRequest is struct inet_diag_req_v2.
type diagRequest struct {
	Family, Protocol uint8
	_                [6]byte
	ID               socketID
}

// diagReply is struct inet_diag_msg.
type diagReply struct {
	_      [4]byte
	ID     socketID
	_      [3]uint32
	UID, _ uint32
}

func padded(a netip.Addr) (b [16]byte) {
	copy(b[:], a.AsSlice())
	return b
}

// checkLocal requires that the peer's packets would reach a socket of the node that is bound to local.
// A socket alone proves too little: anybody can bind to a foreign address.
func (s *server) checkLocal(local, peer netip.AddrPort) error {
	a := local.Addr()
	rt := unix.RtMsg{Family: family(a), Dst_len: uint8(a.BitLen())}
	if _, err := get(s.routing, unix.RTM_GETROUTE, rt, attributes{unix.RTA_DST: a.AsSlice()}, &rt); err != nil || rt.Type != unix.RTN_LOCAL {
		return errAbsent
	}
	var socket diagReply
	_, err := get(s.sockets, unix.SOCK_DIAG_BY_FAMILY, diagRequest{Family: family(a), Protocol: unix.IPPROTO_UDP, ID: socketID{
		Source: padded(peer.Addr()), SourcePort: [2]byte(bigEndian(peer.Port())),
		Destination: padded(a), DestinationPort: [2]byte(bigEndian(local.Port())), Cookie: [2]int32{-1, -1},
	}}, nil, &socket)
	if err != nil || socket.UID != s.uid || socket.ID.Source != padded(a) {
		return errSocket
	}
	return nil
}

// path returns how the node's socket would send.
func (s *server) path(from, to netip.AddrPort, dscp uint8) (route, error) {
	af, bits, tos := family(to.Addr()), uint8(to.Addr().BitLen()), dscp<<2
	rt := unix.RtMsg{Family: af, Src_len: bits, Dst_len: bits, Tos: tos}
	a, err := get(s.routing, unix.RTM_GETROUTE, rt, attributes{
		unix.RTA_SRC: from.Addr().AsSlice(), unix.RTA_SPORT: bigEndian(from.Port()), unix.RTA_UID: u32(s.uid),
		unix.RTA_DST: to.Addr().AsSlice(), unix.RTA_DPORT: bigEndian(to.Port()), unix.RTA_IP_PROTO: {unix.IPPROTO_UDP},
	}, &rt)
	_, encapsulated := a[unix.RTA_ENCAP]
	if err != nil || rt.Type != unix.RTN_UNICAST || encapsulated || a[unix.RTA_VIA] != nil {
		return route{}, errNoRoute
	}
	index, metrics := a.number(unix.RTA_OIF), parseAttributes(a[unix.RTA_METRICS])
	mtu := s.ethernetMTU(index)
	if mtu == 0 {
		return route{}, errDevice
	}
	r := route{
		Out: flowOf(from, to), Family: uint32(af), NextHop: padded(to.Addr()), Egress: index, TOS: tos,
		MTU: uint16(min(maxPacket, mtu, cmp.Or(metrics.number(unix.RTAX_MTU), mtu))), TTL: cmp.Or(uint8(metrics.number(unix.RTAX_HOPLIMIT)), s.ttl[af]),
	}
	copy(r.NextHop[:], a[unix.RTA_GATEWAY])
	return r, nil
}

// ethernetMTU is 0 for another kind of interface, and for one that is gone.
func (s *server) ethernetMTU(index uint32) uint32 {
	if s.mtus[index] == 0 {
		info := unix.IfInfomsg{Index: int32(index)}
		if a, err := get(s.routing, unix.RTM_GETLINK, info, nil, &info); err == nil && info.Type == unix.ARPHRD_ETHER {
			s.mtus[index] = a.number(unix.IFLA_MTU)
		}
	}
	return s.mtus[index]
}

// defaultTTL returns that of a new socket.
func defaultTTL(family, level, option int) uint8 {
	const usual = 64
	fd, err := unix.Socket(family, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return usual
	}
	defer func() { _ = unix.Close(fd) }()
	ttl, _ := unix.GetsockoptInt(fd, level, option) // 0 after an error
	return cmp.Or(uint8(ttl), usual)
}
