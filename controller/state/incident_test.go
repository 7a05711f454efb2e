package state_test

import (
	"reflect"
	"testing"

	"bellwether/controller/state"
)

func TestIncidentsAreBoundedAndSurviveASnapshot(t *testing.T) {
	s := state.New()
	for i := range int64(state.MaxIncidents + 5) {
		s = apply(t, s, state.Command{PutIncident: &state.Incident{ID: uint64(i + 1), Cause: "stop", End: i, Outages: []state.Outage{{Micros: i}}}})
	}
	all := restored(t, s).Incidents()
	if len(all) != state.MaxIncidents || all[0].ID != 1 || all[1].ID != 7 || !reflect.DeepEqual(all, s.Incidents()) {
		t.Errorf("got %+v, want the one that goes on and the newest", all)
	}
	if _, r := s.Apply(s.Index()+1, []state.Command{{PutIncident: &state.Incident{ID: 7, Node: "n2", Cause: "stop"}}}); r[0].Err == nil {
		t.Error("an incident took the place of another")
	}
}
