package plan

import (
	"context"
	"errors"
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

// three is a cluster of three controllers with a P-CSCF and an S-CSCF each,
// paired in a ring and in sync, with a user at each P-CSCF.
func three(t *testing.T, more ...state.Command) *state.State {
	t.Helper()
	cmds := []state.Command{{Init: &state.Init{ClusterID: "c", Name: "c", Secret: make([]byte, 32)}}}
	for i := range 3 {
		n := state.Node{Name: fmt.Sprintf("n%d", i+1), ClusterAddr: "10.0.0.1:7400", Service: netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)}), Controller: true, P: 5060, I: 4060, S: 6060}
		cmds = append(cmds, state.Command{PutNode: &n})
	}
	for i := range 3 {
		for _, k := range []state.Kind{state.PCSCF, state.SCSCF} {
			cmds = append(cmds, state.Command{PutWorker: &state.Worker{ID: fmt.Sprintf("%s%d", string(k)[:1], i+1), Kind: k, Node: fmt.Sprintf("n%d", i+1)}})
		}
	}
	for i := range 3 {
		for j, k := range []string{"p", "s"} {
			id, partner := fmt.Sprintf("%s%d", k, i+1), fmt.Sprintf("%s%d", k, (i+1)%3+1)
			g := state.GroupID(2*i + j + 1)
			cmds = append(cmds, state.Command{SetPartner: &state.SetPartner{Worker: id, Partner: partner}},
				state.Command{SetSynced: &state.SetSynced{Group: g, Epoch: 1, Standby: partner, Synced: true}},
				state.Command{Assign: &state.Assign{Kind: map[string]state.Kind{"p": state.PCSCF, "s": state.SCSCF}[k], User: fmt.Sprintf("sip:%s@x", id), Hint: g}})
		}
	}
	s := state.New()
	for i, c := range append(cmds, more...) {
		var r []state.Result
		s, r = s.Apply(uint64(i+1), []state.Command{c})
		if err := r[0].Check(); err != nil {
			t.Fatalf("command %d: %v", i, err)
		}
	}
	return s
}

func view(s *state.State) View {
	up := map[string]bool{"n1": true, "n2": true, "n3": true}
	return View{
		State: s, Leader: "n1", Controllers: map[string]bool{"n1": true, "n2": true, "n3": true}, Up: up, Workers: up,
		Calls: [][]state.GroupID{{2, 3}, {2, 4}, {2}, {1, 2, 3}}, By: "root@n1", At: 1,
	}
}

var outOfSync = state.Command{SetSynced: &state.SetSynced{Group: 1, Epoch: 1, Standby: "p2"}}

// A server that is gone cannot be asked to let go, nor can one that hangs while
// its node is connected.
func TestByForceAGroupIsTakenFromAServerThatDoesNotAnswer(t *testing.T) {
	v := view(three(t))
	for _, up := range []bool{false, true} {
		for _, force := range []bool{false, true} {
			v.Up["n1"] = up
			p, err := Make(v, api.PlanRequest{Kind: api.WorkerFailover, Target: "p1", Force: force})
			if err != nil || len(p.Actions) != 1 || p.Actions[0].Switch.Forced != force {
				t.Errorf("node connected %v, force %v: %+v, %v", up, force, p, err)
			}
		}
	}
}

// Nobody would serve what is given to a worker that is not there, whatever is said
// by force; what is drained then stays where it is.
func TestNothingIsMovedToAWorkerThatIsNotConnected(t *testing.T) {
	unserved := state.Command{Unserve: &state.Unserve{Group: 3, Epoch: 1}}
	moved := state.Command{Takeover: &state.Takeover{Group: 1, From: "p1", To: "p2", Epoch: 1, Reason: state.Exit}}
	const (
		away    = "worker p3, which would serve the group of p2, is down; start node n3"
		neither = "worker p2 and its standby p3 are both down, so the group of p2 has no service; " +
			"start node n2 or n3; if both are lost, its users are assigned to other workers when their phones register again"
	)
	for _, tt := range []struct {
		name, kind, target string
		gone               []string
		state              []state.Command
		want               string // steps, or the refusal
	}{
		{"a failover whose standby is gone", api.WorkerFailover, "p2", []string{"n3"}, nil, away},
		{"a failover whose pair is gone", api.WorkerFailover, "p2", []string{"n2", "n3"}, nil, neither},
		{"and whose group nobody serves any more", api.WorkerFailover, "p2", []string{"n2", "n3"}, []state.Command{unserved}, neither},
		{"a give-back to a home that is gone", api.WorkerGiveback, "p1", []string{"n1"}, []state.Command{moved},
			"worker p1, which would serve the group of p1, is down; start node n1"},
		{"a worker is drained, and serves on", api.WorkerDrain, "p2", []string{"n3"}, nil, "drain p2: stop assigning users to it and using it as a standby"},
		{"a node is drained", api.NodeDrain, "n2", []string{"n3"}, nil,
			"drain p2: stop assigning users to it and using it as a standby | drain s2: stop assigning users to it and using it as a standby | " +
				"move the service address 10.0.0.2 of node n2 from n2 to n1"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v := view(three(t, tt.state...))
			for _, n := range tt.gone {
				delete(v.Up, n)
			}
			p, err := Make(v, api.PlanRequest{Kind: tt.kind, Target: tt.target, Force: true})
			if err != nil {
				if err.Error() != tt.want {
					t.Errorf("refused: %v\nwant %s", err, tt.want)
				}
				return
			}
			var texts []string
			for _, s := range p.Steps {
				texts = append(texts, s.Text)
			}
			if got := strings.Join(texts, " | "); got != tt.want {
				t.Errorf("steps: %s\nwant   %s", got, tt.want)
			}
		})
	}
}

// Whoever of a pair served a group last: when both are gone, the other one may
// have it.
func TestByForceAGroupThatNobodyServesHasAServerAgain(t *testing.T) {
	unserve := func(epoch uint64) state.Command {
		return state.Command{Unserve: &state.Unserve{Group: 1, Epoch: epoch}}
	}
	moved := state.Command{Takeover: &state.Takeover{Group: 1, From: "p1", To: "p2", Epoch: 1, Reason: state.Exit}}
	for want, cmds := range map[string][]state.Command{"p2": {unserve(1)}, "p1": {moved, unserve(2)}} {
		s := three(t, cmds...)
		p, err := Make(view(s), api.PlanRequest{Kind: api.WorkerFailover, Target: "p1", Force: true})
		if err != nil || len(p.Actions) != 1 || p.Actions[0].Switch == nil {
			t.Fatalf("to %s: %+v, %v", want, p, err)
		}
		sw := p.Actions[0].Switch
		next, res := s.Apply(s.Index()+1, []state.Command{{Takeover: &state.Takeover{
			Group: sw.Group, From: sw.From, To: sw.To, Epoch: sw.Epoch, Forced: sw.Forced, Reason: state.Operator}}})
		if err := res[0].Check(); err != nil {
			t.Errorf("to %s: %v", want, err)
		}
		if g, _ := next.Group(1); g.Serving != want {
			t.Errorf("served by %q, want %s", g.Serving, want)
		}
	}
}

func TestPlansSayWhatTheyDo(t *testing.T) {
	drained := state.Command{SetMode: &state.SetMode{Worker: "p2", Mode: state.Drained}}
	moved := state.Command{Takeover: &state.Takeover{Group: 1, From: "p1", To: "p2", Epoch: 1, Reason: state.Planned}}
	unserved := state.Command{Unserve: &state.Unserve{Group: 1, Epoch: 1}}
	back := state.Command{SetSynced: &state.SetSynced{Group: 1, Epoch: 2, Standby: "p1", Synced: true}}
	for _, tt := range []struct {
		name  string
		r     api.PlanRequest
		state []state.Command
		steps string // texts, or the refusal
		users int
		calls int
		lost  int
	}{
		{"a failover moves the group to its standby", api.PlanRequest{Kind: api.WorkerFailover, Target: "s1"}, nil,
			"switch the group of s1 (1 user, 4 calls) from s1 to s2 on node n2", 1, 4, 0},
		{"a standby out of sync is refused", api.PlanRequest{Kind: api.WorkerFailover, Target: "p1"}, []state.Command{outOfSync},
			"worker p2 is not in sync with the group of p1: 1 user and 1 call might be lost; wait until 'bellwether worker list' shows it in sync, or give --force", 0, 0, 0},
		{"with force it says who is exposed", api.PlanRequest{Kind: api.WorkerFailover, Target: "p1", Force: true}, []state.Command{outOfSync},
			"switch the group of p1 (1 user, 1 call) from p1 to p2 on node n2", 1, 1, 1},
		{"a drained standby is refused", api.PlanRequest{Kind: api.WorkerFailover, Target: "p1"}, []state.Command{drained},
			"worker p2, which would serve the group of p1, is drained; resume it with 'bellwether worker resume p2', or give --force", 0, 0, 0},
		{"nobody serves alone while there is a leader", api.PlanRequest{Kind: api.WorkerServeAlone, Target: "p1"}, nil,
			"the cluster has a quorum, and n1 is the leader; move its groups with 'bellwether worker failover p1'", 0, 0, 0},
		{"a give-back brings the group home", api.PlanRequest{Kind: api.WorkerGiveback, Target: "p1"}, []state.Command{moved, back},
			"switch the group of p1 (1 user, 1 call) from p2 to p1 on node n1", 1, 1, 0},
		{"a give-back of what is at home is nothing", api.PlanRequest{Kind: api.WorkerGiveback, Target: "p1"}, nil, "", 0, 0, 0},
		{"a group that nobody serves waits for its last server", api.PlanRequest{Kind: api.WorkerFailover, Target: "p1"}, []state.Command{unserved},
			"the group of p1 has no active worker, and worker p2 may be out of sync: 1 user and their calls might be lost; start the node of worker p1, which served it last, or give --force", 0, 0, 0},
		{"by force the other one of the pair serves it", api.PlanRequest{Kind: api.WorkerFailover, Target: "p1", Force: true}, []state.Command{unserved},
			"switch the group of p1 (1 user, 1 call) from no worker to p2 on node n2", 1, 1, 1},
		{"a failover of a worker that serves nothing is refused", api.PlanRequest{Kind: api.WorkerFailover, Target: "p1"}, []state.Command{moved, back},
			"worker p1 is not active; its group is served by p2; bring it back with 'bellwether worker giveback p1'", 0, 0, 0},
		{"a drain moves first and takes out of service then", api.PlanRequest{Kind: api.WorkerDrain, Target: "p1"}, nil,
			"switch the group of p1 (1 user, 1 call) from p1 to p2 on node n2 | drain p1: stop assigning users to it and using it as a standby", 1, 1, 0},
		{"a pause", api.PlanRequest{Kind: api.WorkerPause, Target: "p1"}, nil, "pause automatic failover from and to p1", 0, 0, 0},
		{"a resume of what is in service is nothing", api.PlanRequest{Kind: api.WorkerResume, Target: "p1"}, nil, "", 0, 0, 0},
		{"a node is drained with workers, address and lead", api.PlanRequest{Kind: api.NodeDrain, Target: "n1"}, nil,
			"switch the group of p1 (1 user, 1 call) from p1 to p2 on node n2 | switch the group of s1 (1 user, 4 calls) from s1 to s2 on node n2 | " +
				"drain p1: stop assigning users to it and using it as a standby | drain s1: stop assigning users to it and using it as a standby | " +
				"move the service address 10.0.0.1 of node n1 from n1 to n2 | transfer the leadership from n1 to another controller", 2, 4, 0},
		{"a worker with users is not removed", api.PlanRequest{Kind: api.WorkerRemove, Target: "p1"}, nil,
			"worker p1 still has 1 user; drain it with 'bellwether worker drain p1' and wait until they have registered elsewhere", 0, 0, 0},
		{"a worker with users whom nobody serves is removed by force only", api.PlanRequest{Kind: api.WorkerRemove, Target: "p1"}, []state.Command{unserved},
			"worker p1 still has 1 user; their group has no service: wait until they have registered elsewhere, or give --force", 0, 0, 0},
		{"and by force", api.PlanRequest{Kind: api.WorkerRemove, Target: "p1", Force: true}, []state.Command{unserved},
			"keep node n1 from running p1 again, even if its configuration lists it | unassign the 1 user of p1, whose group has no service, and remove the worker and its group", 0, 0, 1},
		{"users who are served stay, also by force", api.PlanRequest{Kind: api.WorkerRemove, Target: "p1", Force: true}, nil,
			"worker p1 still has 1 user; drain it with 'bellwether worker drain p1' and wait until they have registered elsewhere", 0, 0, 0},
		{"a worker without users is removed", api.PlanRequest{Kind: api.WorkerRemove, Target: "p1"},
			[]state.Command{{Unassign: &state.Unassign{Kind: state.PCSCF, User: "sip:p1@x", Group: 1}}},
			"keep node n1 from running p1 again, even if its configuration lists it | remove worker p1 and its empty group", 0, 0, 0},
		{"a worker is added", api.PlanRequest{Kind: api.WorkerAdd, Target: "p9", WorkerKind: "p-cscf", Node: "n2"}, nil,
			"let node n2 run p9, even if its configuration does not list it | add worker p9 (p-cscf) on node n2; it becomes active at once", 0, 0, 0},
		{"a worker that exists is not added", api.PlanRequest{Kind: api.WorkerAdd, Target: "p1", WorkerKind: "p-cscf", Node: "n2"}, nil,
			"worker p1 exists, as p-cscf on node n1; choose another ID", 0, 0, 0},
		{"a kind that there is not", api.PlanRequest{Kind: api.WorkerAdd, Target: "p9", WorkerKind: "q", Node: "n2"}, nil,
			`"q" is not a kind of worker; write --kind p-cscf, i-cscf, s-cscf, webcall, voicemail or pn`, 0, 0, 0},
		{"a controller that is there is not removed", api.PlanRequest{Kind: api.NodeRemove, Target: "n1"}, nil,
			"controller n1 is up; run 'bellwether node drain n1' and stop it first", 0, 0, 0},
		{"the lead goes to a controller", api.PlanRequest{Kind: api.ControllerTransfer, Target: "n3"}, nil, "transfer the leadership from n1 to n3", 0, 0, 0},
		{"the lead goes where it is said", api.PlanRequest{Kind: api.ControllerTransfer, To: "n3"}, nil, "transfer the leadership from n1 to n3", 0, 0, 0},
		{"the lead is there already", api.PlanRequest{Kind: api.ControllerTransfer, Target: "n1"}, nil, "", 0, 0, 0},
		{"a worker that is drained is not paused, for it would get users again", api.PlanRequest{Kind: api.WorkerPause, Target: "p2"}, []state.Command{drained},
			"worker p2 is drained, and pausing it would give it new users again; run 'bellwether worker resume p2' first", 0, 0, 0},
		{"a worker that nobody has has a name", api.PlanRequest{Kind: api.WorkerAdd, Target: "p 9", WorkerKind: "p-cscf", Node: "n2"}, nil,
			`setting "worker.p 9" may hold only letters, digits and, after the first, - . _`, 0, 0, 0},
		{"addresses do not stay on the node that is drained", api.PlanRequest{Kind: api.NodeDrain, Target: "n2", To: "n2"}, nil,
			"node n2 cannot hold the service addresses of node n2: they need another controller that is up; name another one, or omit --to", 0, 0, 0},
		{"nor go to one that there is not", api.PlanRequest{Kind: api.NodeDrain, Target: "n2", To: "n9"}, nil, `no node is called "n9"; list them with 'bellwether node list'`, 0, 0, 0},
		{"an unknown controller", api.PlanRequest{Kind: api.ControllerTransfer, Target: "n7"}, nil, `no controller is called "n7"; list them with 'bellwether controller list'`, 0, 0, 0},
		{"a node in place of a worker", api.PlanRequest{Kind: api.WorkerFailover, Target: "n1"}, nil, `n1 is a node, not a worker; use 'bellwether node failover', 'giveback', 'drain' or 'resume'`, 0, 0, 0},
		{"an unknown worker", api.PlanRequest{Kind: api.WorkerDrain, Target: "x"}, nil, `no worker is called "x"; list them with 'bellwether worker list'`, 0, 0, 0},
		{"no plan at all", api.PlanRequest{Kind: "explode"}, nil, `there is no plan "explode"; it is one of: ` + strings.Join(api.PlanKinds, ", "), 0, 0, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p, err := Make(view(three(t, tt.state...)), tt.r)
			if err != nil {
				if err.Error() != tt.steps {
					t.Errorf("refused: %v\nwant %s", err, tt.steps)
				}
				return
			}
			var texts []string
			for _, s := range p.Steps {
				texts = append(texts, s.Text)
			}
			if got := strings.Join(texts, " | "); got != tt.steps {
				t.Errorf("steps: %s\nwant   %s", got, tt.steps)
			}
			if e := p.Effects; e.Users != tt.users || e.Calls != tt.calls || e.Exposed != tt.lost {
				t.Errorf("effects: %+v", e)
			}
		})
	}
}

// The last worker of a kind stays, also where the others are only on paper.
func TestTheLastWorkerOfAKindStaysInService(t *testing.T) {
	drained := state.Command{SetMode: &state.SetMode{Worker: "p2", Mode: state.Drained}}
	nobody := state.Command{Unassign: &state.Unassign{Kind: state.PCSCF, User: "sip:p1@x", Group: 1}}
	const worker = "p1 is the only p-cscf worker that is up and in service, and registrations need one; start, add or resume another one first"
	for kind, want := range map[string]string{
		api.WorkerDrain: worker, api.WorkerRemove: worker,
		api.NodeDrain: "no other node has a p-cscf worker that is up and in service, and registrations need one; start, add or resume one first",
	} {
		v := view(three(t, drained, nobody))
		r := api.PlanRequest{Kind: kind, Target: "p1", Force: true}
		if kind == api.NodeDrain {
			r.Target = "n1"
		}
		if _, err := Make(v, r); err != nil {
			t.Errorf("%s with p3 in service: %v", kind, err)
		}
		delete(v.Up, "n3")
		if _, err := Make(v, r); err == nil || err.Error() != want {
			t.Errorf("%s without p3: %v\nwant %s", kind, err, want)
		}
	}
}

// Whoever takes a worker out of service is told if that leaves the others without
// standby.
func TestAPlanTellsWhoHasNoStandbyAfterwards(t *testing.T) {
	drained := state.Command{SetMode: &state.SetMode{Worker: "s2", Mode: state.Drained, By: "root"}}
	const alone = "this leaves s1 without a standby until the resume: keep the remaining nodes up"
	for _, r := range []api.PlanRequest{{Kind: api.WorkerDrain, Target: "s3"}, {Kind: api.NodeDrain, Target: "n3"}} {
		for _, tt := range []struct {
			s    *state.State
			want bool
		}{{three(t), false}, {three(t, drained), true}} {
			p, err := Make(view(tt.s), r)
			if err != nil || slices.Contains(p.Warnings, alone) != tt.want {
				t.Errorf("%s: %q, %v; warned shall be %v", r.Kind, p.Warnings, err, tt.want)
			}
		}
	}
}

func TestTheLeadGoesToNobodyWhoCannotHaveIt(t *testing.T) {
	v := view(three(t))
	v.Controllers["n3"] = false
	p, err := Make(v, api.PlanRequest{Kind: api.ControllerTransfer, Target: "n3"})
	const want = "node n3 is a non-voter, and cannot be the leader; choose a voter from 'bellwether controller list'"
	if err == nil || err.Error() != want {
		t.Errorf("%+v, %v\nwant %s", p, err, want)
	}
	if p, err = Make(v, api.PlanRequest{Kind: api.ControllerTransfer, Target: "n2"}); err != nil || p.Effects.Quorum != (api.Quorum{Controllers: 2, Up: 2, Needed: 2}) {
		t.Errorf("who has no vote counts for the quorum: %+v, %v", p, err)
	}
	delete(v.Up, "n2")
	if p, err := Make(v, api.PlanRequest{Kind: api.ControllerTransfer, Target: "n2"}); err == nil {
		t.Errorf("to one that is not there: %+v", p.Steps)
	}
}

func TestAPlanIsStaleOnceWhatItDependsOnHasChanged(t *testing.T) {
	r := api.PlanRequest{Kind: api.WorkerFailover, Target: "p1"}
	shown, err := Make(view(three(t)), r)
	if err != nil {
		t.Fatal(err)
	}
	other, err := Make(view(three(t, state.Command{Set: &state.Set{Name: "x", Value: "y"}},
		state.Command{Assign: &state.Assign{Kind: state.PCSCF, User: "sip:new@x", Hint: 1}})), r)
	if err != nil {
		t.Fatal(err)
	}
	if err := Stale(shown.Basis, other); err != nil {
		t.Errorf("an unrelated change made it stale: %v", err)
	}
	r.Force = true
	now, err := Make(view(three(t, outOfSync)), r)
	if err != nil {
		t.Fatal(err)
	}
	const want = "the plan is stale: group of p1 was served by p1 in epoch 1 with standby p2 in sync, now it is served by p1 in epoch 1 with standby p2 out of sync; review the current plan and confirm again"
	if err := Stale(shown.Basis, now); err == nil || err.Error() != want {
		t.Errorf("got  %v\nwant %s", err, want)
	}
}

// scripted is an executor in memory whose actions fail as told.
type scripted struct {
	did  []string
	fail map[string]error // by action
	told []string
}

func (e *scripted) hear(p api.PlanProgress) {
	e.told = append(e.told, fmt.Sprintf("%d %s", p.Step, p.State))
}

func (e *scripted) act(what string) error {
	e.did = append(e.did, what)
	return e.fail[what]
}

func (e *scripted) Switch(_ context.Context, s Switch, now func(api.Outcome)) (Switched, error) {
	now(api.Draining)
	now(api.Switching)
	return Switched{20 * time.Millisecond, &api.Handover{Registrations: 3, RegistrationsKept: 3, Calls: 2, CallsKept: 1}}, e.act(s.From + ">" + s.To)
}

func (e *scripted) Commit(_ context.Context, c state.Command) error {
	switch {
	case c.SetMode != nil:
		return e.act(c.SetMode.Worker + " " + string(c.SetMode.Mode))
	case c.MoveAddress != nil:
		return e.act("address to " + c.MoveAddress.To)
	case c.PutWorker != nil:
		return e.act("put " + c.PutWorker.ID)
	}
	return e.act(c.Set.Name + "=" + c.Set.Value)
}

func (e *scripted) Remove(context.Context, string) error { return e.act("remove") }

func (e *scripted) ChangeMembership(context.Context, membership.Change) error {
	return e.act("change the membership")
}
func (e *scripted) Confirm(context.Context, *Holders) error        { return e.act("confirm") }
func (e *scripted) HandOverVote(context.Context, string) error     { return e.act("hand over") }
func (e *scripted) ServeAlone(context.Context, string, bool) error { return e.act("serve alone") }

func (e *scripted) Transfer(context.Context, string) error { return e.act("transfer") }

func TestWhatBecomesOfAPlanIsNeverAGuess(t *testing.T) {
	add := api.PlanRequest{Kind: api.WorkerAdd, Target: "p9", WorkerKind: "p-cscf", Node: "n2"}
	drain := api.PlanRequest{Kind: api.NodeDrain, Target: "n2"}
	broken := errors.New("broken")
	for _, tt := range []struct {
		name string
		r    api.PlanRequest
		fail map[string]error
		want api.Outcome
		did  string
	}{
		{"all went well", drain, nil, api.Done, "p2>p3, s2>s3, p2 drained, s2 drained, address to n3"},
		{"the first step fails", drain, map[string]error{"p2>p3": broken}, api.RolledBack, "p2>p3"},
		{"a step after a switch fails", drain, map[string]error{"s2>s3": broken}, api.Stopped, "p2>p3, s2>s3"},
		{"nobody knows", drain, map[string]error{"p2>p3": fmt.Errorf("%w: x", ErrUnknown)}, api.Unknown, "p2>p3"},
		{"what was committed before is taken back", add, map[string]error{"put p9": broken}, api.RolledBack, "worker.p9=added, put p9, worker.p9="},
		{"what cannot be taken back is unknown", add, map[string]error{"put p9": broken, "worker.p9=": broken}, api.Unknown, "worker.p9=added, put p9, worker.p9="},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p, err := Make(view(three(t)), tt.r)
			if err != nil {
				t.Fatal(err)
			}
			e := &scripted{fail: tt.fail}
			res := Run(t.Context(), p, e, e.hear)
			if got := strings.Join(e.did, ", "); res.Result != tt.want || got != tt.did {
				t.Errorf("%s after %s, want %s after %s", res.Result, got, tt.want, tt.did)
			}
			if len(res.Steps) != len(p.Steps) {
				t.Errorf("%d results for %d steps", len(res.Steps), len(p.Steps))
			}
			if tt.want == api.Done && res.OutageMS != 20 {
				t.Errorf("outage %v ms", res.OutageMS)
			}
			if tt.want == api.Done && *res.Handover != (api.Handover{Registrations: 6, RegistrationsKept: 6, Calls: 4, CallsKept: 2}) {
				t.Errorf("both steps together handed over %v", res.Handover)
			}
		})
	}
}

func TestWhoWaitsHearsOfEachStepAsItBeginsAndEnds(t *testing.T) {
	add := api.PlanRequest{Kind: api.WorkerAdd, Target: "p9", WorkerKind: "p-cscf", Node: "n2"}
	failover := api.PlanRequest{Kind: api.WorkerFailover, Target: "p2"}
	broken := errors.New("broken")
	for _, tt := range []struct {
		name string
		r    api.PlanRequest
		fail map[string]error
		want string
	}{
		{"a group is switched", failover, nil, "1 requested, 1 draining, 1 switching, 1 done"},
		{"it is not known whether", failover, map[string]error{"p2>p3": ErrUnknown}, "1 requested, 1 draining, 1 switching, 1 unknown"},
		{"two steps are done", add, nil, "1 requested, 1 done, 2 requested, 2 done"},
		{"the first one is taken back", add, map[string]error{"put p9": broken}, "1 requested, 1 done, 2 requested, 2 rolled back, 1 rolled back"},
		{"it may be taken back", add, map[string]error{"put p9": broken, "worker.p9=": broken}, "1 requested, 1 done, 2 requested, 2 rolled back, 1 unknown"},
		{"one is not tried", add, map[string]error{"worker.p9=added": broken}, "1 requested, 1 rolled back"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p, err := Make(view(three(t)), tt.r)
			if err != nil {
				t.Fatal(err)
			}
			e := &scripted{fail: tt.fail}
			Run(t.Context(), p, e, e.hear)
			if got := strings.Join(e.told, ", "); got != tt.want {
				t.Errorf("told %s, want %s", got, tt.want)
			}
		})
	}
}

func TestAWorkerServesAloneOnItsOwnNodeOnly(t *testing.T) {
	for _, tt := range []struct {
		name, target, self string
		off                bool
		alone              map[string]bool
		want               string
	}{
		{"one of this node", "p1", "n1", false, nil, "let p1 on node n1 serve alone"},
		{"one of another node", "p2", "n1", false, nil, "worker p2 is on node n2, this is n1; run this on node n2"},
		{"one that does so already", "p1", "n1", false, map[string]bool{"p1": true}, ""},
		{"the end of it", "p1", "n1", true, map[string]bool{"p1": true}, "make p1 depend on the quorum or its standby again"},
		{"the end of nothing", "p1", "n1", true, nil, ""},
		{"each of this node", "", "n1", false, nil, "let p1 on node n1 serve alone | let s1 on node n1 serve alone"},
		{"each that does not do so yet", "", "n1", false, map[string]bool{"p1": true}, "let s1 on node n1 serve alone"},
		{"the end of it for each", "", "n1", true, map[string]bool{"p1": true}, "make p1 depend on the quorum or its standby again"},
		{"each of a node that has none", "", "n9", false, nil, "no worker of node n9 is active; see 'bellwether worker list'"},
		{"the end of it on another node", "p2", "n1", true, nil, "worker p2 is on node n2, this is n1; run this on node n2"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v := view(three(t))
			v.Leader, v.Self, v.Alone = "", tt.self, tt.alone
			p, err := Make(v, api.PlanRequest{Kind: api.WorkerServeAlone, Target: tt.target, Off: tt.off})
			var steps []string
			if err != nil {
				steps = []string{err.Error()}
			} else {
				for _, s := range p.Steps {
					steps = append(steps, s.Text)
				}
			}
			got := strings.Join(steps, " | ")
			if got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestAControllerThatIsGoneCountsNoMore(t *testing.T) {
	v := view(three(t))
	delete(v.Up, "n3")
	p, err := Make(v, api.PlanRequest{Kind: api.ControllerRemove, Target: "n3"})
	if err != nil {
		t.Fatal(err)
	}
	if q := p.Effects.Quorum; len(p.Actions) != 1 || p.Actions[0].Remove.Controller != "n3" || q != (api.Quorum{Controllers: 2, Up: 2, Needed: 2}) {
		t.Errorf("%+v, %+v", p.Actions, p.Effects.Quorum)
	}
	v.Up["n3"] = true
	again, err := Make(v, api.PlanRequest{Kind: api.ControllerRemove, Target: "n3"})
	if err == nil {
		t.Errorf("one that is there is removed: %+v", again.Steps)
	}
	if _, err := Make(v, api.PlanRequest{Kind: api.ControllerRemove, Target: "n9"}); err == nil {
		t.Error("one that nobody knows is removed")
	}
}

// What comes in the place of a node that was removed runs what its configuration lists.
func TestNothingKeepsTheWorkersOfARemovedNodeAway(t *testing.T) {
	s := three(t, state.Command{Set: &state.Set{Name: WorkerSetting + "p3", Value: Added}},
		state.Command{Unassign: &state.Unassign{Kind: state.PCSCF, User: "sip:p3@x", Group: 5}},
		state.Command{Unassign: &state.Unassign{Kind: state.SCSCF, User: "sip:s3@x", Group: 6}})
	v := view(s)
	delete(v.Up, "n3")
	p, err := Make(v, api.PlanRequest{Kind: api.NodeRemove, Target: "n3"})
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range p.Actions {
		if a.Command == nil {
			continue
		}
		var res []state.Result
		if s, res = s.Apply(s.Index()+1, []state.Command{*a.Command}); res[0].Check() != nil {
			t.Fatalf("%s: %v", a.Text, res[0].Check())
		}
	}
	for _, w := range []string{"p3", "s3"} {
		if said, ok := s.Setting(WorkerSetting + w); ok {
			t.Errorf("worker %s is %s though its node is forgotten", w, said)
		}
	}
	if _, ok := s.Node("n3"); ok {
		t.Error("the node is still known")
	}
}

func TestANodeThatIsGoneIsForgottenWithUsersWhomNobodyServes(t *testing.T) {
	s := three(t, state.Command{Unserve: &state.Unserve{Group: 5, Epoch: 1}}, state.Command{Unserve: &state.Unserve{Group: 6, Epoch: 1}})
	v := view(s)
	delete(v.Up, "n3")
	p, err := Make(v, api.PlanRequest{Kind: api.NodeRemove, Target: "n3", Force: true})
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range p.Actions {
		if a.Command == nil {
			continue
		}
		var res []state.Result
		if s, res = s.Apply(s.Index()+1, []state.Command{*a.Command}); res[0].Check() != nil {
			t.Fatalf("%s: %v", a.Text, res[0].Check())
		}
	}
	if _, ok := s.Node("n3"); ok {
		t.Error("the node is still known")
	}
}

func TestANodeThatWasAControllerIsForgotten(t *testing.T) {
	s := three(t, state.Command{PutNode: &state.Node{Name: "n4", ClusterAddr: "10.0.0.4:7400", Service: netip.MustParseAddr("10.0.0.4"), Controller: true, P: 5060, I: 4060, S: 6060}})
	v := view(s)
	v.Controllers["n4"] = true
	p, err := Make(v, api.PlanRequest{Kind: api.NodeRemove, Target: "n4"})
	if err != nil || len(p.Actions) != 2 || p.Actions[0].Remove == nil {
		t.Fatalf("%+v, %v", p, err)
	}
	after, res := s.Apply(s.Index()+1, []state.Command{*p.Actions[1].Command})
	if err := res[0].Check(); err != nil {
		t.Fatal(err)
	}
	if _, ok := after.Node("n4"); ok {
		t.Error("it is still known")
	}
}
