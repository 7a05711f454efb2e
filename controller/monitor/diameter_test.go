package monitor

import (
	"testing"

	"bellwether/controller/link/rpc"
	"bellwether/cscf/diameter"
)

func TestDiameterAlarms(t *testing.T) {
	const up, down = diameter.Up, diameter.Down
	report := func(hss1, hss2, cscf diameter.State) rpc.LoadMsg {
		return rpc.LoadMsg{Diameter: &diameter.Status{Peers: []diameter.PeerStatus{
			{Host: "h1", Role: "hss", State: hss1}, {Host: "h2", Role: "hss", State: hss2}, {Host: "s", Role: "cscf", State: cscf},
		}}}
	}
	pcrf := func(state diameter.State, failure string) rpc.LoadMsg {
		return rpc.LoadMsg{Diameter: &diameter.Status{Peers: []diameter.PeerStatus{{Host: "p", Role: "pcrf", State: state}}, BearerFailure: failure}}
	}
	for name, c := range map[string]struct {
		n1, n2 rpc.LoadMsg
		want   string
	}{
		"Diameter is off":              {},
		"each peer is up at some node": {report(down, down, up), report(up, up, down), ""},
		"one HSS is left":              {report(down, down, up), report(diameter.Suspect, up, down), "diameter_peer_down:h1"},
		"one node lacks the PCRF":      {pcrf(up, ""), pcrf(down, ""), "diameter_peer_down:p"},
		"all nodes lack the PCRF":      {pcrf(down, ""), pcrf(down, ""), "diameter_peer_down:p"},
		"a bearer was refused":         {pcrf(up, ""), pcrf(up, "why"), "bearer_failed:n2"},
		"no HSS is left":               {report(down, down, up), rpc.LoadMsg{}, "diameter_peer_down:h1 diameter_peer_down:h2 hss_unreachable"},
	} {
		if got := codes(diameterAlarms(map[string]rpc.LoadMsg{"n1": c.n1, "n2": c.n2})); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
