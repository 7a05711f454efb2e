package ring

import (
	"encoding/json"
	"strings"
	"testing"

	"bellwether/controller/api"
)

// square has arcs that can be followed by hand: a's are followed by b and by c.
func square() api.Ring {
	return api.Ring{Self: "a", PNs: []api.PN{
		{Address: "a", Up: true, Tier: api.SuperNode, Share: 0.5, Users: 101, Positions: []float64{0.25, 0.875}},
		{Address: "b", Up: true, Tier: api.SuperNode, Share: 0.25, Users: 40, Positions: []float64{0.5}},
		{Address: "c", Up: true, Tier: api.SuperNode, Share: 0.25, Users: 60, Positions: []float64{0.125}},
		{Address: "o", Up: true, Tier: api.OrdinaryNode, AttachedTo: "a", CallRecords: 2},
	}}
}

func TestPlans(t *testing.T) {
	alone := square()
	alone.PNs[1], alone.PNs[2] = api.PN{Address: "b"}, api.PN{Address: "c"}
	for _, tt := range []struct {
		name string
		plan func(api.Ring, string) (Plan, error)
		ring api.Ring
		pn   string
		want string
	}{
		{"each arc goes to its successor, also past zero", PlanLeave, square(), "a", `a hands over 101 users and stops.
  37.5 % of the circle to c, about 76 users
  12.5 % of the circle to b, about 25 users
Its phones must register at another PN.
Calls over its media relay or its trunks are released.
Attach to another super node: o.
Afterwards: 2 super nodes, 2 copies of each user.
Warning: With two super nodes, the ring survives one failure, not two.`},
		{"an ordinary node moves no user, and its call records need force", PlanLeave, square(), "o", `o stops and hands over no users.
Its phones must register at another PN.
Calls over its media relay or its trunks are released.
Refused without force: o would lose 2 call records that the cluster does not have yet.
Afterwards: 3 super nodes, 3 copies of each user.`},
		{"the last super node needs force", PlanLeave, alone, "a", `a stops and hands over no users.
Its phones must register at another PN.
Calls over its media relay or its trunks are released.
Refused without force: a is the last super node that is up: the ring would lose 101 users; promote o first.
Warning: The plan leaves out 2 PNs that are down.`},
		{"a promoted node takes a part from each", PlanPromote, square(), "o", `o becomes a super node and takes over about 50 users.
  12.5 % of the circle from a, about 25 users
   6.2 % of the circle from b, about 10 users
   6.2 % of the circle from c, about 15 users
Afterwards: 4 super nodes, 3 copies of each user.`},
		{"a super node is not promoted", PlanPromote, square(), "a", "a is a super node already"},
		{"a PN that is down cannot leave", PlanLeave, alone, "b", "b is down; start it, or run bellwether pn remove b"},
		{"a worker of a cluster cannot leave", PlanLeave, api.Ring{PNs: []api.PN{{Address: "w", Up: true, Cluster: true}}}, "w",
			"w is a worker of the cluster; remove the worker, then run bellwether pn remove PN --keep-certificate"},
		{"an unknown PN is quoted", PlanLeave, alone, "\x1b[2J", `the ring has no PN "\x1b[2J"; see bellwether pn list`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			plan, err := tt.plan(tt.ring, tt.pn)
			got := plan.String()
			if err != nil {
				got = err.Error()
			}
			if got != tt.want {
				t.Errorf("got\n%s\nwant\n%s", got, tt.want)
			}
		})
	}
}

func TestAPlanAsJSON(t *testing.T) {
	plan, _ := PlanLeave(square(), "b")
	got, err := json.Marshal(plan)
	want := `{"action":"leave","pn":"b","moves":[{"from":"b","to":"a","share":0.25,"users":40}],"users":40,"super_nodes":2,"copies":2,"warnings":[`
	if err != nil || !strings.HasPrefix(string(got), want) {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}
