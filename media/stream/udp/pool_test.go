package udp

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

func newPool(t *testing.T, size int) *Pool {
	p := NewPool(size, Options{Period: DefaultPeriod})
	t.Cleanup(func() { must(t, p.Close()) })
	return p
}

func acquire(t *testing.T, p *Pool, beside *Loop) *Loop {
	t.Helper()
	l, err := p.Acquire(beside)
	must(t, err)
	return l
}

func TestAPoolStartsLoopsOnDemandAndFillsTheEmptiest(t *testing.T) {
	p := newPool(t, 4)
	expect := func(want ...int) {
		t.Helper()
		if got := p.Streams(); !slices.Equal(got, want) {
			t.Fatalf("the loops have %v streams, want %v", got, want)
		}
	}
	expect()
	p.Release(acquire(t, p, nil))
	first := acquire(t, p, acquire(t, p, nil))
	expect(2)
	var wg sync.WaitGroup
	for range 38 {
		wg.Go(func() { _, _ = p.Acquire(nil) })
	}
	wg.Wait()
	expect(10, 10, 10, 10)
	for range 5 {
		p.Release(first)
	}
	for range 4 {
		acquire(t, p, nil)
	}
	expect(9, 10, 10, 10)
	must(t, p.Close())
	if _, err := p.Acquire(nil); !errors.Is(err, net.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}

// With 2,000 peers, 1.3 times the mean is more than seven standard deviations of the kernel's hash.
func TestAPoolSpreadsThePeersOfASharedPort(t *testing.T) {
	const loops, peers, atOnce = 4, 2000, 50
	p, got := newPool(t, loops), make(chan string, atOnce)
	acquire(t, p, nil)
	acquire(t, p, nil)
	port, err := p.Listen(netip.MustParseAddrPort("127.0.0.1:0"), 0, nil)
	must(t, err)
	acquire(t, p, nil)
	acquire(t, p, nil)
	for i := range loops {
		s := port.Sender()
		s.mu.Lock()
		s.handler = func([]byte, netip.AddrPort) { got <- string(rune('a' + i)) }
		s.mu.Unlock()
	}
	outside, shares := newLoop(t), map[string]int{}
	for round := range byte(peers / atOnce) {
		for i := range byte(atOnce) {
			peer := listen(t, outside, netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 1 + round, 1 + i}), 0), nil)
			must(t, peer.WriteTo([]byte("x"), port.Addr()))
			peer.Close()
		}
		for range atOnce {
			shares[next(t, got)]++
		}
	}
	for _, n := range shares {
		if n > 1.3*peers/loops {
			t.Fatalf("the loops' peers: %v", shares)
		}
	}
}

func TestAPoolSharesItsPortWithNoOther(t *testing.T) {
	p, other := newPool(t, 3), newPool(t, 2)
	port, err := p.Listen(netip.MustParseAddrPort("127.77.20.6:9001"), 0, nil)
	must(t, err)
	acquire(t, p, nil)
	acquire(t, p, nil)
	if _, err := other.Listen(port.Addr(), 0, nil); !errors.Is(err, unix.EADDRINUSE) {
		t.Fatalf("a second listener: %v", err)
	}
	port.Close()
	acquire(t, p, nil) // a later loop does not open it again
	_, err = other.Listen(port.Addr(), 0, nil)
	must(t, err)
}
