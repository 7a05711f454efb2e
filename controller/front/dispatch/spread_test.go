package dispatch

import (
	"fmt"
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
)

func TestReregistrationDuringASpread(t *testing.T) {
	cmds := []state.Command{{RaiseSchema: &state.RaiseSchema{To: state.SpreadVersion}}}
	for i := range 10 {
		cmds = append(cmds, state.Command{Assign: &state.Assign{Kind: state.PCSCF, User: fmt.Sprint("sip:u", i), Hint: p1}})
	}
	st, _ := cluster(t).Apply(2, append(cmds, state.Command{PutWorker: &state.Worker{ID: "new", Kind: state.PCSCF, Node: "b"}}))
	sealer, err := token.NewSealer("c1", secret)
	if err != nil {
		t.Fatal(err)
	}
	at := func(g state.GroupID) map[sipmsg.Flow]state.GroupID { return map[sipmsg.Flow]state.GroupID{phone: g} }
	for _, tc := range []struct {
		name, user string
		tab        tables
		want       Decision
	}{
		{"the leader decides about a user of a full group", "carol", tables{flows: at(p1)}, Decision{Verdict: Reserve, Kind: state.PCSCF, User: "sip:carol@ims.test"}},
		{"a user of a group below the mean stays", "alice", tables{flows: at(p2)}, Decision{Verdict: To, Group: p2}},
		{"a new user follows the flow", "dorothea", tables{flows: at(p1)}, Decision{Verdict: To, Group: p1}},
		{"a flow gets no third group", "carol", tables{flows: at(p1), other: at(p2)}, Decision{Verdict: To, Group: p1}},
		{"a user who has moved does not return", "alice", tables{flows: at(p1), other: at(p2)}, Decision{Verdict: To, Group: p2}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			m, err := sipmsg.Parse([]byte(message("REGISTER sip:ims.test SIP/2.0", "To: <sip:"+tc.user+"@ims.test>")))
			if err != nil {
				t.Fatal(err)
			}
			if got := Decide(Input{Message: m, Entry: 'p', Flow: phone, State: st, Sealer: sealer, Tables: tc.tab}); got != tc.want {
				t.Errorf("got %+v, want %+v", got, tc.want)
			}
		})
	}
}
