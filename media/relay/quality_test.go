package relay

import (
	"testing"

	"bellwether/media/relay/session"
)

func TestRTCPAndFaxAreReportedBySide(t *testing.T) {
	n := newNode(t)
	s, stream, a, b := newSession(t)
	must(t, n.Put(s))
	passes(t, a.rtcp(), b.rtcp(), receiverReport(1))
	heard := func() [2]bool {
		last := n.report().LastFrom
		return [2]bool{!last[0].IsZero(), !last[1].IsZero()}
	}
	equal(t, "after RTCP from the access side", heard(), [2]bool{true, false})
	stream.Kind = session.Opaque
	must(t, n.Put(s))
	passes(t, b, a, []byte{0, 0, 1, 2, 0, 0})
	equal(t, "after UDPTL from the core side", heard()[1], true)
}
