package front

import (
	"net/netip"
	"testing"

	"bellwether/controller/front/guard"
	"bellwether/controller/front/stale"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestPhonesThatMustReconnectAreNotRefused(t *testing.T) {
	simulate(t, func(t *testing.T) {
		const phones = 50
		f, _ := newStreamFront(t, Streams{First: soak.HangTimeout})
		f.guard.SetLimits(guard.Config{Connections: guard.Rate{PerSecond: 1, Burst: 1}})
		at := f.Addr('p')
		for i := range uint16(phones) {
			f.CheckConnections(1, stale.Idle, sipmsg.Flow{Node: "b", Transport: sipmsg.TCP, Local: at, Remote: netip.AddrPortFrom(at.Addr(), 1+i), Conn: 1})
		}
		for range phones {
			dialFront(t, at)
		}
		eventually.True(t, soak.HangTimeout, "all are accepted", func() bool { return f.Stats().Accepted == phones }, func() any { return f.Stats() })
	})
}

func TestOnlyAConnectionThatTheClusterLostIsStale(t *testing.T) {
	f, _ := newStreamFront(t, Streams{})
	at := f.Addr('p')
	c := dialFront(t, at)
	eventually.True(t, soak.HangTimeout, "it is accepted", func() bool { return f.Stats().Accepted == 1 })
	flow := sipmsg.Flow{Node: "a", Transport: sipmsg.TCP, Local: at, Remote: c.addr(), Conn: f.streams.lastID()}
	_ = c.Close()
	eventually.True(t, soak.HangTimeout, "it is closed", func() bool { return f.Stats().Connections == 0 })
	if f.CheckConnections(1, stale.Idle, flow); f.Stats().Stale != 0 {
		t.Error("a connection that its phone closed is stale")
	}
	flow.Conn--
	if f.CheckConnections(1, stale.Idle, flow); f.Stats().Stale != 1 {
		t.Error("a connection of the last front process is not stale")
	}
	if f.Unbind(flow, 1); f.Stats().Stale != 0 {
		t.Error("it is stale although its phone is back")
	}
}
