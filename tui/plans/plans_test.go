package plans

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

var failover = api.PlanRequest{Kind: api.WorkerFailover, Target: "s1"}

func proposal() api.Plan {
	return api.Plan{
		Request: failover, Basis: map[string]string{"group 3": "4"},
		Steps:    []api.PlanStep{{Text: "switch the group of s1 (307 users, 11 calls) from s1 to s2 on node n2"}},
		Effects:  api.Effects{Users: 307, Calls: 11, Quorum: api.Quorum{Controllers: 3, Up: 3, Needed: 2}},
		Warnings: []string{"the group returns automatically once s1 has been in sync for a minute"},
	}
}

func planned(p api.Plan) view.Answer { return view.Answer{Name: "plan", Value: p} }

// asked is the name of the only call that a screen asks for, "" for none.
func asked(asks []view.Ask) string {
	for _, a := range asks {
		if c, ok := a.(view.Call); ok {
			return c.Name
		}
	}
	return ""
}

func closed(asks []view.Ask) bool { return slices.Contains(asks, view.Ask(view.Close{})) }

func TestAFailoverInPictures(t *testing.T) {
	c := viewtest.Small()
	s, asks := viewtest.Fold(t, New(failover), &c, view.Opened{})
	if asked(asks) != "plan" {
		t.Fatalf("the dialog begins with %+v, want the question for the plan", asks)
	}
	viewtest.Golden(t, "asking", s, c)
	s, _ = viewtest.Fold(t, s, &c, planned(proposal()))
	viewtest.Golden(t, "shown", s, c)
	s, asks = viewtest.Fold(t, s, &c, viewtest.Press("right"), viewtest.Press("enter"))
	if asked(asks) != "run" {
		t.Fatalf("agreeing asks for %+v", asks)
	}
	s, _ = viewtest.Fold(t, s, &c, view.Answer{Name: "run", More: true, Value: api.PlanProgress{Step: 1, State: "switching"}})
	viewtest.Golden(t, "running", s, c)
	for _, k := range s.Keys(&c) {
		if k.On[0] == "enter" && k.Off == "" {
			t.Error("enter pressed twice closes the dialog before its result is seen")
		}
	}
	result := api.PlanResult{Plan: proposal(), Result: api.Done, OutageMS: 76.4, Handover: &api.Handover{Registrations: 5, RegistrationsKept: 5, Calls: 3, CallsKept: 2}, Steps: []api.StepResult{{Text: proposal().Steps[0].Text, Result: api.Done, OutageMS: 76.4}}}
	s, _ = viewtest.Fold(t, s, &c, view.Answer{Name: "run", Value: result})
	viewtest.Golden(t, "done", s, c)
	if _, asks = viewtest.Fold(t, s, &c, viewtest.Press("enter")); !closed(asks) || !slices.Contains(asks, view.Ask(view.Say{Text: "worker failover s1: done, longest outage 76.4 ms"})) {
		t.Errorf("closing asks for %+v, want the result said", asks)
	}
	_, asks = viewtest.Fold(t, s, &c, viewtest.Press("B"))
	if want := (view.Plan{Request: api.PlanRequest{Kind: api.WorkerGiveback, Target: "s1"}}); !slices.Contains(asks, view.Ask(want)) {
		t.Errorf("giving back asks for %+v, want the plan of it", asks)
	}
}

// TestButtonsAreClicked: each does what it does by key, and nothing beside them does.
func TestButtonsAreClicked(t *testing.T) {
	c := viewtest.Small()
	s, _ := viewtest.Fold(t, New(failover), &c, planned(proposal()))
	if _, asks := viewtest.Fold(t, s, &c, viewtest.Point("Cancel")); !closed(asks) {
		t.Errorf("Cancel asks for %+v", asks)
	}
	if _, asks := viewtest.Fold(t, s, &c, viewtest.Point("Quorum")); len(asks) > 0 {
		t.Errorf("a line of the plan asks for %+v", asks)
	}
	s, asks := viewtest.Fold(t, s, &c, viewtest.Point("Fail over"))
	if asked(asks) != "run" {
		t.Fatalf("Fail over asks for %+v", asks)
	}
	s, _ = viewtest.Fold(t, s, &c, view.Answer{Name: "run", Value: api.PlanResult{Plan: proposal(), Result: api.Done}})
	if _, asks = viewtest.Fold(t, s, &c, viewtest.Point("Give back")); !slices.Contains(asks, view.Ask(view.Plan{Request: api.PlanRequest{Kind: api.WorkerGiveback, Target: "s1"}})) {
		t.Errorf("Give back asks for %+v", asks)
	}
}

// TestNothingIsDoneByAccident: the first enter, esc, and whatever comes before the
// plan was seen.
func TestNothingIsDoneByAccident(t *testing.T) {
	c := viewtest.Small()
	s, _ := viewtest.Fold(t, New(failover), &c, view.Opened{})
	if _, asks := viewtest.Fold(t, s, &c, viewtest.Press("enter")); asked(asks) != "" || !closed(asks) {
		t.Errorf("enter before the plan is there asks for %+v", asks)
	}
	s, _ = viewtest.Fold(t, s, &c, planned(proposal()))
	if _, asks := viewtest.Fold(t, s, &c, viewtest.Press("enter")); asked(asks) != "" || !closed(asks) {
		t.Errorf("enter at the plan asks for %+v, want it closed", asks)
	}
}

// TestWhatMayLoseCallsNeedsTheName typed, whole.
func TestWhatMayLoseCallsNeedsTheName(t *testing.T) {
	c := viewtest.Small()
	p := proposal()
	p.Effects.Lost, p.Effects.Exposed = 3, 40
	s, _ := viewtest.Fold(t, New(failover), &c, planned(p), viewtest.Press("right"))
	viewtest.Golden(t, "grave", s, c)
	s, asks := viewtest.Fold(t, s, &c, viewtest.Press("enter"), viewtest.Type("s"), viewtest.Press("enter"))
	if asked(asks) != "" {
		t.Fatalf("half of the name asks for %+v", asks)
	}
	if text := strings.Join(viewtest.Lines(s, c, viewtest.Sizes[0]), "\n"); !strings.Contains(text, "This is not s1") {
		t.Errorf("it does not say what is wrong:\n%s", text)
	}
	if _, asks = viewtest.Fold(t, s, &c, viewtest.Type("1"), viewtest.Press("enter")); asked(asks) != "run" {
		t.Errorf("the whole name and enter ask for %+v", asks)
	}
	s, _ = viewtest.Fold(t, s, &c, viewtest.Press("esc"))
	if _, asks = viewtest.Fold(t, s, &c, viewtest.Press("enter")); asked(asks) != "" || !closed(asks) {
		t.Errorf("esc and enter ask for %+v, want it closed", asks)
	}
}

// TestAStalePlanIsShownAnew and is not carried out.
func TestAStalePlanIsShownAnew(t *testing.T) {
	c := viewtest.Small()
	s, asks := viewtest.Fold(t, New(failover), &c, planned(proposal()), viewtest.Press("right"), viewtest.Press("enter"),
		view.Answer{Name: "run", Err: api.Errorf(api.Conflict, "the plan is stale: group 3 has changed")})
	if asked(asks) != "plan" {
		t.Fatalf("after a conflict the dialog asks for %+v, want the plan of now", asks)
	}
	s, _ = viewtest.Fold(t, s, &c, planned(proposal()))
	if text := strings.Join(viewtest.Lines(s, c, viewtest.Sizes[0]), "\n"); !strings.Contains(text, "Nothing was done: the plan is stale") {
		t.Errorf("the new plan does not say why it is there:\n%s", text)
	}
	if _, asks = viewtest.Fold(t, s, &c, viewtest.Press("enter")); !closed(asks) {
		t.Errorf("the new plan begins at %+v, want Cancel", asks)
	}
}

// TestAStalePlanIsToldOf also where there can be no new one: the change that made it stale
// was another operator's, and may be the same.
func TestAStalePlanIsToldOf(t *testing.T) {
	c := viewtest.Small()
	s, _ := viewtest.Fold(t, New(failover), &c, planned(proposal()), viewtest.Press("right"), viewtest.Press("enter"),
		view.Answer{Name: "run", Err: api.Errorf(api.Conflict, "the plan is stale: group 3 has changed")},
		view.Answer{Name: "plan", Err: api.Errorf(api.Invalid, "worker s1 serves nothing now")})
	text := strings.Join(viewtest.Lines(s, c, viewtest.Sizes[0]), "\n")
	for _, want := range []string{"Nothing was done: the plan is stale: group 3 has changed.", "worker s1 serves nothing now"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in\n%s", want, text)
		}
	}
}

func TestOtherEndsOfAPlan(t *testing.T) {
	c := viewtest.Small()
	odd := proposal()
	for _, name := range viewtest.Odd {
		odd.Steps = append(odd.Steps, api.PlanStep{Text: name})
		odd.Warnings = append(odd.Warnings, name)
	}
	for _, tt := range []struct {
		name   string
		answer view.Answer
		says   string
	}{
		{"it is so already", planned(api.Plan{Request: failover}), "Nothing to do"},
		{"it cannot be done", view.Answer{Name: "plan", Err: api.Errorf(api.Invalid, "s1 has no standby").Advise("add a worker")}, "add a worker"},
		{"another kind of error", view.Answer{Name: "plan", Err: errors.New("EOF")}, "EOF"},
		{"an answer that is too late", view.Answer{Name: "run", More: true, Value: api.PlanProgress{Step: 1}}, ""},
		{"unknown", view.Answer{Name: "run", Value: api.PlanResult{Result: api.Unknown, Steps: []api.StepResult{{Result: api.Unknown, Error: "the leader is gone"}}}}, "the leader is gone"},
		{"what to do after an unknown result", view.Answer{Name: "run", Value: api.PlanResult{Result: api.Unknown}}, "plan again"},
		{"names of an enemy", planned(odd), "Cancel"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s, _ := viewtest.Fold(t, New(failover), &c, view.Opened{}, tt.answer)
			if text := strings.Join(viewtest.Lines(s, c, viewtest.Sizes[0]), "\n"); !strings.Contains(text, tt.says) {
				t.Errorf("%q is not in\n%s", tt.says, text)
			}
			viewtest.Check(t, s, c)
		})
	}
}

// TestWhatIsRefusedCanBePlannedByForce, and then needs the name typed.
func TestWhatIsRefusedCanBePlannedByForce(t *testing.T) {
	c := viewtest.Small()
	refused := api.Errorf(api.Conflict, "worker s2 is not in sync").Advise("wait").OrForce()
	s, _ := viewtest.Fold(t, New(failover), &c, view.Answer{Name: "plan", Err: refused})
	_, asks := viewtest.Fold(t, s, &c, viewtest.Point("Force"))
	forced := failover
	forced.Force = true
	if !slices.Contains(asks, view.Ask(view.Plan{Request: forced})) {
		t.Fatalf("the button asks for %+v", asks)
	}
	s, _ = viewtest.Fold(t, New(forced), &c, planned(proposal()), viewtest.Press("right"))
	if text := strings.Join(viewtest.Lines(s, c, viewtest.Sizes[0]), "\n"); !strings.Contains(text, "Type s1 to confirm") {
		t.Errorf("it can be done without the name:\n%s", text)
	}
}

// TestALostAnswerIsNoFailure: who reads "try again" would do it twice.
func TestALostAnswerIsNoFailure(t *testing.T) {
	c := viewtest.Small()
	for _, err := range []error{api.Errorf(api.Unreachable, "the connection to the node broke").Advise("try again"), errors.New("EOF"), api.Errorf(api.NoLeader, "nothing was done").Advise("try again")} {
		s, _ := viewtest.Fold(t, New(failover), &c, planned(proposal()), viewtest.Press("right"), viewtest.Press("enter"), view.Answer{Name: "run", Err: err})
		text := strings.Join(viewtest.Lines(s, c, viewtest.Sizes[0]), "\n")
		refused := strings.Contains(err.Error(), "nothing was done")
		if strings.Contains(text, "try again") != refused || strings.Contains(text, "The outcome is unknown.") == refused {
			t.Errorf("%v:\n%s", err, text)
		}
	}
}

// A plan that is higher than the window begins at its end, with what it costs, and all
// of it can be read.
func TestALongPlanIsReadInALowWindow(t *testing.T) {
	c := viewtest.Small()
	c.Width, c.Height = 56, 11
	p := proposal()
	for i := range 12 {
		p.Steps = append(p.Steps, api.PlanStep{Text: "step " + string(rune('a'+i))})
	}
	s, _ := viewtest.Fold(t, New(failover), &c, view.Opened{}, planned(p))
	seen := func() string { return strings.Join(s.View(&c, c.Width, c.Height), "\n") }
	if got := seen(); !strings.Contains(got, "Quorum") || !strings.Contains(got, "lines above: up)") || !strings.Contains(got, "Cancel") {
		t.Errorf("it begins with:\n%s", got)
	}
	all := seen()
	for range 20 {
		s, _ = viewtest.Fold(t, s, &c, viewtest.Press("up"))
		all += seen()
	}
	for _, step := range p.Steps {
		if !strings.Contains(strings.Join(strings.Fields(all), " "), step.Text[:6]) {
			t.Errorf("%q is never shown", step.Text)
		}
	}
	if got := seen(); !strings.Contains(got, "switch the group") || !strings.Contains(got, "lines below: down)") || !strings.Contains(got, "Cancel") {
		t.Errorf("at the beginning it shows:\n%s", got)
	}
}

func TestAPlanThatMayLoseDataSaysSo(t *testing.T) {
	c, p := viewtest.Small(), proposal()
	p.Effects.Data = []string{"call records that only n1 has"}
	s, _ := viewtest.Fold(t, New(failover), &c, view.Opened{}, planned(p))
	viewtest.Golden(t, "dataloss", s, c)
}
