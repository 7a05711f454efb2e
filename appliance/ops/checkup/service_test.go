package checkup

import (
	"strings"
	"testing"

	"bellwether/controller/api"
)

func TestTheServiceFindingClaimsOnlyWhatWasProbed(t *testing.T) {
	lone := api.Status{Node: "n1", Nodes: []api.Node{{Name: "n1", Service: "192.0.2.11", Connected: true}}}
	pair := api.Status{Node: "n1", Nodes: append([]api.Node{{Name: "n2", Service: "192.0.2.12", Connected: true}}, lone.Nodes...)}
	well := api.Recovery{Action: api.RecoverNothing}
	for _, tt := range []struct {
		recovery api.Recovery
		status   api.Status
		probe    int
		result   Result
		ends     string
	}{
		{well, pair, 30, OK, "and each trunk answers its probes"},
		{well, pair, 0, OK, "trunk acme has none, so only a call shows whether it works"},
		{well, lone, 30, OK, "no other node can probe this one's firewall"},
		{api.Recovery{Action: api.RecoverByRepair, Reason: "trunk acme is down", Next: []string{"test it"}}, pair, 30, Failed, "trunk acme is down; test it"},
		{api.Recovery{Action: api.RecoverUnconfirmed, Reason: "nobody confirms it", Next: []string{"start n2"}}, pair, 30, Warning, "nobody confirms it; start n2"},
		{api.Recovery{Action: api.RecoverByFailover, Reason: "n2 is down"}, pair, 30, Failed, "n2 is down; run 'bellwether recover'"},
	} {
		f := serviceFinding(tt.recovery, tt.status, []api.Trunk{{TrunkSettings: api.TrunkSettings{Name: "acme", ProbeSeconds: tt.probe}}})
		if f.Result != tt.result || !strings.HasSuffix(f.Error(), tt.ends) {
			t.Errorf("got %s %q, want %s and the end %q", f.Result, f.Error(), tt.result, tt.ends)
		}
	}
}
