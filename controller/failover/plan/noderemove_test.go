package plan

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

// members is three with a stored membership, and without calls.
type members struct {
	View
	t *testing.T
}

func newMembers(t *testing.T) *members {
	c := &members{view(three(t)), t}
	c.Calls, c.Self = nil, "n2"
	c.change(func(m *state.Membership) error {
		for i := 1; i <= 3; i++ {
			m.Members = append(m.Members, state.Member{Name: fmt.Sprint("n", i), Addr: fmt.Sprintf("10.0.0.%d:7400", i)})
		}
		m.Voters = 3
		return nil
	})
	return c
}

func (c *members) commit(cmd state.Command) {
	c.t.Helper()
	var results []state.Result
	if c.State, results = c.State.Apply(c.State.Index()+1, []state.Command{cmd}); results[0].Check() != nil {
		c.t.Fatal(results[0].Check())
	}
	c.Membership = c.State.Membership()
}

func (c *members) change(change membership.Change) {
	c.t.Helper()
	next, err := change.Apply(c.Membership)
	if err != nil {
		c.t.Fatal(err)
	}
	c.commit(state.Command{PutMembership: &next})
}

// run takes up to limit steps of a plan for n1, and returns how many it took.
func (c *members) run(kind string, force bool, limit int) int {
	c.t.Helper()
	p, err := Make(c.View, api.PlanRequest{Kind: kind, Target: "n1", Force: force})
	if err != nil {
		c.t.Fatal(err)
	}
	steps := p.Actions[:min(limit, len(p.Actions))]
	for _, s := range steps {
		if s.Change != nil {
			c.change(s.Change)
		} else {
			c.commit(*s.Command)
		}
	}
	return len(steps)
}

func (c *members) joining() {
	c.change(membership.Add(state.Member{Name: "n4", Addr: "10.0.0.4:7400", Worker: true}))
}

func (c *members) nonVoter() {
	c.joining()
	c.change(membership.Activate("n4"))
	c.Controllers["n4"], c.Up["n4"] = false, true
}

func (c *members) usersLeave() {
	c.commit(state.Command{Unassign: &state.Unassign{Kind: state.PCSCF, User: "sip:p1@x", Group: 1}})
	c.commit(state.Command{Unassign: &state.Unassign{Kind: state.SCSCF, User: "sip:s1@x", Group: 2}})
	c.At += drainGrace.Milliseconds()
}

func (c *members) begun()  { c.run(api.NodeRemove, false, 99) }
func (c *members) forced() { c.run(api.NodeRemove, true, 99) }
func (c *members) phones() {
	c.Phones = map[netip.AddrPort]int{netip.MustParseAddrPort("10.0.0.1:5061"): 2, netip.MustParseAddrPort("10.0.0.2:5060"): 5}
}

func TestWhatARemovalWaitsFor(t *testing.T) {
	for _, tt := range []struct {
		name  string
		setUp func(*members)
		want  string // "": nothing
	}{
		{"an empty node goes", func(*members) {}, ""},
		{"a call holds the node", func(c *members) { c.Calls = [][]state.GroupID{{2, 3}, {4}} }, "1 call must end"},
		{"force ends no call", func(c *members) { c.Calls = [][]state.GroupID{{1}}; c.forced() }, "1 call must end"},
		{"a call has rung since before the drain", func(c *members) { c.RingingSince = 1 }, "requests in progress"},
		{"a later call does not matter", func(c *members) { c.RingingSince = c.At }, ""},
		{"phones use the address", (*members).phones, "2 phones must change to a proxy other than 10.0.0.1"},
		{"force is remembered", func(c *members) { c.phones(); c.At--; c.forced(); c.At++ }, ""},
		{"another node's call is relayed here", func(c *members) { c.Guests = map[state.GroupID]int{1: 1} }, "1 call with media at 10.0.0.1 must end"},
		{"such calls are not counted", func(c *members) { c.UnknownGuests = 1 }, "did not count its relayed calls"},
		{"phones are not counted", func(c *members) { c.Uncounted = 1 }, "1 P-CSCF did not count"},
		{"calls are not listed", func(c *members) { c.Silent = 1 }, "1 worker process did not list"},
		{"another node joins meanwhile", (*members).joining, "n4 is still joining"},
		{"a voter has failed meanwhile", func(c *members) { delete(c.Up, "n3") }, "there is no quorum"},
		{"the node serves another group", func(c *members) {
			c.commit(state.Command{Takeover: &state.Takeover{Group: 5, From: "p3", To: "p1", Epoch: 1, Reason: state.Operator, Forced: true}})
		}, "the groups of other nodes must fail over from n1"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := newMembers(t)
			c.begun()
			c.usersLeave()
			tt.setUp(c)
			p, err := Make(c.View, api.PlanRequest{Kind: api.NodeRemove, Target: "n1"})
			if err != nil {
				t.Fatal(err)
			}
			if got := strings.Join(p.Removal.Waiting, "; "); !strings.Contains(got, tt.want) || (tt.want == "") != (len(p.Steps) > 0) {
				t.Errorf("%d steps, and waits for %q; want %q", len(p.Steps), got, tt.want)
			}
		})
	}
}

func TestPlansThatChangeTheMembership(t *testing.T) {
	down := func(name string) func(*members) { return func(c *members) { delete(c.Up, name) } }
	alone := func(c *members) { c.Membership.Members = c.Membership.Members[:1] }
	for _, tt := range []struct {
		name, kind, target string
		setUp              func(*members)
		want               string
	}{
		{"a non-voter takes the vote", api.NodeRemove, "n1", (*members).nonVoter, "voters afterwards: n2, n3, n4 (promoted)"},
		{"a non-voter saves the quorum", api.NodeRemove, "n1", func(c *members) { c.nonVoter(); delete(c.Up, "n3") }, "quorum {3 2 2}"},
		{"a node that is down goes", api.NodeRemove, "n3", down("n3"), "quorum {2 2 2}"},
		{"a join is cancelled", api.NodeRemove, "n4", (*members).joining, "remove node n4, which has never served"},
		{"a member without a node goes", api.NodeRemove, "n4", (*members).nonVoter, "remove node n4, which has never served"},
		{"a removal keeps the quorum", api.NodeRemove, "n1", down("n3"), "refused: without node n1 there is no quorum"},
		{"a replacement keeps the quorum", api.NodeReplace, "n1", down("n3"), "refused: without node n1 there is no quorum"},
		{"the last node is not removed", api.NodeRemove, "n1", alone, "refused: n1 is the only node"},
		{"the last node is not replaced", api.NodeReplace, "n1", alone, "refused: n1 is the only node"},
		{"no removal begins during a join", api.NodeRemove, "n1", (*members).joining, "refused: node n4 is still joining"},
		{"no replacement begins during a join", api.NodeReplace, "n1", (*members).joining, "refused: node n4 is still joining"},
		{"a node does not replace itself", api.NodeReplace, "n2", func(*members) {}, "refused: node n2 cannot revoke its own"},
		{"a replacement loses no records", api.NodeReplace, "n3", down("n3"), "refused: the group of p3 has not failed over"},
		{"a worker of a leaving node stays drained", api.WorkerResume, "p1", (*members).begun, "refused: node n1 is leaving"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := newMembers(t)
			tt.setUp(c)
			p, err := Make(c.View, api.PlanRequest{Kind: tt.kind, Target: tt.target})
			got := fmt.Sprint("refused: ", err)
			if err == nil {
				got = fmt.Sprint(p.Steps, p.Warnings, " quorum ", p.Effects.Quorum)
			}
			if !strings.Contains(got, tt.want) {
				t.Errorf("got %s\nwant %s", got, tt.want)
			}
		})
	}
}

func TestARemovalIsFinishedOrCancelledAfterAnyStep(t *testing.T) {
	c := newMembers(t)
	c.Copies.CallRecords.Copied = true
	c.commit(state.Command{Set: &state.Set{Name: "installed.n1", Value: "2"}})
	c.commit(state.Command{MoveAddress: &state.MoveAddress{Node: "n3", From: "n3", To: "n1"}})
	for range 2 {
		for c.run(api.NodeRemove, false, 1) > 0 {
			if _, registered := c.State.Node("n1"); !registered {
				break
			}
			resumed := *c
			resumed.run(api.NodeResume, false, 99)
			drained := slices.ContainsFunc(slices.Collect(resumed.State.Workers()), func(w state.Worker) bool { return w.Mode != "" })
			if !c.State.Leaving("n1") || resumed.State.Leaving("n1") || drained {
				t.Fatalf("leaving before a resume: %v, after: %v; drained: %v", c.State.Leaving("n1"), resumed.State.Leaving("n1"), drained)
			}
		}
		c.usersLeave()
	}
	c.change(membership.Delete("n1", time.Unix(1, 0)))
	for name := range c.State.Settings() {
		t.Errorf("the setting %s remains", name)
	}
	if c.run(api.NodeRemove, false, 99) > 0 {
		t.Error("a removed node is removed again")
	}
}
