package rtpbpf

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"bellwether/media/relay/offload"
)

// From linux/xfrm.h.
const (
	xfrmGetPolicy   = 0x15
	xfrmPolicyGroup = 4
	xfrmPolicyOut   = 1 // in is 0; above are those for forwarding and of single sockets
)

// policy is struct xfrm_userpolicy_info.
type policy struct {
	Destination, Source                   [16]byte
	_                                     [4]uint16 // ports
	Family                                uint16
	DestinationBits, SourceBits, Protocol uint8
	_                                     [115]byte
	Direction                             uint8
}

func (p policy) covers(from, to netip.Addr) bool {
	contains := func(address [16]byte, bits uint8, a netip.Addr) bool {
		return netip.PrefixFrom(netip.AddrFrom16(address), int(bits)).Contains(netip.AddrFrom16(padded(a)))
	}
	return p.Family == uint16(family(to)) && contains(p.Source, p.SourceBits, from) && contains(p.Destination, p.DestinationBits, to)
}

// policies are the machine's IPsec policies for UDP, which the program would bypass.
type policies []policy

func (all policies) cover(r offload.Route) bool {
	return slices.ContainsFunc(all, func(p policy) bool {
		return p.covers(r.From.Addr(), r.In.Addr()) || p.covers(r.Out.Addr(), r.To.Addr())
	})
}

func readPolicies() (all policies, err error) {
	conn, err := netlink.Dial(unix.NETLINK_XFRM, nil)
	if err != nil {
		return nil, fmt.Errorf("list the IPsec policies: %w", err)
	}
	defer func() { _ = conn.Close() }()
	messages, err := execute(conn, xfrmGetPolicy, netlink.Dump, struct{}{}, nil)
	if err != nil {
		return nil, fmt.Errorf("list the IPsec policies: %w", err)
	}
	for _, m := range messages {
		var p policy
		if _, err := binary.Decode(m.Data, native, &p); err != nil {
			return nil, fmt.Errorf("read an IPsec policy: %w", err)
		}
		if p.Direction <= xfrmPolicyOut && (p.Protocol == 0 || p.Protocol == unix.IPPROTO_UDP) {
			all = append(all, p)
		}
	}
	return all, nil
}
