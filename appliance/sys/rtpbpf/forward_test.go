//go:build integration || soak

package rtpbpf

import (
	"encoding/binary"
	"fmt"
	"testing"
	"time"

	"bellwether/media/stream/reception"
)

func TestOnlyTheNextPacketIsForwarded(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ ipv6, clsact bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) { t.Parallel(); onlyTheNextPacket(newBed(t, c.ipv6, c.clsact)) })
	}
}

func onlyTheNextPacket(b *bed) {
	for name, change := range map[string]func([]byte) []byte{
		"a packet after a loss":   func(p []byte) []byte { p[3]++; return p },
		"a duplicate":             func(p []byte) []byte { binary.BigEndian.PutUint16(p[2:], b.seq); return p },
		"another SSRC":            func(p []byte) []byte { p[8]++; return p },
		"an event":                func(p []byte) []byte { p[1] = 101; return p[:16] },
		"RTCP":                    func(p []byte) []byte { p[1] = 200; return p },
		"STUN":                    func(p []byte) []byte { p[0] = 0; return p },
		"a short header":          func(p []byte) []byte { return p[:11] },
		"a packet of 1,400 bytes": func(p []byte) []byte { return append(p, make([]byte, 1200)...) },
		"fragments":               func(p []byte) []byte { return append(p, make([]byte, 3000)...) },
	} {
		if b.forwards(change(b.next())) {
			b.Fatalf("the kernel forwarded %s", name)
		}
		b.wantKernel()
	}
	if b.send(b.listen(b.phones, b.addr(0, 2), 4002), b.next()); b.forwarded(b.next()) {
		b.Fatal("the kernel forwarded RTP from elsewhere")
	}
	marked := b.next()
	if marked[1] |= 0x80; !b.forwards(marked) {
		b.Fatal("the marker bit kept a packet from the kernel")
	}
	if s := b.entry.Stop(); s.Seq != b.seq || s.SSRC != testSSRC || s.PayloadType != testType {
		b.Fatalf("stopped at %+v, want sequence number %d", s, b.seq)
	}
	b.wantSocket()
	b.arm()
	b.wantKernel()
	b.entry.Remove()
	b.wantSocket()
	b.wantReport(errReleased)
}

func TestJitterIsThatOfRFC3550(t *testing.T) {
	t.Parallel()
	b := newBed(t, false, false)
	last := b.entry.Read()
	for _, ticks := range []int32{160, 160, 0, 4000, -4800, 1 << 30, 160} {
		p, before := b.next(), time.Now()
		binary.BigEndian.PutUint32(p[4:], last.Timestamp+uint32(ticks))
		b.forwards(p)
		got, want := b.entry.Read(), last.Jitter
		if ticks != 0 {
			if d := (got.Heard.Sub(last.Heard) - time.Duration(ticks)*time.Second/8000).Abs(); d < reception.MaxSkew {
				want += (d - want) >> 4
			}
			last = got
		}
		if got.Jitter != want || got.Timestamp != binary.BigEndian.Uint32(p[4:]) || got.Heard.Before(before.Add(-time.Millisecond)) || got.Heard.After(time.Now()) {
			t.Fatalf("after %d ticks at %v: %+v, want a jitter of %v", ticks, before, got, want)
		}
	}
}
