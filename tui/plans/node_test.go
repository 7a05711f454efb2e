package plans

import (
	"slices"
	"testing"

	"bellwether/controller/api"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

func nodePlan() api.Plan {
	return api.Plan{
		Request: api.PlanRequest{Kind: api.NodeFailover, Target: "n1"},
		Steps: []api.PlanStep{
			{Text: "suspend automatic giveback to n1"},
			{Text: "switch the group of p1", Move: &api.Move{What: "p1", Kind: "p-cscf", From: "p1", To: "p2", Users: 307, Calls: 9}},
			{Text: "switch the group of i1", Move: &api.Move{What: "i1", Kind: "i-cscf", From: "i1", To: "i2"}},
			{Text: "switch the group of s1", Move: &api.Move{What: "s1", Kind: "s-cscf", From: "s1", To: "s2", Users: 307, Calls: 11}},
			{Text: "move the service address", Move: &api.Move{What: "192.0.2.101", From: "n1", To: "n2"}},
			{Text: "transfer the leadership", Move: &api.Move{What: "leader", From: "n1"}},
		},
		Effects: api.Effects{Users: 614, Calls: 14, Quorum: api.Quorum{Controllers: 3, Up: 3, Needed: 2}},
	}
}

func TestANodeFailoverInPictures(t *testing.T) {
	c, p := viewtest.Small(), nodePlan()
	s, _ := viewtest.Fold(t, New(p.Request), &c, planned(p))
	viewtest.Golden(t, "node-shown", s, c)
	s, asks := viewtest.Fold(t, s, &c, viewtest.Press("y"))
	if asked(asks) != "run" {
		t.Fatalf("y asks for %+v, want the plan run", asks)
	}
	for _, now := range []api.PlanProgress{{Step: 1, State: api.Done}, {Step: 2, State: api.Done, OutageMS: 21.5}, {Step: 3, State: api.Switching}} {
		s, _ = viewtest.Fold(t, s, &c, view.Answer{Name: "run", More: true, Value: now})
	}
	viewtest.Golden(t, "node-running", s, c)

	result := api.PlanResult{Plan: p, Result: api.Done, OutageMS: 21.5, Handover: &api.Handover{Registrations: 614, RegistrationsKept: 614, Calls: 11, CallsKept: 11}}
	for i, step := range p.Steps {
		result.Steps = append(result.Steps, api.StepResult{Text: step.Text, Result: api.Done, OutageMS: []float64{0, 21.5, 8.2, 19, 0, 0}[i]})
	}
	s, _ = viewtest.Fold(t, s, &c, view.Answer{Name: "run", Value: result})
	viewtest.Golden(t, "node-done", s, c)
	giveback := view.Plan{Request: api.PlanRequest{Kind: api.NodeGiveback, Target: "n1"}}
	if _, asks = viewtest.Fold(t, s, &c, viewtest.Press("B")); !slices.Contains(asks, view.Ask(giveback)) {
		t.Errorf("B asks for %+v, want the plan of the giveback", asks)
	}

	p1 := &c.Status.Workers[0]
	p1.Serving, p1.Standby, p1.Synced, p1.Sync = "p2", "p1", false, "resync"
	if b := s.(Dialog).next(&c); b.Off != "p1 is still syncing; try again in a moment" {
		t.Errorf("while p1 syncs, B is off because of %q", b.Off)
	}
}

func TestYesConfirmsOnlyAHarmlessPlanThatIsShown(t *testing.T) {
	c, p := viewtest.Small(), nodePlan()
	for _, k := range New(p.Request).Keys(&c) {
		if slices.Contains(k.On, "y") {
			t.Error("y works before the plan is shown")
		}
	}
	p.Effects.Lost = 3
	s, asks := viewtest.Fold(t, New(p.Request), &c, planned(p), viewtest.Press("y"))
	if asked(asks) != "" || !s.(Dialog).Typing() {
		t.Errorf("y at a plan that may lose calls asks for %+v, want the name typed first", asks)
	}
}

func TestOddNamesInMovesStayText(t *testing.T) {
	c, p := viewtest.Small(), nodePlan()
	for _, name := range viewtest.Odd {
		p.Steps[1].Move = &api.Move{What: name, Kind: name, From: name, To: name}
		s, _ := viewtest.Fold(t, New(p.Request), &c, planned(p))
		viewtest.Check(t, s, c)
	}
}

func TestARemovalInProgressShowsWhatRemainsAndOffersForce(t *testing.T) {
	c := viewtest.Small()
	p := api.Plan{
		Request: api.PlanRequest{Kind: api.NodeRemove, Target: "n3"},
		Removal: &api.Removal{Begun: true, Waiting: []string{"2 calls must end", "1 phone must change to a proxy other than 192.0.2.103"}},
	}
	s, _ := viewtest.Fold(t, New(p.Request), &c, planned(p))
	viewtest.Golden(t, "removal-waits", s, c)
	p.Request.Force = true
	if _, asks := viewtest.Fold(t, s, &c, viewtest.Press("f")); !slices.Contains(asks, view.Ask(view.Plan{Request: p.Request})) {
		t.Errorf("f asks for %+v, want the forced plan", asks)
	}
}
