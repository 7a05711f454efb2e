package relay

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"bellwether/media/relay/offload"
	"bellwether/media/relay/session"
)

// kernel is a model of package offload in front of a gateway. Packets are handled within send.
type kernel struct {
	*node
	entries map[*entry]bool
	full    bool
	refuses bool
}

type entry struct {
	offload.Route
	offload.State
	kernel           *kernel
	started, refused bool
}

func newKernel(t *testing.T) *kernel {
	k := &kernel{node: newNode(t), entries: map[*entry]bool{}}
	k.config.Offload = k
	return k
}

func (k *kernel) Add(r offload.Route) offload.Entry {
	if k.full {
		return nil
	}
	e := &entry{Route: r, kernel: k, refused: k.refuses}
	k.entries[e] = true
	return e
}

func (e *entry) Start(s offload.State) bool {
	e.State, e.started = s, !e.refused
	return e.kernel.entries[e]
}
func (e *entry) Read() offload.State { return e.State }
func (e *entry) Stop() offload.State { e.started = false; return e.State }
func (e *entry) Remove()             { delete(e.kernel.entries, e) }

// send reports whether the kernel has forwarded the packet.
func (k *kernel) send(from *phone, packet []byte) bool {
	seq, timestamp, ssrc := binary.BigEndian.Uint16(packet[2:]), binary.BigEndian.Uint32(packet[4:]), binary.BigEndian.Uint32(packet[8:])
	for e := range k.entries {
		if e.started && e.From == from.addr && e.In == from.to && e.SSRC == ssrc && e.PayloadType == packet[1] && e.Seq+1 == seq {
			d := k.clock.Sub(e.Heard) - time.Duration(int32(timestamp-e.Timestamp))*time.Second/time.Duration(e.ClockRate)
			e.Seq, e.Timestamp, e.Heard, e.Jitter = seq, timestamp, k.clock, e.Jitter+(d.Abs()-e.Jitter)/16
			must(k.t, k.ports[e.Out].socket.WriteTo(packet, e.To))
			return true
		}
	}
	k.ports[from.to].receive(bytes.Clone(packet), from.addr)
	return false
}

// talk checks that packets first to last arrive, and returns how many the kernel has forwarded.
func (k *kernel) talk(from, to *phone, first, last int) (inKernel int) {
	k.t.Helper()
	for i := first; i <= last; i++ {
		if k.advance(frameTime); k.send(from, audio(1, i)) {
			inKernel++
		}
		equal(k.t, "packet", string(to.Receive()), string(audio(1, i)))
	}
	return inKernel
}

func TestTheKernelChangesNoQualityFigure(t *testing.T) {
	run := func(seed uint64, full bool) (qualities []session.Quality, totals session.Totals) {
		k, random := newKernel(t), rand.New(rand.NewPCG(seed, 0))
		k.full, k.clock = full, time.Unix(1e9, 0)
		a, b := chain(t, k.node)
		seq, ssrc := 65000, uint32(1)
		for range 1000 {
			k.advance(time.Duration(10+random.IntN(21)) * time.Millisecond)
			seq++
			packet := audio(ssrc, seq)
			switch random.IntN(60) {
			case 0: // lost
				continue
			case 1: // late, or a duplicate
				packet = audio(ssrc, seq-1-random.IntN(80))
			case 2:
				packet[1] = 13
			case 3:
				packet = packet[:eventSize]
				packet[1] = 101
			case 4:
				ssrc += uint32(random.IntN(2))
				seq += 5000
			case 5, 6:
				second, _ := k.Report("second")
				qualities = append(qualities, second.Core, k.report().Access)
			}
			k.send(a, packet)
			equal(t, "packet", string(b.Receive()), string(packet))
		}
		return qualities, k.Totals()
	}
	for seed := range uint64(5) {
		want, inGo := run(seed, true)
		got, totals := run(seed, false)
		equal(t, "packets", totals.Packets, inGo.Packets)
		equal(t, "most in the kernel", totals.OffloadedPackets > totals.Packets*3/4, true)
		equal(t, "streams in the kernel", [2]int{totals.Offloaded, inGo.Offloaded}, [2]int{1, 0})
		for i, q := range got {
			equal(t, "jitter, but for rounding", (q.Jitter-want[i].Jitter).Abs() < time.Microsecond, true)
			q.Source, q.Jitter, q.MOS = want[i].Source, want[i].Jitter, want[i].MOS
			equal(t, "quality", q, want[i])
		}
	}
}

func TestASourceInTheKernelIsReplacedOnlyWhenSilent(t *testing.T) {
	k := newKernel(t)
	s, stream, a, b := newSession(t)
	stream.Access.Remote, stream.Access.Signalling = address(host(8)), a.addr.Addr()
	must(t, k.Put(s))
	equal(t, "in the kernel", k.talk(a, b, 0, 200), 200)
	rebound := newPhone(t, address(a.addr.Addr()), a.to)
	k.send(rebound, audio(1, 999))
	equal(t, "in the kernel after a packet from elsewhere", k.talk(a, b, 201, 202), 2)
	equal(t, "towards the old port", k.talk(b, a, 0, 100), 100)
	equal(t, "from the new port", k.talk(rebound, b, 203, 205), 2)
	equal(t, "towards the new port", k.talk(b, rebound, 101, 103), 2)
	equal(t, "entries", len(k.entries), 2)
}

func TestNoEntryOutlivesItsDescription(t *testing.T) {
	k := newKernel(t)
	s, stream, a, b := newSession(t)
	must(t, k.Put(s))
	k.talk(a, b, 0, 100)
	moved := newPhone(t, address(host(4)), b.to)
	stream.Core.Remote = moved.addr
	must(t, k.Put(s))
	equal(t, "in the kernel", k.talk(a, moved, 101, 110), 9)
	last, _ := k.Delete(s.ID)
	equal(t, "packets in the last report", last.Access.Packets, 111)
	equal(t, "entries", len(k.entries), 0)

	a, b = chain(t, k.node)
	equal(t, "of a chain", k.talk(a, b, 0, 1)+k.talk(b, a, 0, 1), 2)
	k.Delete("second")
	equal(t, "entries without one session of the chain", len(k.entries), 0)
}

func TestACallGoesOnWithoutTheKernelAndReturnsToIt(t *testing.T) {
	k := newKernel(t)
	s, _, a, b := newSession(t)
	must(t, k.Put(s))
	k.full = true
	equal(t, "with a full table", k.talk(a, b, 1, 100), 0)
	k.full, k.refuses = false, true
	equal(t, "refused", k.talk(a, b, 101, 200), 0)
	k.refuses = false
	equal(t, "after the refusal", k.talk(a, b, 201, 500) > 100, true)
	clear(k.entries)
	equal(t, "after a restart of the helper", k.talk(a, b, 501, 600), 98)
	equal(t, "packets", k.report().Access.Packets, 600)
}

func TestWhatTheRelayChangesOrRefusesStaysOutOfTheKernel(t *testing.T) {
	for name, change := range map[string]func(*kernel, *session.Stream, *phone){
		"spliced": func(_ *kernel, s *session.Stream, _ *phone) { s.Access.Splice = true },
		"fax":     func(_ *kernel, s *session.Stream, _ *phone) { s.Kind = session.Opaque },
		"SRTP":    func(_ *kernel, s *session.Stream, b *phone) { withSDES(b, &s.Core, "AEAD_AES_128_GCM") },
		"no peer": func(_ *kernel, s *session.Stream, _ *phone) { s.Core.Remote = netip.AddrPort{} },
		"local":   func(_ *kernel, s *session.Stream, _ *phone) { s.Core.Remote = address(host(1)) },
		"refused": func(k *kernel, _ *session.Stream, b *phone) {
			k.config.Allow = func(to netip.AddrPort, _ session.PortRange) bool { return to != b.addr }
		},
	} {
		k := newKernel(t)
		s, stream, a, b := newSession(t)
		change(k, stream, b)
		must(t, k.Put(s))
		k.send(a, audio(1, 1))
		equal(t, "packets: "+name, k.Totals().Packets, 1)
		equal(t, "entries: "+name, len(k.entries), 0)
	}
}

func TestTheKernelForwardsToAnAddressThatWasGivenBack(t *testing.T) {
	k := newKernel(t)
	s, _, a, b := newSession(t)
	takenOver, stream, _, _ := newSession(t)
	takenOver.ID, stream.Core.Local = "taken over", address(b.addr.Addr())
	must(t, k.Put(s))
	must(t, k.Put(takenOver))
	must(t, k.Put(takenOver))
	equal(t, "while the node holds the address", k.talk(a, b, 1, 10), 0)
	k.Delete(takenOver.ID)
	k.advance(offloadInterval)
	equal(t, "afterwards", k.talk(a, b, 11, 20), 9)
}
