package plan

import (
	"slices"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/failover"
	"bellwether/controller/state"
)

// outline is a plan's steps in short, or its refusal.
func outline(p *Plan, err error) string {
	if err != nil {
		return err.Error()
	}
	var steps []string
	for _, s := range p.Steps {
		if s.Move != nil {
			s.Text = s.Move.What + " " + s.Move.From + ">" + s.Move.To
		}
		steps = append(steps, s.Text)
	}
	return strings.Join(steps, ", ")
}

func TestNodeFailoverAndGiveback(t *testing.T) {
	type commands = []state.Command
	unpair := func(w string) state.Command { return state.Command{SetPartner: &state.SetPartner{Worker: w}} }
	drain := func(w string) state.Command {
		return state.Command{SetMode: &state.SetMode{Worker: w, Mode: state.Drained}}
	}
	pair := func(kind state.Kind, id string) commands {
		return commands{
			{PutWorker: &state.Worker{ID: id + "2", Kind: kind, Node: "n2"}},
			{PutWorker: &state.Worker{ID: id + "3", Kind: kind, Node: "n3"}},
			{SetPartner: &state.SetPartner{Worker: id + "2", Partner: id + "3"}},
			{SetSynced: &state.SetSynced{Group: 7, Epoch: 1, Standby: id + "3", Synced: true}},
		}
	}
	crashed := commands{
		{Takeover: &state.Takeover{Group: 3, From: "p2", To: "p3", Epoch: 1, Reason: state.Silent}},
		{Takeover: &state.Takeover{Group: 4, From: "s2", To: "s3", Epoch: 1, Reason: state.Silent}},
		{MoveAddress: &state.MoveAddress{Node: "n2", From: "n2", To: "n3"}},
	}
	restarted := slices.Concat(crashed, commands{
		{SetSynced: &state.SetSynced{Group: 3, Epoch: 2, Standby: "p2", Synced: true}},
		{SetSynced: &state.SetSynced{Group: 4, Epoch: 2, Standby: "s2", Synced: true}},
	})
	failedOver := slices.Concat(restarted, commands{{Set: &state.Set{Name: failover.ManualSetting + "n2", Value: "root@n1"}}})
	lagging := commands{{SetSynced: &state.SetSynced{Group: 3, Epoch: 1, Standby: "p3"}}}

	over := api.PlanRequest{Kind: api.NodeFailover, Target: "n2"}
	forced := api.PlanRequest{Kind: api.NodeFailover, Target: "n2", Force: true}
	back := api.PlanRequest{Kind: api.NodeGiveback, Target: "n2"}
	const (
		hold = "suspend automatic giveback to n2"
		all  = hold + ", p2 p2>p3, s2 s2>s3, 10.0.0.2 n2>n3"
	)
	for _, tt := range []struct {
		name    string
		request api.PlanRequest
		state   commands
		down    string
		want    string // the steps, or the refusal
		warning string
		exposed int
	}{
		{name: "groups and address move", request: over, want: all},
		{name: "the leadership moves last", request: api.PlanRequest{Kind: api.NodeFailover, Target: "n1"},
			want: "suspend automatic giveback to n1, p1 p1>p2, s1 s1>s2, 10.0.0.1 n1>n2, leader n1>"},
		{name: "the address goes to the named node", request: api.PlanRequest{Kind: api.NodeFailover, Target: "n2", To: "n1"},
			want: hold + ", p2 p2>p3, s2 s2>s3, 10.0.0.2 n2>n1"},
		{name: "web calls move", request: over, state: pair(state.WebCall, "w"), want: hold + ", p2 p2>p3, s2 s2>s3, w2 w2>w3, 10.0.0.2 n2>n3"},
		{name: "mailboxes move", request: over, state: pair(state.Voicemail, "v"), want: hold + ", p2 p2>p3, s2 s2>s3, 10.0.0.2 n2>n3, v2 v2>v3"},
		{name: "a PN stays", request: over, state: pair(state.PN, "r"), want: all, warning: "the PN of node n2 stays in its ring"},
		{name: "a group without a standby stays", request: over, state: commands{unpair("p2")},
			want: hold + ", s2 s2>s3, 10.0.0.2 n2>n3", warning: "the group of p2 stays on n2: it has no standby that is up"},
		{name: "a node without any standby is refused", request: over, state: commands{unpair("p2"), unpair("s2")},
			want: "no group on node n2 has a standby that is up; start or add a worker of the same kind on another node"},
		{name: "a standby that is down is refused", request: over, down: "n3",
			want: "worker p3, which would serve the group of p2, is down; start node n3, or give --force, and p2 keeps the group"},
		{name: "a standby that is out of sync is refused", request: over, state: lagging,
			want: "worker p3 is not in sync with the group of p2: 1 user and 2 calls might be lost; wait until 'bellwether worker list' shows it in sync, or give --force"},
		{name: "force says who is exposed", request: forced, state: lagging, want: all, exposed: 1},
		{name: "a node that is down is refused", request: over, down: "n2",
			want: "node n2 is down and cannot hand its groups over; start it, or wait for the automatic failover, or give --force"},
		{name: "force takes the groups of a node that is down", request: forced, down: "n2", want: all},
		{name: "a crashed node has nothing left", request: over, state: crashed, down: "n2",
			want: "node n2 is down, and its groups have already failed over; start it, then run 'bellwether node giveback n2'"},
		{name: "a restarted node is kept as a standby", request: over, state: restarted, want: hold},
		{name: "a second failover does nothing", request: over, state: failedOver},
		{name: "an adopted address goes home with its groups", request: api.PlanRequest{Kind: api.NodeFailover, Target: "n3"}, state: restarted,
			want: "suspend automatic giveback to n3, p2 p3>p2, s2 s3>s2, p3 p3>p1, s3 s3>s1, 10.0.0.2 n3>n2, 10.0.0.3 n3>n1"},
		{name: "adopted groups and addresses move too", request: api.PlanRequest{Kind: api.NodeFailover, Target: "n3"}, state: failedOver,
			want:    "suspend automatic giveback to n3, p2 p3>p2, s2 s3>s2, p3 p3>p1, s3 s3>s1, 10.0.0.2 n3>n1, 10.0.0.3 n3>n1",
			warning: "node n2 is failed over too, but has the standby and becomes active again"},

		{name: "giveback ends a failover", request: back, state: failedOver, want: "10.0.0.2 n3>n2, p2 p3>p2, s2 s3>s2, clear the failover of n2"},
		{name: "giveback works after a crash", request: back, state: restarted, want: "10.0.0.2 n3>n2, p2 p3>p2, s2 s3>s2"},
		{name: "giveback to an active node does nothing", request: back},
		{name: "giveback needs the node up", request: back, state: crashed, down: "n2", want: "node n2 is down; start it first"},
		{name: "giveback needs the node in sync", request: back, state: crashed,
			want: "worker p2 is not in sync with the group of p2: 1 user and 2 calls might be lost; wait until 'bellwether worker list' shows it in sync, or give --force"},
		{name: "giveback skips a drained worker", request: back, state: slices.Concat(restarted, commands{drain("p2")}),
			want: "10.0.0.2 n3>n2, s2 s3>s2", warning: "worker p2 is drained and does not get its group back"},
		{name: "giveback to a drained node is refused", request: back, state: slices.Concat(restarted, commands{drain("p2"), drain("s2")}),
			want: "node n2 is drained; run 'bellwether node resume n2' first"},
		{name: "resume ends a failover too", request: api.PlanRequest{Kind: api.NodeResume, Target: "n2"}, state: failedOver,
			want: "10.0.0.2 n3>n2, clear the failover of n2"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v := view(three(t, tt.state...))
			delete(v.Up, tt.down)
			p, err := Make(v, tt.request)
			if got := outline(p, err); got != tt.want {
				t.Fatalf("got  %s\nwant %s", got, tt.want)
			}
			if err == nil && (tt.warning != "" && !slices.Contains(p.Warnings, tt.warning) || p.Effects.Exposed != tt.exposed) {
				t.Errorf("warnings %q and %d users exposed, want %q and %d", p.Warnings, p.Effects.Exposed, tt.warning, tt.exposed)
			}
		})
	}
}

func TestRemovingANodeClearsItsFailover(t *testing.T) {
	n, _ := three(t).Node("n3")
	n.Name, n.ClusterAddr, n.Service, n.Controller = "n4", "10.0.0.4:7400", n.Service.Next(), false
	s := three(t, state.Command{PutNode: &n}, state.Command{Set: &state.Set{Name: failover.ManualSetting + "n4", Value: "root@n1"}})
	v := view(s)
	delete(v.Up, "n4")
	const want = "clear the failover of n4, remove node n4"
	if got := outline(Make(v, api.PlanRequest{Kind: api.NodeRemove, Target: "n4"})); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestALoneNodeIsNotFailedOver(t *testing.T) {
	n, _ := three(t).Node("n1")
	s, _ := state.New().Apply(1, []state.Command{{PutNode: &n}})
	got := outline(Make(view(s), api.PlanRequest{Kind: api.NodeFailover, Target: "n1", Force: true}))
	if !strings.HasPrefix(got, "n1 is the only node") {
		t.Errorf("got %q, want a refusal", got)
	}
}
