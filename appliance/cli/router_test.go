package cli

import (
	"encoding/json"
	"slices"
	"testing"

	"bellwether/controller/api"
	"bellwether/cscf/eventrouter"
	"bellwether/tui/router"
	"bellwether/tui/view"
)

func TestRouterShowsEachNode(t *testing.T) {
	src := cluster()
	src.State.Nodes[0].Router = &api.Router{Executors: 128, Occupancy: 0.63, DelayMS: 412, Refused: map[string]uint64{"invite": 17, "subscribe": 4921, "dialog": 0}}
	src.State.Nodes = append(src.State.Nodes, api.Node{Name: "n3", Router: &api.Router{Executors: 16}})
	socket := node(t, src)
	run(t, Hooks{}, "", "router", "--socket", socket).is(t, `NODE  EXECUTORS  OCCUPANCY  DELAY   SHED
n1    128        63 %       412 ms  4921 subscribe, 17 invite
n2    -          -          -       -
n3    16         0 %        0 ms    0
`, "", OK)

	out := run(t, Hooks{}, "", "router", "--json", "--socket", socket).out
	var rows []struct {
		Node   string
		Router *api.Router
	}
	if err := json.Unmarshal([]byte(out), &rows); err != nil || len(rows) != 3 || rows[0].Node != "n1" || rows[0].Router.Refused["invite"] != 17 || rows[1].Router != nil {
		t.Errorf("got %s, %v", out, err)
	}
}

// The screen cannot import the event router, so it has its own list of the classes.
func TestTheRouterScreenExplainsEveryClass(t *testing.T) {
	for class := range eventrouter.Class(eventrouter.NumClasses) {
		if !slices.ContainsFunc(router.New().Legend(), func(x view.Term) bool { return x.Title == class.String() }) {
			t.Errorf("the legend lacks the class %s", class)
		}
	}
}
