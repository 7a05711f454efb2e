package hostaddr

import (
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

var heldAddress = netip.MustParseAddrPort("192.0.2.11:5060")

// countingProber sends nothing.
type countingProber struct {
	t             *testing.T
	probes, ports atomic.Int64
}

func (p *countingProber) Probe(local netip.AddrPort, peers []netip.AddrPort) error {
	p.probes.Add(int64(len(peers)))
	return p.DropRefusals(local.Addr(), nil)
}

func (p *countingProber) DropRefusals(a netip.Addr, ports []uint16) error {
	if p.ports.Add(int64(len(ports))); a != heldAddress.Addr() {
		p.t.Errorf("the helper acts for %v", a)
	}
	return nil
}

func holding(t *testing.T) (*requestServer, *countingProber) {
	p := &countingProber{t: t}
	s := newRequestServer(p)
	s.track(take, heldAddress.Addr())
	return s, p
}

func TestTheHelperActsOnlyForAnAddressThatItHolds(t *testing.T) {
	dir, err := os.MkdirTemp("", "helper") // short enough for a socket
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	t.Setenv(LeasesVariable, dir)
	node := ProberHere()
	check := func(err error, want string) {
		t.Helper()
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	check(node.Probe(heldAddress, nil), "ask the address helper")
	s, p := holding(t)
	stop, err := s.start(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	peers := slices.Repeat([]netip.AddrPort{netip.MustParseAddrPort("[2001:db8:1111:2222:3333:4444:5555:6666]:65535")}, maxPeers+1)
	check(node.Probe(heldAddress, peers), "")
	check(node.DropRefusals(heldAddress.Addr(), []uint16{5060}), "")
	check(node.DropRefusals(heldAddress.Addr(), make([]uint16, maxPorts+1)), "16 ports")
	check(node.DropRefusals(heldAddress.Addr().Next(), []uint16{22}), "does not hold 192.0.2.12")
	s.track(drop, heldAddress.Addr())
	check(node.Probe(heldAddress, peers), "does not hold 192.0.2.11")
	if p.probes.Load() != maxPeers+1 || p.ports.Load() != 1 {
		t.Errorf("%d probes and %d ports", p.probes.Load(), p.ports.Load())
	}
}

var hundredPeers = `{"Address":"192.0.2.11","Port":5060,"Peers":["192.0.2.1:1"` + strings.Repeat(`,"192.0.2.1:1"`, 99) + `]}`

func TestTheHelperProbesAtABoundedRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, p := holding(t)
		for began := time.Now(); time.Since(began) < time.Second && p.probes.Load() < 1e5; {
			if err := s.handle(strings.NewReader(hundredPeers)); err != nil {
				t.Fatal(err)
			}
		}
		if n := p.probes.Load(); n < 5000 || n > 5300 {
			t.Errorf("%d probes in a second", n)
		}
	})
}

func FuzzRequest(f *testing.F) {
	for _, seed := range []string{hundredPeers, `{"Address":"::ffff:192.0.2.11","Ports":[1]}`, `{}`, strings.Repeat("[", 20_000)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		s, p := holding(t)
		if err := s.handle(strings.NewReader(text)); p.probes.Load() > maxPeers || err != nil && p.probes.Load()+p.ports.Load() > 0 {
			t.Errorf("%d probes and %d ports; %v", p.probes.Load(), p.ports.Load(), err)
		}
	})
}
