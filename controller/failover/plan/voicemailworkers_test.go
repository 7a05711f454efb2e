package plan

import (
	"fmt"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

func TestVoicemailWorkersGoToNodesThatAreUp(t *testing.T) {
	up := map[string]bool{"n2": true, "n3": true}
	var got string
	for _, w := range FirstVoicemailWorkers(three(t, state.Command{Set: &state.Set{Name: WorkerSetting + "v1", Value: Removed}}), up) {
		got += fmt.Sprint(w.ID, "@", w.Node, " ")
	}
	if got != "v2@n2 v3@n3 " {
		t.Errorf("got %s", got)
	}
	lone := state.Command{PutWorker: &state.Worker{ID: "v1", Kind: state.Voicemail, Node: "n2"}}
	if w, needed := VoicemailStandby(three(t, lone), up); needed {
		t.Errorf("an operator's single worker gets %+v", w)
	}
	if w, _ := VoicemailStandby(three(t, lone, state.Command{Set: &state.Set{Name: VoicemailStandbySetting, Value: "yes"}}), up); w.Node != "n3" {
		t.Errorf("a cluster that has grown gets %+v", w)
	}
}

func TestEachNodeGetsAVoicemailWorkerUnlessAnOperatorChooses(t *testing.T) {
	c := withMailboxes(t)
	c.voicemail("v2", "n2")
	expect := func(want string) {
		t.Helper()
		if w := NextVoicemailWorker(c.State, c.Up); w.ID != want {
			t.Errorf("got %+v, want %q", w, want)
		}
	}
	expect("")
	c.commit(state.Command{Set: &state.Set{Name: VoicemailEverywhereSetting, Value: "yes"}})
	expect("v-n3")
	c.commit(state.Command{SetMode: &state.SetMode{Worker: "v2", Mode: state.Drained}})
	p, err := Make(c.View, api.PlanRequest{Kind: api.WorkerRemove, Target: "v2"})
	if err != nil {
		t.Fatal(err)
	}
	for _, cmd := range p.Commands(c.At) {
		c.commit(cmd)
	}
	expect("")
}
