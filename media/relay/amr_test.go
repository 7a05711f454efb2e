//go:build integration || soak

package relay

import (
	"testing"

	"bellwether/media/codec/amr"
	"bellwether/media/codec/amr/amrtest"
	"bellwether/media/relay/session"
)

func TestAHandsetsAudioKeysAndModeRequestsPass(t *testing.T) {
	amrtest.Install(t)
	n := newNode(t)
	s, described, access, core := newSession(t)
	desk := newSpeaker(access, &described.Access, pcmu, events)
	handset := newSpeaker(core, &described.Core, session.Format{PT: 104, Name: "AMR-WB", Rate: 16000, Params: "octet-align=1;mode-set=1,7"}, session.Format{PT: 105, Rate: 16000})
	must(t, n.Put(s))
	for _, pair := range [][2]*speaker{{handset, desk}, {desk, handset}} {
		from, to := pair[0], pair[1]
		from.isHeard(n, to, 0)
		from.presses(n, to)
	}
	const wantsMode1 = 1 << 4
	handset.sends(desk, 104, []byte{wantsMode1, amr.NoData<<3 | 4}, 0)
	for _, mode := range []byte{7, 1} { // it changes at every second frame
		desk.next.Timestamp += 160
		equal(t, "mode", desk.sends(handset, pcmu.PT, make([]byte, 160), 0).Payload[1]>>3, mode)
	}
	n = n.failover(&s)
	desk.isHeard(n, handset, maxUnstored)
}
