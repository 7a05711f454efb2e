package ladder

import (
	"fmt"
	"slices"
	"testing"

	"bellwether/controller/api"
)

func TestThePagesMessagesStandBesideSIP(t *testing.T) {
	page, proxy, agent := api.Party{Address: "198.51.100.7:50000"}, api.Party{Worker: "w1", Kind: "webcall"}, api.Party{Address: "192.0.2.9:5060"}
	const headers = "\r\nVia: SIP/2.0/UDP w1;branch=z9hG4bK1\r\nFrom: <sip:web@pbx.test>;tag=1\r\nCSeq: 1 INVITE\r\nTo: <sip:alice@pbx.test>"
	l := New(api.Trace{Messages: []api.TraceMessage{
		{From: page, To: proxy, Transport: "ws", Raw: `<WebCall v="1" seq="1" call="12345678"><group>sales</group></WebCall>`},
		{From: proxy, To: agent, Transport: "udp", Raw: "INVITE sip:alice@pbx.test SIP/2.0" + headers},
		{From: agent, To: proxy, Transport: "udp", Raw: "SIP/2.0 180 Ringing" + headers + ";tag=2"},
		{From: proxy, To: page, Transport: "ws", Raw: `<Wait v="1" seq="1" call="12345678" code="180"/>`},
	}})
	var got []string
	for _, lane := range l.Lanes {
		got = append(got, lane.Title)
	}
	for _, row := range l.Rows {
		got = append(got, fmt.Sprint(row.Text, row.Way))
	}
	if want := []string{"visitor", "WEBCALL", "alice", "WebCall[0 1]", "INVITE[1 2]", "180 Ringing[2 1]", "Wait 180[1 0]"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAPagesMessageHasNoHeaders(t *testing.T) {
	m := Parse("<OK v=\"1\"><sdp>v=0&#13;\na=mid:0&#13;\n</sdp></OK>")
	if want := []string{"<sdp>v=0", "a=mid:0", "</sdp></OK>"}; m.Start != `<OK v="1">` || len(m.Headers) > 0 || !slices.Equal(m.Body, want) {
		t.Errorf("got %+v", m)
	}
}
