package hostaddr

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// Carrier returns the name of an interface, and whether it is up and has a carrier. One that
// has been removed has none; one that cannot be asked about counts as up.
func Carrier(index int) (name string, up bool) {
	name = fmt.Sprintf("number %d", index)
	question := make([]byte, unix.SizeofIfInfomsg)
	binary.NativeEndian.PutUint32(question[4:], uint32(index))
	msgs, err := netlinkExchange(unix.RTM_GETLINK, 0, question)
	if err != nil || len(msgs) == 0 || len(msgs[0].Data) < unix.SizeofIfInfomsg {
		return name, !errors.Is(err, unix.ENODEV)
	}
	attrs, _ := syscall.ParseNetlinkRouteAttr(&msgs[0]) // then the number has to do
	for _, at := range attrs {
		if at.Attr.Type == unix.IFLA_IFNAME {
			name = strings.TrimRight(string(at.Value), "\x00")
		}
	}
	// IFF_RUNNING follows up to a second later.
	return name, binary.NativeEndian.Uint32(msgs[0].Data[8:])&unix.IFF_LOWER_UP != 0
}

// Neighbours lists the hosts with which an interface has exchanged packets, the stale
// entries of its cache last.
func Neighbours(index int) (all []netip.Addr) {
	const known = unix.NUD_REACHABLE | unix.NUD_STALE | unix.NUD_DELAY | unix.NUD_PROBE | unix.NUD_PERMANENT
	rib, _ := syscall.NetlinkRIB(unix.RTM_GETNEIGH, unix.AF_UNSPEC) // then nobody is known
	msgs, _ := syscall.ParseNetlinkMessage(rib)
	msgs = slices.DeleteFunc(msgs, func(m syscall.NetlinkMessage) bool {
		return len(m.Data) < unix.SizeofNdMsg+unix.SizeofRtAttr || int(binary.NativeEndian.Uint32(m.Data[4:])) != index || stateOf(m.Data)&known == 0
	})
	slices.SortStableFunc(msgs, func(a, b syscall.NetlinkMessage) int {
		return cmp.Compare(stateOf(a.Data)&unix.NUD_STALE, stateOf(b.Data)&unix.NUD_STALE)
	})
	for _, m := range msgs {
		first := m.Data[unix.SizeofNdMsg:] // NDA_DST
		size := min(max(int(binary.NativeEndian.Uint16(first)), unix.SizeofRtAttr), len(first))
		if a, ok := netip.AddrFromSlice(first[unix.SizeofRtAttr:size]); ok && a.IsGlobalUnicast() {
			all = append(all, a)
		}
	}
	return all
}
