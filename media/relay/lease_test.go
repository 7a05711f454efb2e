package relay

import (
	"testing"
	"time"
)

func TestNothingIsForwardedWithoutALease(t *testing.T) {
	n := newNode(t)
	ends := n.clock.Add(frameTime)
	n.config.Lease = func() time.Duration { return ends.Sub(n.clock) }
	s, _, access, core := newSession(t)
	must(t, n.Put(s))
	for i := range 3 {
		if i == 2 {
			ends = n.clock.Add(time.Second)
		}
		n.ports[access.to].receive(audio(1, i), access.addr)
		n.advance(frameTime)
	}
	equal(t, "within the lease", string(core.Receive()), string(audio(1, 0)))
	equal(t, "after its renewal", string(core.Receive()), string(audio(1, 2)))
}
