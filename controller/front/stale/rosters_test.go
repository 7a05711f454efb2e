package stale

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"bellwether/cscf/sipmsg"
)

var rosterAddress = netip.MustParseAddr("192.0.2.11")

func accepted(conn int) sipmsg.Flow {
	peer := netip.AddrFrom4([4]byte{10, byte(conn >> 16), byte(conn >> 8), byte(conn)})
	return sipmsg.Flow{
		Node: "n1", Transport: sipmsg.TLS, Conn: uint64(conn),
		Local: netip.AddrPortFrom(rosterAddress, 5061), Remote: netip.AddrPortFrom(peer, 40000),
	}
}

func TestARosterHasTheOpenConnectionsAtAnAddress(t *testing.T) {
	elsewhere := accepted(4)
	elsewhere.Local = netip.MustParseAddrPort("[2001:db8::11]:5060")
	var r Rosters
	r.Apply("n1", Change{Opened: []sipmsg.Flow{accepted(1)}})
	r.Apply("n1", Change{Anew: true, Opened: []sipmsg.Flow{accepted(2), accepted(3), elsewhere}})
	r.Apply("n1", Change{Closed: []uint64{2}})
	r.Apply("removed", Change{Opened: []sipmsg.Flow{accepted(5)}})
	r.Retain(func(node string) bool { return node == "n1" })
	if got := r.Take(rosterAddress); !slices.Equal(got, []sipmsg.Flow{accepted(3)}) {
		t.Errorf("the roster has %v", got)
	}
	if got := r.Take(rosterAddress); got != nil {
		t.Errorf("the roster still has %v", got)
	}
}

func TestStrangersDelayNoPhoneAndAreNotExpected(t *testing.T) {
	var table Table
	now, phone := time.Now(), accepted(MaxConnections+1)
	for conn := range MaxConnections {
		table.Add(Connection{Flow: accepted(conn + 1)}, Idle, now)
	}
	table.Add(Connection{Flow: phone, Group: 1}, Idle, now)
	probed, _ := table.Due(now, 20, func(netip.Addr) Address { return Announced })
	if len(probed) != 1+5 || probed[0] != phone || table.Len() != 1 {
		t.Errorf("%d connections count, and these are probed: %v", table.Len(), probed)
	}
	stranger := accepted(1)
	if table.Expected(stranger.Remote.Addr()) {
		t.Error("a stranger is expected")
	}
	table.Add(Connection{Flow: stranger, Group: 1}, Idle, now)
	if !table.Expected(stranger.Remote.Addr()) {
		t.Error("a phone is not expected, although its group has named it")
	}
}
