package ladder

import (
	"fmt"
	"slices"
	"testing"

	"bellwether/controller/api"
)

func TestTheHSSHasALane(t *testing.T) {
	p, i, s := api.Party{Worker: "p1", Kind: pcscf}, api.Party{Worker: "i1", Kind: icscf}, api.Party{Worker: "s1", Kind: scscf}
	server := api.Party{Worker: "HSS"}
	const register = "REGISTER sip:ims.test SIP/2.0\r\nCall-ID: c\r\nCSeq: 1 REGISTER\r\nVia: SIP/2.0/UDP a;branch="
	trace := api.Trace{Messages: []api.TraceMessage{
		{From: p, To: i, Raw: register + "1"},
		{From: i, To: server, Raw: "Diameter/Cx UAR\r\n"},
		{From: server, To: i, Raw: "Diameter/Cx UAA 2001 FIRST_REGISTRATION\r\n"},
		{From: i, To: s, Raw: register + "2"},
		{From: s, To: server, Raw: "Diameter/Cx MAR\r\n"},
	}}
	l := New(trace).Whole()
	var got []string
	for _, lane := range l.Lanes {
		got = append(got, lane.Title)
	}
	for _, row := range l.Rows {
		got = append(got, fmt.Sprint(row.Text, row.Way))
	}
	if want := []string{"P-CSCF", "I-CSCF", "HSS", "S-CSCF", "REGISTER[0 1]", "UAR[1 2]", "UAA 2001[2 1]", "REGISTER[1 3]", "MAR[3 2]"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if all := Exchanges(trace); len(all) != 1 {
		t.Errorf("got the exchanges %v, want only the registration", all)
	}
}

func TestRxLeavesFromTheSideOfItsPhone(t *testing.T) {
	p, s, server := api.Party{Worker: "p1", Kind: pcscf}, api.Party{Worker: "s1", Kind: scscf}, api.Party{Worker: "PCRF"}
	const invite = "INVITE sip:b@ims.test SIP/2.0\r\nCall-ID: c\r\nCSeq: 1 INVITE\r\nVia: SIP/2.0/UDP a;branch="
	l := New(api.Trace{Messages: []api.TraceMessage{
		{From: p, To: s, Raw: invite + "1"},
		{From: s, To: p, Raw: invite + "2"},
		{From: p, To: server, Raw: "Diameter/Rx AAR\r\n\r\nSide: callee\r\n"},
		{From: server, To: p, Raw: "Diameter/Rx ASR\r\n\r\nSide: caller\r\n"},
		{From: p, To: server, Raw: "Diameter/Rx AAR\r\n\r\nSide: callee\r\n"},
	}})
	if l.Rows[4].Again {
		t.Error("an equal AAR is shown as a retransmission")
	}
	aar, asr := l.Rows[2], l.Rows[3]
	if aar.Text != "AAR" || asr.Text != "ASR" || l.Lanes[aar.Way[1]].Title != "PCRF" || aar.Way[0] != len(l.Lanes)-1 || asr.Way[1] != 0 {
		t.Errorf("got %s%v and %s%v in the lanes %v", aar.Text, aar.Way, asr.Text, asr.Way, l.Lanes)
	}
}
