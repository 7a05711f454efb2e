package relay

import (
	"testing"

	"bellwether/media/relay/session"
	"bellwether/media/stream/reception"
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

func TestOnlyACallWithSoundBothWaysHasAMOS(t *testing.T) {
	n := newNode(t)
	s, _, a, b := newSession(t)
	must(t, n.Put(s))
	passes(t, a, b, audio(1, 1))
	equal(t, "before the callee's first packet", n.report().Summary(true), session.Summary{})
	passes(t, b, a, audio(2, 1))
	equal(t, "a good MOS", n.report().Summary(true).MOS > 4, true)
	n.advance(reception.SilenceTimeout)
	equal(t, "after both have stopped", n.report().Summary(true), session.Summary{NoSoundFrom: session.Both})
	passes(t, b, a, audio(2, 2))
	equal(t, "beside another relay's good report", session.Summary{MOS: 4.4}.Worse(n.report().Summary(true)).MOS, 0)
}
