package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/api"
)

func TestAReplacementAsksAgainBeforeItRevokes(t *testing.T) {
	for name, tt := range map[string]struct {
		meanwhile func(*View)
		want      string
	}{
		"nothing has changed":        {func(*View) {}, "<nil>"},
		"the replaced node restarts": {func(v *View) { v.Processes["n1"]++ }, "<nil>"},
		"another node restarts":      {func(v *View) { v.Processes["n2"]++ }, "n2 has gone down or restarted"},
		"another node is down":       {func(v *View) { delete(v.Processes, "n3") }, "n3 has gone down or restarted"},
		"a voter has lost its log":   {func(v *View) { v.Copies.NoLog = map[string]bool{"n3": true} }, "n3 has gone down or restarted"},
		"call records lack a copy":   {func(v *View) { v.Copies.CallRecords.Copied = false }, "no longer confirm all call records"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newMembers(t)
			c.callRecords("n2", "n3")
			c.callRecords("n1", "n2")
			c.Processes = map[string]uint64{"n1": 1, "n2": 1, "n3": 1}
			p, err := Make(c.View, api.PlanRequest{Kind: api.NodeReplace, Target: "n1"})
			if err != nil {
				t.Fatal(err)
			}
			i := slices.IndexFunc(p.Actions, func(s Step) bool { return s.Holders != nil })
			if i < 0 || p.Actions[i].Change == nil {
				t.Fatalf("step %d of %v asks again; want the revocation", i, p.Steps)
			}
			tt.meanwhile(&c.View)
			if got := fmt.Sprint(p.Actions[i].Holders.Confirm(c.View)); !strings.Contains(got, tt.want) {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}
