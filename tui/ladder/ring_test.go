package ladder

import (
	"fmt"
	"slices"
	"testing"

	"bellwether/controller/api"
)

func TestEachPNHasOneLane(t *testing.T) {
	at := func(name string) api.Party { return api.Party{Worker: name, Kind: pn, Address: name} }
	way := []api.Party{{Address: "10.1.0.20:5060"}, at("a"), at("owner"), at("b"), at("hub"), at("b"), {Address: "10.2.0.20:5060"}}
	var trace api.Trace
	for i := range way[1:] {
		trace.Messages = append(trace.Messages, api.TraceMessage{From: way[i], To: way[i+1], Transport: "udp", Raw: fmt.Sprintf(
			"INVITE sip:bob@x SIP/2.0\r\nVia: SIP/2.0/UDP x;branch=z9hG4bK%d\r\nFrom: <sip:alice@x>;tag=1\r\nTo: <sip:bob@x>\r\nCall-ID: c\r\nCSeq: 1 INVITE\r\n\r\n", i)})
	}
	l := New(trace)
	var names []string
	for _, lane := range l.Lanes {
		names = append(names, lane.Name)
	}
	if want := []string{"10.1.0.20:5060", "a", "owner", "b", "hub", "10.2.0.20:5060"}; !slices.Equal(names, want) {
		t.Errorf("the lanes are %q, want %q", names, want)
	}
	if slices.ContainsFunc(l.Rows, func(r Row) bool { return r.What == Handed }) {
		t.Errorf("a PN takes another's lane over: %+v", l.Rows)
	}
}
