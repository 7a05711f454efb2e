package plans

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

func TestATakeoverWantsTheNameOfTheNodeThatIsOff(t *testing.T) {
	c, p := viewtest.Small(), api.Plan{
		Request: api.PlanRequest{Kind: api.ClusterTakeover, Target: "n1"}, Steps: []api.PlanStep{{Text: "make n2 the only voter"}},
	}
	s, _ := viewtest.Fold(t, New(api.PlanRequest{Kind: api.ClusterTakeover}), &c, view.Opened{}, planned(p))
	s, asks := viewtest.Fold(t, s, &c, viewtest.Press("y"), viewtest.Press("enter"))
	if asked(asks) != "" {
		t.Fatal("the takeover runs without the name")
	}
	if _, asks = viewtest.Fold(t, s, &c, viewtest.Press("n"), viewtest.Press("1"), viewtest.Press("enter")); asked(asks) != "run" {
		t.Errorf("the name asks for %+v, want the takeover", asks)
	}
}

func TestKeepingAStateWantsTheNameOfTheSideThatIsGivenUp(t *testing.T) {
	c, p := viewtest.Small(), api.Plan{
		Steps: []api.PlanStep{{Text: "keep the state of a"}}, Recovery: &api.Recovery{Action: api.RecoverByKeeping, Off: []string{"b"}},
	}
	s, _ := viewtest.Fold(t, New(api.PlanRequest{Kind: api.Recover}), &c, view.Opened{}, planned(p))
	s, asks := viewtest.Fold(t, s, &c, viewtest.Press("y"))
	if foot := fmt.Sprint(s.View(&c, c.Width, c.Height)); asked(asks) != "" || !strings.Contains(foot, "to discard those changes") {
		t.Fatalf("the dialog does not ask for the name:\n%s", foot)
	}
	if _, asks = viewtest.Fold(t, s, &c, viewtest.Press("b"), viewtest.Press("enter")); asked(asks) != "run" {
		t.Errorf("the name asks for %+v, want the recovery", asks)
	}
}

func TestARecoveryWantsTheNameOfEachNodeThatIsOff(t *testing.T) {
	c, p := viewtest.Small(), api.Plan{
		Steps: []api.PlanStep{{Text: "let p1 serve alone"}}, Recovery: &api.Recovery{Action: api.RecoverAlone, Off: []string{"a", "b"}},
	}
	s, _ := viewtest.Fold(t, New(api.PlanRequest{Kind: api.Recover}), &c, view.Opened{}, planned(p))
	s, asks := viewtest.Fold(t, s, &c, viewtest.Press("y"), viewtest.Press("a"), viewtest.Press("enter"))
	if asked(asks) != "" {
		t.Fatal("the recovery runs with one of two names")
	}
	if _, asks = viewtest.Fold(t, s, &c, viewtest.Press(" "), viewtest.Press("b"), viewtest.Press("enter")); asked(asks) != "run" {
		t.Errorf("the names ask for %+v, want the recovery", asks)
	}
}
