package private

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/cscf/sipmsg"
)

func privateLines(m *sipmsg.Message) (lines []string) {
	for name, value := range m.Headers() {
		if strings.HasPrefix(strings.ToLower(name), "bellwether") {
			lines = append(lines, name+": "+value)
		}
	}
	return lines
}

func TestEachHeaderKeepsItsBytesAndIsStripped(t *testing.T) {
	trunk := Trunk{Name: "acme" + Outgoing, Emergency: true, Numbers: ";numbers=1/2/3/", Callback: true, Phone: Phone{Contact: "sip:a@b", Called: 7}}
	media := Media{Relayed: true, Measured: true, Access: Quality{9, 1, time.Millisecond, 4.25, false}, Core: Quality{Silent: true}}
	source := Source{netip.MustParseAddr("203.0.113.7"), netip.MustParseAddr("10.0.0.7")}
	diverted, transit := Diverted{"sip:a@b", "sip:c@b"}, Transit{"to", 1, "x+y"}
	m := sipmsg.NewRequest("INVITE", "sip:a@b")
	SetMedia(m, media)
	AskForMusic(m)
	SetSource(m, source)
	trunk.AddTo(m)
	diverted.AddTo(m)
	SetTransit(m, transit)
	AddClusterRoute(m, []string{"<sip:r;lr>"})
	want := []string{
		"Bellwether-Media: access;packets=9;lost=1;jitter=1000;mos=4.25;silent=false, core;packets=0;lost=0;jitter=0;mos=0;silent=true",
		"Bellwether-Hold: music",
		"Bellwether-Source: 203.0.113.7;sdp=10.0.0.7",
		"Bellwether-Trunk: acme;outgoing", "Bellwether-Trunk: ;sos", "Bellwether-Trunk: ;numbers=1/2/3/", "Bellwether-Trunk: ;callback=7/sip%3Aa%40b",
		"Bellwether-Diverted: sip:a@b sip:c@b",
		"Bellwether-Transit: to 1 x+y",
		"Bellwether-Route: <sip:r;lr>",
	}
	if got := privateLines(m); !slices.Equal(got, want) {
		t.Errorf("wrote %q", got)
	}
	if c := m.Clone(); TrunkOf(c) != trunk || MediaOf(c) != media || SourceOf(c) != source || TransitOf(c) != transit ||
		TakeDiverted(c) != diverted || !TakeMusic(c) || len(ClusterRouteOf(c)) != 1 {
		t.Error("a value reads differently than it was written")
	}
	m.AddNamed("bellwether-trunk", "forged")
	Strip(m, ForALG)
	if got := privateLines(m); !slices.Equal(got, want[:3]) {
		t.Errorf("the ALG gets %q", got)
	}
	Strip(m, Nothing)
	if got := privateLines(m); got != nil {
		t.Errorf("a phone gets %q", got)
	}
}

func FuzzHeaders(f *testing.F) {
	for _, value := range []string{"relayed;at=::1", "access;packets=1, core;", ";callback=1/%", "to 300 x", "1.2.3.4;sdp="} {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		m := sipmsg.NewRequest("INVITE", "sip:a@b")
		for _, name := range []string{trunkHeader, mediaHeader, sourceHeader, divertedHeader, transitHeader} {
			m.AddNamed(name, value)
		}
		_, _, _, _, _ = TrunkOf(m), MediaOf(m), SourceOf(m), TransitOf(m), TakeDiverted(m)
		Strip(m, Nothing)
		if left := privateLines(m); left != nil {
			t.Errorf("left %q", left)
		}
	})
}

func TestACallbackKeepsTheRouteToItsPhone(t *testing.T) {
	want := Phone{Contact: "sip:a@b;x=/?y=1", Called: 7, Route: "<sip:p@c;lr>,<sip:q@d;lr?z=%2F>", Former: true}
	m := sipmsg.NewRequest("INVITE", "sip:a@b")
	SetTrunk(m, Trunk{Callback: true, Phone: want})
	if got := TrunkOf(m).Phone; got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
