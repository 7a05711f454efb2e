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
