package ladder

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/api"
)

func TestAnApplicationServerHasItsOwnLane(t *testing.T) {
	parties := map[string]api.Party{
		"alice": {Address: "192.0.2.1:5060"}, "bob": {Address: "192.0.2.2:5060"},
		"as": {Address: "192.0.2.7:5060"}, "dialled": {Address: "192.0.2.7:40000"},
		"p": {Worker: "p1", Kind: pcscf}, "i": {Worker: "i1", Kind: icscf}, "s": {Worker: "s1", Kind: scscf},
	}
	for _, tt := range []struct{ name, hops, lanes, ways string }{
		{"it serves the caller", "alice>p p>s s>as as>s s>i i>s s>p p>bob",
			"alice P-CSCF S-CSCF server I-CSCF S-CSCF P-CSCF bob", "01 12 23 32 24 45 56 67"},
		{"it serves the callee, over a connection of its own", "alice>p p>s s>i i>s s>as dialled>s s>p p>bob",
			"alice P-CSCF S-CSCF I-CSCF server S-CSCF P-CSCF bob", "01 12 23 35 54 45 56 67"},
		{"it serves both", "alice>p p>s s>as as>s s>i i>s s>as as>s s>p p>bob",
			"alice P-CSCF S-CSCF server I-CSCF S-CSCF P-CSCF bob", "01 12 23 32 24 45 53 35 56 67"},
		{"it calls", "as>i i>s s>p p>bob", "server I-CSCF S-CSCF P-CSCF bob", "01 12 23 34"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var requests, responses []api.TraceMessage
			for i, hop := range strings.Fields(tt.hops) {
				a, b, _ := strings.Cut(hop, ">")
				headers := fmt.Sprintf("\r\nVia: SIP/2.0/TCP a;branch=%d\r\nCSeq: 1 INVITE\r\nFrom: <sip:alice@ims.test>;tag=a\r\nTo: <sip:bob@ims.test>", i)
				requests = append(requests, api.TraceMessage{From: parties[a], To: parties[b], Transport: "tcp", Raw: "INVITE sip:bob@ims.test SIP/2.0" + headers})
				responses = append([]api.TraceMessage{{From: parties[b], To: parties[a], Transport: "tcp", Raw: "SIP/2.0 200 OK" + headers + ";tag=b"}}, responses...)
			}
			l := New(api.Trace{Messages: append(requests, responses...)})
			t.Log("\n" + strings.Join(l.Whole().Compact(116, 30), "\n"))
			var lanes, ways, back []string
			for _, x := range l.Lanes {
				lanes = append(lanes, x.Title)
			}
			for _, r := range l.Rows {
				switch {
				case r.What != Hop:
					t.Errorf("a lane is renamed to %s", r.Text)
				case r.Status == 0:
					ways = append(ways, fmt.Sprintf("%d%d", r.Way[0], r.Way[1]))
				default:
					back = append([]string{fmt.Sprintf("%d%d", r.Way[1], r.Way[0])}, back...)
				}
			}
			if strings.Join(lanes, " ") != tt.lanes || strings.Join(ways, " ") != tt.ways || strings.Join(back, " ") != tt.ways {
				t.Errorf("lanes %v, requests %v, responses %v; want %s and %s", lanes, ways, back, tt.lanes, tt.ways)
			}
		})
	}
}
