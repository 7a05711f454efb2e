package webcall

import (
	"net/netip"
	"testing"

	"bellwether/cscf/report/cdr"
	"bellwether/media/webcall/bridge"
	"bellwether/media/webcall/call"
)

func TestRecordsNameMissingAudioInPlaceOfAMOS(t *testing.T) {
	good, silent := bridge.Leg{Received: 500}, bridge.Leg{Received: 500, Silent: true}
	stranger := netip.MustParseAddrPort("192.0.2.9:4000")
	for _, tt := range []struct {
		name, ended  string
		quality      bridge.Quality
		mos          bool
		from, reason string
	}{
		{"both sides send", "", bridge.Quality{Page: good, SIP: good, DroppedFrom: stranger}, true, "", ""},
		{"a short call has no packet of the agent", "", bridge.Quality{Page: good}, false, "", ""},
		{"the visitor has stopped", "", bridge.Quality{Page: silent, SIP: good, DroppedFrom: stranger}, false, "caller", "no audio from the visitor"},
		{"both have stopped", "", bridge.Quality{Page: silent, SIP: silent}, false, "both", "no audio from the agent or the visitor"},
		{"RTP comes from elsewhere", "", bridge.Quality{Page: good, SIP: silent, DroppedFrom: stranger}, false, "callee",
			"no audio from the agent; dropped packets from 192.0.2.9:4000"},
		{"the PBX dies during a hold", call.DialogLost, bridge.Quality{Codec: "PCMU", Hold: true, Page: good, SIP: good}, false, "callee",
			call.DialogLost + "; no audio from the agent"},
		{"the PBX dies during a chat", call.DialogLost, bridge.Quality{}, false, "", call.DialogLost},
	} {
		if r := withAudio(cdr.Record{Reason: tt.ended}, tt.quality); (r.MOS != 0) != tt.mos || r.NoSoundFrom != tt.from || r.Reason != tt.reason {
			t.Errorf("%s: got MOS %v, no sound from %q, reason %q", tt.name, r.MOS, r.NoSoundFrom, r.Reason)
		}
	}
}
