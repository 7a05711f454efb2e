package relay

import (
	"testing"

	"bellwether/media/relay/session"
	"bellwether/media/stream/udp/udptest"
)

func TestRelayedAudioHasPriority(t *testing.T) {
	n := newNode(t)
	s, stream, a, b := newSession(t)
	for kind, want := range map[session.Kind]int{session.Audio: 46, session.Video: 0} {
		stream.Kind = kind
		must(t, n.Put(s))
		for from, to := range map[*phone]*phone{a: b, b: a} {
			from.Send(audio(1, want))
			_, got := udptest.ReadDSCP(t, to.conn)
			equal(t, "DSCP", got, want)
		}
	}
}
