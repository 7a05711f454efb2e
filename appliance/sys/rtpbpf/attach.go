package rtpbpf

import (
	"errors"
	"fmt"
	"net"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/link"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// From linux/rtnetlink.h, pkt_sched.h and pkt_cls.h.
const (
	tcaKind, tcaOptions                       = 1, 2
	tcaBPFFD, tcaBPFName, tcaBPFFlags         = 6, 7, 8
	directAction                              = 1
	clsactHandle, clsactParent, clsactIngress = 0xffff0000, 0xfffffff1, 0xfffffff2
)

// These two identify our clsact filter. The priority puts it after those that tc numbers by itself.
const filterPriority, filterHandle = 0xfe11, 0xbe11

// tcMessage is struct tcmsg.
type tcMessage struct{ _, Index, Handle, Parent, Info uint32 }

// attach puts the program at the ingress of an interface, unless it is there.
func (s *server) attach(index uint32) error {
	if s.detach[index] != nil {
		return nil
	}
	if !s.options.Clsact {
		l, err := link.AttachRawLink(link.RawLinkOptions{Target: int(index), Program: s.program, Attach: ebpf.AttachTCXIngress})
		if err == nil {
			s.detach[index] = l.Close
			return nil
		}
	}
	if err := addFilter(s.routing, index, s.program); err != nil { // tcx came with Linux 6.6
		return fmt.Errorf("attach the eBPF program to interface %d, which needs tcx, or sch_ingress and cls_bpf: %w", index, err)
	}
	s.detach[index] = func() error { return removeFilter(s.routing, index) }
	return nil
}

func (s *server) detachFrom(index uint32) {
	if detach := s.detach[index]; detach != nil {
		_ = detach() // the interface may be gone
		delete(s.detach, index)
	}
}

func filterAt(index uint32) tcMessage {
	return tcMessage{Index: index, Handle: filterHandle, Parent: clsactIngress, Info: filterPriority<<16 | uint32(native.Uint16(bigEndian(unix.ETH_P_ALL)))}
}

// addFilter replaces the filter of an earlier helper.
func addFilter(c *netlink.Conn, index uint32, program *ebpf.Program) error {
	const create = netlink.Acknowledge | netlink.Create
	qdisc := tcMessage{Index: index, Handle: clsactHandle, Parent: clsactParent}
	_, err := execute(c, unix.RTM_NEWQDISC, create|netlink.Excl, qdisc, attributes{tcaKind: []byte("clsact\x00")})
	if err != nil && !errors.Is(err, unix.EEXIST) {
		return err
	}
	options := attributes{tcaBPFFD: u32(uint32(program.FD())), tcaBPFName: []byte(programName + "\x00"), tcaBPFFlags: u32(directAction)}
	_, err = execute(c, unix.RTM_NEWTFILTER, create|netlink.Replace, filterAt(index), attributes{tcaKind: []byte("bpf\x00"), tcaOptions: options.encode()})
	return err
}

// removeFilter leaves the qdisc, which others may use.
func removeFilter(c *netlink.Conn, index uint32) error {
	_, err := execute(c, unix.RTM_DELTFILTER, netlink.Acknowledge, filterAt(index), attributes{tcaKind: []byte("bpf\x00")})
	return err
}

// RemoveFilters removes the clsact filters of a helper that was killed.
func RemoveFilters() error {
	interfaces, err := net.Interfaces()
	if err != nil {
		return fmt.Errorf("remove the RTP filters: %w", err)
	}
	c, err := netlink.Dial(unix.NETLINK_ROUTE, nil)
	if err != nil {
		return fmt.Errorf("remove the RTP filters: %w", err)
	}
	for _, i := range interfaces {
		_ = removeFilter(c, uint32(i.Index)) // most have none
	}
	return c.Close()
}
