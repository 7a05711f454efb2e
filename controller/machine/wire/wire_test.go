package wire

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"bellwether/packaging/testport"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func socket(t *testing.T, host string) (*net.UDPConn, syscall.RawConn, netip.AddrPort) {
	c := must(net.ListenUDP("udp", net.UDPAddrFromAddrPort(testport.At(t, host))))
	t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	return c, must(c.SyscallConn()), netip.MustParseAddrPort(c.LocalAddr().String())
}

func TestDatagramsOfEverySizeComeInOrderWithTheirSender(t *testing.T) {
	for _, host := range []string{"127.0.0.1", "::1"} {
		_, a, from := socket(t, host)
		_, b, to := socket(t, host)
		w, r := NewWriter(a), NewReader(b)
		all := []Datagram{{make([]byte, 65507), to}}
		for n := range Batch + 5 {
			all = append(all, Datagram{bytes.Repeat([]byte{byte(n)}, n), to})
		}
		allocations := testing.AllocsPerRun(20, func() {
			for rest := all; len(rest) > 0; {
				rest = rest[must(w.Write(rest, true)):]
			}
			for rest := all; len(rest) > 0; {
				for _, d := range must(r.Read()) {
					if d.Peer != from || !bytes.Equal(d.Bytes, rest[0].Bytes) {
						t.Fatalf("%d bytes came from %v, want %d from %v", len(d.Bytes), d.Peer, len(rest[0].Bytes), from)
					}
					rest = rest[1:]
				}
			}
		})
		if allocations > 0 {
			t.Errorf("%s: %v allocations", host, allocations)
		}
	}
}

func TestAnErrorIsThatOfTheFirstDatagram(t *testing.T) {
	c, raw, to := socket(t, "127.0.0.1")
	w, all := NewWriter(raw), []Datagram{{[]byte("a"), to}, {make([]byte, 65508), to}, {[]byte("c"), to}}
	if n, err := w.Write(all, false); n != 1 || err != nil {
		t.Errorf("before one that is too long: %d sent, %v", n, err)
	}
	if n, err := w.Write(all[1:], false); n != 0 || !errors.Is(err, syscall.EMSGSIZE) {
		t.Errorf("one that is too long: %d sent, %v", n, err)
	}
	c.Close()
	if got, err := NewReader(raw).Read(); len(got) > 0 || !errors.Is(err, net.ErrClosed) {
		t.Errorf("a closed socket gives %v, %v", got, err)
	}
}

func TestAddressesKeepTheirZone(t *testing.T) {
	var s sockaddr
	for _, text := range []string{"[fe80::1%lo]:5060", "[fe80::1%999999]:1", "[2001:db8::1]:65535", "192.0.2.1:5060"} {
		s.set(netip.MustParseAddrPort(text), new(zones))
		if got := s.get(new(zones)); got.String() != text {
			t.Errorf("%s comes back as %v", text, got)
		}
	}
}

func TestAStreamTakesWhatFitsAndNeverWaits(t *testing.T) {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	defer l.Close()
	a, b := NewStream(must(net.Dial("tcp", l.Addr().String()))), NewStream(must(l.Accept()))
	defer b.Close()
	_ = b.SetReadDeadline(time.Now().Add(time.Millisecond))
	if _, err := b.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("nothing came: %v", err)
	}
	_ = b.SetReadDeadline(time.Time{})
	var taken []byte
	text := bytes.Repeat([]byte("0123456"), 10_000)
	for n := a.Offer(text); n > 0; n = a.Offer(text) {
		taken = append(taken, text[:n]...)
	}
	a.Close()
	if got, err := io.ReadAll(b); err != nil || len(got) == 0 || !bytes.Equal(got, taken) || a.Offer(text) != 0 {
		t.Errorf("%d of %d bytes came, %v", len(got), len(taken), err)
	}
}

func TestAStreamIsAConnection(t *testing.T) {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	defer l.Close()
	near, far := must(net.Dial("tcp", l.Addr().String())), must(l.Accept())
	defer near.Close()
	s, sent, got := NewStream(near), make([]byte, 48<<20), make([]byte, 48<<20) // more than the kernel holds
	_, _ = rand.NewChaCha8([32]byte{}).Read(sent)
	_ = s.SetWriteDeadline(time.Now().Add(50 * time.Millisecond))
	n, err := s.Write(sent)
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("to one who does not read: %d bytes, %v", n, err)
	}
	_ = s.SetWriteDeadline(time.Time{})
	var reader sync.WaitGroup
	reader.Go(func() { _, _ = io.ReadFull(NewStream(far), got); far.Close() })
	rest, err := s.Write(sent[n:])
	if reader.Wait(); err != nil || n+rest != len(sent) || !bytes.Equal(got, sent) {
		t.Errorf("%d and %d bytes were written, %v; or others have come", n, rest, err)
	}
	if _, err := s.Write(sent); !errors.Is(err, syscall.EPIPE) && !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("to one who is gone: %v", err)
	}
}
