package udp

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"bellwether/packaging/soak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var loopback = netip.MustParseAddrPort("127.0.0.1:0")

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newLoop(t *testing.T) *Loop {
	l, err := NewLoop()
	must(t, err)
	t.Cleanup(func() { must(t, l.Close()) })
	return l
}

// listen opens a socket that reports each datagram as "TEXT from ADDRESS".
func listen(t *testing.T, l *Loop, addr netip.AddrPort, got chan<- string) *Socket {
	t.Helper()
	s, err := l.Listen(addr, 1<<20, func(b []byte, from netip.AddrPort) { got <- fmt.Sprintf("%s from %v", b, from) })
	must(t, err)
	return s
}

func next(t *testing.T, got <-chan string) (text string) {
	t.Helper()
	select {
	case text = <-got:
	case <-time.After(soak.HangTimeout):
		t.Fatal("no datagram arrived")
	}
	return text
}

func TestDatagramsGoBothWaysWithPackageNet(t *testing.T) {
	for _, local := range []string{"127.0.0.1:0", "[::1]:0"} {
		got := make(chan string, 8)
		s := listen(t, newLoop(t), netip.MustParseAddrPort(local), got)
		peer, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(s.Addr()))
		must(t, err)
		largest := strings.Repeat("x", MaxDatagram)
		for _, text := range []string{"", largest + "x", largest} {
			_, err = peer.Write([]byte(text))
			must(t, err)
		}
		if text, want := next(t, got), largest+" from "+peer.LocalAddr().String(); text != want {
			t.Errorf("got %q, want only the largest datagram, from %v", text, peer.LocalAddr())
		}
		must(t, s.WriteTo([]byte("back"), peer.LocalAddr().(*net.UDPAddr).AddrPort()))
		must(t, peer.SetReadDeadline(time.Now().Add(soak.HangTimeout)))
		b := make([]byte, 10)
		if n, err := peer.Read(b); string(b[:n]) != "back" {
			t.Errorf("the peer read %q, %v", b[:n], err)
		}
		must(t, peer.Close())
	}
}

func TestAFloodKeepsItsOrderAndDoesNotStarveAnotherSocket(t *testing.T) {
	const flood = batchSize + 20
	l, got := newLoop(t), make(chan string, flood+1)
	flooded, quiet := listen(t, l, loopback, got), listen(t, l, loopback, got)
	held, release := make(chan string), make(chan struct{})
	sender, err := l.Listen(loopback, 0, func([]byte, netip.AddrPort) { close(held); <-release })
	must(t, err)
	must(t, sender.WriteTo([]byte("hold"), sender.Addr()))
	next(t, held)
	for i := range flood {
		err = errors.Join(err, sender.WriteTo(fmt.Append(nil, i), flooded.Addr()))
	}
	err = errors.Join(err, sender.WriteTo([]byte("quiet"), quiet.Addr()))
	close(release)
	must(t, err)
	served := false
	for i := 0; i < flood; {
		switch text, _, _ := strings.Cut(next(t, got), " "); text {
		case "quiet":
			served = true
		case fmt.Sprint(i):
			i++
		default:
			t.Fatalf("got datagram %s, want %d", text, i)
		}
	}
	if !served {
		t.Error("the other socket waited for the end of the flood")
	}
}

func TestABatchDropsOnlyItsOversizedDatagrams(t *testing.T) {
	l, got := newLoop(t), make(chan string, 8)
	s, largest := listen(t, l, loopback, got), strings.Repeat("x", MaxDatagram)
	sender, err := l.Listen(loopback, 0, func([]byte, netip.AddrPort) { // the loop reads nothing meanwhile
		for _, text := range []string{largest + "x", largest, largest + "x", "end"} {
			_ = s.WriteTo([]byte(text), s.Addr())
		}
	})
	must(t, err)
	must(t, sender.WriteTo([]byte("start"), sender.Addr()))
	for _, want := range []string{largest, "end"} {
		if text, _, _ := strings.Cut(next(t, got), " "); text != want {
			t.Errorf("got %d bytes, want %d", len(text), len(want))
		}
	}
}

func TestWhatASocketRefuses(t *testing.T) {
	l := newLoop(t)
	s := listen(t, l, loopback, nil)
	if _, err := l.Listen(s.Addr(), 0, nil); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("a port in use: got %v", err)
	}
	if err := s.WriteTo([]byte("x"), netip.AddrPortFrom(netip.MustParseAddr("127.255.255.255"), s.Addr().Port())); !errors.Is(err, syscall.EACCES) {
		t.Errorf("a broadcast: got %v", err)
	}
	s.Close()
	second := listen(t, l, loopback, nil) // likely with the same descriptor
	s.Close()
	if err := s.WriteTo(nil, second.Addr()); !errors.Is(err, net.ErrClosed) {
		t.Errorf("a closed socket: got %v", err)
	}
	must(t, second.WriteTo(nil, second.Addr()))
	must(t, l.Close())
	if err := second.WriteTo(nil, second.Addr()); !errors.Is(err, net.ErrClosed) {
		t.Errorf("a socket of a closed loop: got %v", err)
	}
	if _, err := l.Listen(loopback, 0, nil); !errors.Is(err, net.ErrClosed) {
		t.Errorf("a closed loop: got %v", err)
	}
}
