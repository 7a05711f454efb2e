package dispatch

import (
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
)

func TestOnlyATrustedPeerIsServedAtTheSCSCFPort(t *testing.T) {
	peer := phone
	st, _ := cluster(t).Apply(2, []state.Command{{Set: &state.Set{Name: state.TrustedPeersSetting, Value: peer.Remote.Addr().String()}}})
	sealer, _ := token.NewSealer("c1", secret)
	for _, tt := range []struct {
		from  sipmsg.Flow
		route string
		want  Decision
	}{
		{peer, "192.0.2.1", Decision{Verdict: To, Group: i2, Chosen: true}},
		{stranger, "192.0.2.1", Decision{Verdict: Reply, Status: 403}},
		{peer, "forged@192.0.2.1", Decision{Verdict: Reply, Status: 403, Reason: "Invalid Route"}},
		{stranger, "forged@192.0.2.1", Decision{Verdict: Drop, Drop: Forged}},
	} {
		m, err := sipmsg.Parse([]byte(message("INVITE sip:alice@ims.test SIP/2.0", "Route: <sip:"+tt.route+":6060;lr>")))
		if err != nil {
			t.Fatal(err)
		}
		if got := Decide(Input{Message: m, Entry: state.SCSCF.Entry(), Flow: tt.from, State: st, Sealer: sealer, Tables: tables{least: i2}}); got != tt.want {
			t.Errorf("from %s by %s: got %+v, want %+v", tt.from.Remote, tt.route, got, tt.want)
		}
	}
}
