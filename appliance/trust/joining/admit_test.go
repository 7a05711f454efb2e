package joining

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"bellwether/appliance/trust/pki"
	"bellwether/controller/state"
)

func TestAServiceAddressStaysWithItsNode(t *testing.T) {
	taken := netip.MustParseAddr("127.0.0.11")
	st, _ := state.New().Apply(1, []state.Command{{PutNode: &state.Node{Name: "n1", ClusterAddr: "127.0.0.1:7400", Service: taken, P: 5060}}})
	for _, tt := range []struct {
		node    string
		service netip.Addr
		port    uint16
		want    string
	}{
		{"n2", taken, 5060, "is the service address of node n1"},
		{"n2", taken, 5070, "<nil>"},
		{"n1", taken, 5060, "<nil>"},
		{"n1", taken.Next(), 5060, "phones reach node n1 at 127.0.0.11"},
	} {
		err := Applicant{Version: state.Version, Addr: netip.MustParseAddrPort("127.0.0.2:7400"), Service: tt.service, Port: tt.port}.checkCluster(st, tt.node)
		if !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%+v: got %v", tt, err)
		}
	}
}

func TestTheForecastOfVotesCountsAJoinInProgress(t *testing.T) {
	m := state.Membership{Voters: 1, Members: []state.Member{
		{Name: "n1", Addr: "192.0.2.1:7400"}, {Name: "n2", Addr: "192.0.2.2:7400"}, {Name: "n3", Addr: "192.0.2.3:7400", Status: state.MemberJoining},
	}}
	if got := votes(m, "n4", pki.Worker); !strings.Contains(got, "will not vote") || !strings.Contains(got, "3 voters") {
		t.Error(got)
	}
}

func TestEveryPossibleSuccessorOfTheOnlyVoterGetsTheKey(t *testing.T) {
	m := state.Membership{Voters: 1, Members: []state.Member{{Name: "n1"}, {Name: "n2"}, {Name: "n3", Worker: true}, {Name: "n4", Status: state.MemberJoining}}}
	for node, want := range map[string]bool{"n2": true, "n3": true, "n4": false, "n5": false} {
		if got := mayHoldKey(m, []string{"n1"}, node); got != want {
			t.Errorf("%s gets the key: %v", node, got)
		}
	}
}
