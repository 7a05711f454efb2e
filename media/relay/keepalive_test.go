package relay

import (
	"testing"

	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestKeepAlivesAreRepeatedFromBothPorts(t *testing.T) {
	n := newNode(t)
	s, stream, a, b := newSession(t)
	stream.Core.KeepAlive = true
	ports := []*phone{b, b.rtcp()}
	must(t, n.Put(s))
	for i := range 2 {
		for _, p := range ports {
			equal(t, "packet", string(p.Receive()), string(emptyRTP[:]))
		}
		passes(t, b, a, audio(1, i))
		n.KeepAlive(s.ID)
	}
}

func TestAKeepAliveShowsItsSourceAndIsNotForwarded(t *testing.T) {
	n := newNode(t)
	s, _, a, b := newSession(t)
	must(t, n.Put(s))
	n.Changes()
	router := newPhone(t, address(b.addr.Addr()), b.to)
	router.Send(emptyRTP[:])
	eventually.True(t, soak.HangTimeout, "the source is learned", func() bool { return len(n.Changes()) > 0 })
	passes(t, a, router, audio(1, 1))
	passes(t, router, a, audio(2, 1))
}
