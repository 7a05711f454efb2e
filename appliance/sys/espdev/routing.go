package espdev

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

const (
	rulePriority = 50
	firstTable   = 6100 // of bwesp0
	queueLength  = 4096 // packets

	// From linux/ip.h and linux/if_link.h.
	devconfRPFilter = 8
	rpFilterLoose   = 2
	addrGenModeNone = 1
)

// placeholder is the interface's address. Without one, even a loose rp_filter drops all its packets.
var placeholder = []byte{127, 255, 255, 50}

type attributes = netlink.AttributeEncoder

// tun is an interface that is being configured.
type tun struct {
	conn         *netlink.Conn
	name         string
	index, table uint32
}

// configure brings the interface up with its routes, and tells whether it has IPv6.
func configure(name string) (index uint32, ipv6 bool, err error) {
	link, err := net.InterfaceByName(name)
	if err != nil {
		return 0, false, err
	}
	conn, err := netlink.Dial(unix.NETLINK_ROUTE, nil)
	if err != nil {
		return 0, false, err
	}
	defer func() { _ = conn.Close() }()
	n, _ := number(name)
	t := tun{conn, name, uint32(link.Index), firstTable + n}
	if err := cmp.Or(t.up(), t.route(unix.AF_INET)); err != nil {
		return 0, false, err
	}
	err = t.route(unix.AF_INET6)
	if errors.Is(err, unix.EACCES) || errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.EAFNOSUPPORT) {
		return t.index, false, nil // disabled by sysctl, or in the kernel
	}
	return t.index, true, err
}

// number returns the number in the name of one of our interfaces.
func number(name string) (n uint32, ours bool) {
	_, err := fmt.Sscanf(name, namePattern, &n)
	return n, err == nil
}

// request succeeds also if what it creates exists.
func (t tun) request(kind netlink.HeaderType, header any, fill func(*attributes)) error {
	a := netlink.NewAttributeEncoder()
	fill(a)
	body, err := a.Encode()
	if err != nil {
		return err
	}
	head, err := binary.Append(nil, binary.NativeEndian, header)
	if err != nil {
		return err
	}
	flags := netlink.Request | netlink.Acknowledge | netlink.Create | netlink.Excl
	_, err = t.conn.Execute(netlink.Message{Header: netlink.Header{Type: kind, Flags: flags}, Data: append(head, body...)})
	if errors.Is(err, unix.EEXIST) {
		return nil
	}
	return err
}

// nest puts the attributes of fill into one attribute.
func nest(kind uint16, fill func(*attributes)) func(*attributes) {
	return func(a *attributes) {
		a.Nested(kind, func(inner *attributes) error { fill(inner); return nil })
	}
}

func (t tun) up() error {
	set := func(flags uint32, fill func(*attributes)) error {
		return t.request(unix.RTM_SETLINK, unix.IfInfomsg{Index: int32(t.index), Flags: flags, Change: flags}, fill)
	}
	noLinkLocal := func(a *attributes) { a.Uint8(unix.IFLA_INET6_ADDR_GEN_MODE, addrGenModeNone) }
	_ = set(0, nest(unix.IFLA_AF_SPEC, nest(unix.AF_INET6, noLinkLocal))) // fails without IPv6

	// The route to a handset is another interface's. Loose overrides a strict conf.all.
	loose := func(a *attributes) { a.Uint32(devconfRPFilter, rpFilterLoose) }
	address := unix.IfAddrmsg{Family: unix.AF_INET, Prefixlen: 32, Scope: unix.RT_SCOPE_HOST, Index: t.index}
	return cmp.Or(
		set(0, nest(unix.IFLA_AF_SPEC, nest(unix.AF_INET, nest(unix.IFLA_INET_CONF, loose)))),
		set(unix.IFF_UP, func(a *attributes) { a.Uint32(unix.IFLA_TXQLEN, queueLength) }),
		t.request(unix.RTM_NEWADDR, address, func(a *attributes) { a.Bytes(unix.IFA_LOCAL, placeholder) }),
	)
}

// route leads the sockets that are bound to the interface into it, and keeps a machine that is a
// router from forwarding what was decrypted.
func (t tun) route(family uint8) error {
	rule := func(match uint16, action uint8, table uint32) error {
		return t.request(unix.RTM_NEWRULE, unix.RtMsg{Family: family, Type: action}, func(a *attributes) {
			a.Uint32(unix.FRA_PRIORITY, rulePriority)
			a.String(match, t.name)
			a.Uint32(unix.FRA_TABLE, table)
			a.Uint8(unix.FRA_PROTOCOL, unix.RTPROT_KERNEL) // systemd-networkd removes all other rules that are not its own
		})
	}
	return cmp.Or(
		t.request(unix.RTM_NEWROUTE, unix.RtMsg{Family: family, Protocol: unix.RTPROT_STATIC, Type: unix.RTN_UNICAST}, func(a *attributes) {
			a.Uint32(unix.RTA_TABLE, t.table)
			a.Uint32(unix.RTA_OIF, t.index)
		}),
		rule(unix.FRA_OIFNAME, unix.FR_ACT_TO_TBL, t.table),
		rule(unix.FRA_IIFNAME, unix.FR_ACT_BLACKHOLE, unix.RT_TABLE_UNSPEC),
	)
}

// RemoveRules removes the routing rules of all devices. They outlast their interface, and then
// match nothing. It needs CAP_NET_ADMIN if there are any.
func RemoveRules() error {
	conn, err := netlink.Dial(unix.NETLINK_ROUTE, nil)
	if err != nil {
		return fmt.Errorf("list the routing rules: %w", err)
	}
	defer func() { _ = conn.Close() }()
	rules, err := conn.Execute(netlink.Message{
		Header: netlink.Header{Type: unix.RTM_GETRULE, Flags: netlink.Request | netlink.Dump}, Data: make([]byte, unix.SizeofRtMsg),
	})
	if err != nil {
		return fmt.Errorf("list the routing rules: %w", err)
	}
	for _, rule := range rules {
		if !ourRule(rule.Data) {
			continue
		}
		rule.Header = netlink.Header{Type: unix.RTM_DELRULE, Flags: netlink.Request | netlink.Acknowledge}
		if _, err := conn.Execute(rule); err != nil {
			return fmt.Errorf("remove a routing rule of ESP: %w", err)
		}
	}
	return nil
}

func ourRule(rule []byte) bool {
	a, err := netlink.NewAttributeDecoder(rule[min(len(rule), unix.SizeofRtMsg):])
	for err == nil && a.Next() {
		if a.Type() == unix.FRA_IIFNAME || a.Type() == unix.FRA_OIFNAME {
			_, ours := number(a.String())
			return ours
		}
	}
	return false
}
