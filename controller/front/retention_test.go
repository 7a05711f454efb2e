package front

import (
	"runtime"
	"testing"
	"time"
	"weak"

	"bellwether/packaging/eventually"
)

func TestAnIdleFrontDoesNotRetainAnOldState(t *testing.T) {
	cl := newCluster(t)
	f := newFront(t, cl)
	w, ph := connect(t, f, p1), newPhone(t)
	flow := ph.flow(f, 'p')
	f.Bind(flow, p1, time.Now().Add(time.Hour))
	register := message("REGISTER sip:ims.test SIP/2.0")

	r := settled(f)
	r.at.registers.since, r.at.registers.count = r.now, coalesceAfter
	r.datagram([]byte(register), ph.addr) // coalesced
	defer runtime.KeepAlive(r.at)         // a listener of its own, which the front does not hold
	w.next(t)
	ph.send(flow.Local, register)
	w.next(t)

	old := weak.Make(cl.state.Swap(newCluster(t).State()))
	eventually.True(t, 5*time.Second, "the old state is collected", func() bool {
		runtime.GC()
		return old.Value() == nil
	})
}
