package plans

import (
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
