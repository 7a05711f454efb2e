//go:build !race

package esp

import (
	"runtime"
	"testing"

	"bellwether/controller/front/esp/packet"
	"bellwether/cscf/ipsec"
)

func TestAnIdleSetIsSmall(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before, sas := heap(), newTable()
	for n := range 50_000 {
		s := testSet(n)
		sas.put(s, ipsec.Sequence{}, created)
		if n%4 == 0 {
			next(t, sas, s, down)
		}
	}
	sas.reports()
	each := (heap() - before) / int64(len(sas.sets))
	if t.Logf("%d bytes for each of %d sets", each, len(sas.sets)); each >= 600 {
		t.Error("want less than 600")
	}
}

func TestAPacketAllocatesNothing(t *testing.T) {
	s := testSet(1)
	s.UE.SPIS = s.PCSCF.SPIS // so that it opens its own packets
	sas, segment := tableWith(s, ipsec.Sequence{}, 0), datagram(s)
	p := packet.IP{From: s.Remote, To: s.Local}
	n := testing.AllocsPerRun(100, func() {
		p.Payload, _ = sas.seal(p.Payload[:0], sas.sets[s.ID()], down, packet.UDP, segment)
		sas.open(p)
	})
	if n != 0 || sas.stats.Received != 101 {
		t.Errorf("%v allocations, %+v", n, sas.stats)
	}
}
