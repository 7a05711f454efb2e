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
		a.cfg.LeaseEnds = func() time.Duration { return now }
		conn, _ := net.Pipe()
		c := link.New(conn, nil, link.Options{})
		t.Cleanup(c.Close)
		if exited {
			c.Close()
			a.gone(c)
		}
		a.Leased(c, rpc.LeaseMsg{ForMS: 800})
		if got := a.may(now); got == exited {
			t.Errorf("exited: %v, the addresses are held: %v", exited, got)
		}
	}
}
