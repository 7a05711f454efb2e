package vip

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
)

func TestAGrantToAnExitedProcessHoldsNoAddress(t *testing.T) {
	for _, exited := range []bool{false, true} {
		a := onNode(netip.MustParseAddr("192.0.2.1"), nil)
		now := a.cfg.Machine.Now()
		ends := now + time.Hour
		a.cfg.LeaseEnds = func() time.Duration { return ends }
		conn, _ := net.Pipe()
		c := link.New(conn, nil, link.Options{})
		t.Cleanup(c.Close)
		if exited {
			c.Close()
			a.gone(c)
		}
		a.Leased(c, rpc.LeaseMsg{ForMS: 800})
		ends = now
		if got := a.may(now); got == exited {
			t.Errorf("exited: %v, the addresses are held: %v", exited, got)
		}
	}
}

func TestANodeThatWasDownHoldsNothingUntilItsFrontHearsALeader(t *testing.T) {
	a := onNode(netip.MustParseAddr("192.0.2.1"), nil)
	now := a.cfg.Machine.Now()
	ends := now - time.Millisecond
	a.cfg.LeaseEnds = func() time.Duration { return ends }
	conn, _ := net.Pipe()
	c := link.New(conn, nil, link.Options{})
	t.Cleanup(c.Close)
	for range 2 {
		if a.Leased(c, rpc.LeaseMsg{ForMS: 800}); a.may(now) {
			t.Error("the worker's lease brings back an address that may have moved")
		}
	}
	if a.MediaLease() <= 0 {
		t.Error("calls at a fixed address are silent")
	}
	if a.floating.Store(true); a.MediaLease() > 0 {
		t.Error("the relay may send from a floating address")
	}
	if ends = now + time.Hour; !a.may(now) || a.MediaLease() <= 0 {
		t.Error("the front's own lease does not count")
	}
}
