package vip

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"bellwether/controller/front"
	"bellwether/controller/state"
	"bellwether/ha/lease"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// unprivileged is a machine that has its address, and cannot probe.
type unprivileged struct {
	Host
	dropped func()
}

func (unprivileged) Keep(netip.Addr, int, time.Duration) error    { return nil }
func (unprivileged) Announce(netip.Addr, int) error               { return nil }
func (u unprivileged) Drop(netip.Addr, int) error                 { u.dropped(); return nil }
func (unprivileged) DropRefusals(netip.Addr, []uint16) error      { return nil }
func (unprivileged) Probe(netip.AddrPort, []netip.AddrPort) error { return syscall.EPERM }

func TestANodeThatCannotProbeSaysSoAndResetsItsConnectionsAtAStop(t *testing.T) {
	ip := netip.MustParseAddr("127.0.0.1")
	f, err := front.New(front.Config{Node: "n1"}, nobody{})
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	a, st := onNode(ip, f), state.New()
	var resetBeforeDrop uint64
	host := unprivileged{dropped: func() { resetBeforeDrop = f.Stats().Ended["address-gone"] }}
	a.cfg.Host, a.cfg.Prober, a.added[ip] = host, host, new(addition)
	a.cfg.Own = []front.Entry{{Kind: 'p', Addr: netip.AddrPortFrom(ip, 0)}}
	a.cfg.State, a.cfg.LeaseEnds = func() *state.State { return st }, func() time.Duration { return lease.Now() + time.Hour }
	a.cfg.Wait = func(context.Context, func(*state.State) bool) (*state.State, error) { return nil, context.Canceled }
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	running.Go(func() { a.Run(ctx, func(err error) { t.Error(err) }) })

	eventually.True(t, soak.HangTimeout, "the node names the cause", func() bool { return strings.Contains(a.ProbeFailure(), "not permitted") })
	c, err := net.Dial("tcp", f.Addr('p').String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	eventually.True(t, soak.HangTimeout, "the connection is there", func() bool { return f.Stats().Accepted == 1 })
	stop()
	running.Wait()
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) || resetBeforeDrop != 1 {
		t.Errorf("the phone reads %v; %d connections were reset while the node had the address", err, resetBeforeDrop)
	}
}
