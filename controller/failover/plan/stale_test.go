package plan

import "testing"

func TestOnlyANewLossMakesAPlanStale(t *testing.T) {
	var safe, risky Plan
	risky.Basis = map[string]string{lossOf + "call records": "possible"}
	if Stale(safe.Basis, &risky) == nil {
		t.Error("a plan may lose data that the operator was not told of")
	}
	if err := Stale(risky.Basis, &safe); err != nil {
		t.Errorf("a plan that has become safer is refused: %v", err)
	}
}
