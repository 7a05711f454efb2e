package failure

import (
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/transaction"
)

func TestACauseNamesTheTrunkOrTheDialPlan(t *testing.T) {
	for want, r := range map[string]Record{
		"trunk acme: Authentication Failed":               {Status: 502, Reason: "Authentication Failed", Origin: transaction.Relayed, Trunk: "acme"},
		"the dial plan has no route for the number":       {Status: 404, Reason: "No Route"},
		"the caller's class does not allow the number":    {Status: 403, Reason: "Call Not Allowed"},
		"rejected by P-CSCF p1: Trunk Call Limit Reached": {Status: 480, Reason: "Trunk Call Limit Reached"},
	} {
		r.Worker = Party{Group: 1, Kind: state.PCSCF, Name: "p1"}
		if _, got := Cause(r); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
