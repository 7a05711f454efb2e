package failover_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/failover"
	"bellwether/controller/state"
)

// three is a cluster of three controllers with an S-CSCF each; each backs the
// one before it up, in sync, and has a user.
func three(t testing.TB) *state.State {
	t.Helper()
	s := state.New()
	for i := range 3 {
		n := fmt.Sprint("n", i+1)
		s = apply(t, s, state.Command{PutNode: &state.Node{Name: n, ClusterAddr: fmt.Sprintf("10.0.0.%d:7", i+1),
			Service: netip.AddrFrom4([4]byte{192, 0, 2, byte(i + 1)}), P: 5060, I: 4060, S: 6060, Controller: true}},
			state.Command{PutWorker: &state.Worker{ID: fmt.Sprint("s", i+1), Kind: state.SCSCF, Node: n}},
			state.Command{Assign: &state.Assign{Kind: state.SCSCF, User: n, Hint: uint32(i + 1)}})
	}
	return apply(t, s, pair("s1", "s2"), pair("s2", "s3"), pair("s3", "s1"), inSync(1, 1, "s2"), inSync(2, 1, "s3"), inSync(3, 1, "s1"))
}

func pair(w, by string) state.Command {
	return state.Command{SetPartner: &state.SetPartner{Worker: w, Partner: by}}
}

func inSync(g state.GroupID, epoch uint64, standby string) state.Command {
	return state.Command{SetSynced: &state.SetSynced{Group: g, Epoch: epoch, Standby: standby, Synced: true}}
}

func mode(w string, m state.Mode) state.Command {
	return state.Command{SetMode: &state.SetMode{Worker: w, Mode: m}}
}

func takeover(g state.GroupID, from, to string, epoch uint64, r state.Reason, at time.Time) state.Command {
	return state.Command{Takeover: &state.Takeover{Group: g, From: from, To: to, Epoch: epoch, Reason: r, At: at.UnixMilli()}}
}

func moved(node, from, to string) state.Command {
	return state.Command{MoveAddress: &state.MoveAddress{Node: node, From: from, To: to}}
}

func apply(t testing.TB, s *state.State, cmds ...state.Command) *state.State {
	t.Helper()
	next, results := s.Apply(s.Index()+1, cmds)
	for i, r := range results {
		if r.Err != nil {
			t.Fatalf("%v: %v", cmds[i], r.Err)
		}
	}
	return next
}

var (
	wall  = time.Unix(1_000_000, 0)
	well  = failover.Node{Age: 50 * time.Millisecond, FrontAge: 50 * time.Millisecond}
	ended = failover.Node{Age: -1, Over: true, Ended: true, FrontAge: 50 * time.Millisecond}
	gone  = failover.Node{Age: time.Second, Over: true, FrontAge: time.Second, FrontOver: true}
	never = failover.Node{Age: -1, Over: true, FrontAge: -1, FrontOver: true}
)

func hears(ago time.Duration, node string) failover.Node {
	n := well
	n.Heard = map[string]time.Duration{node: ago}
	return n
}

// tell shows actions as one line.
func tell(a failover.Actions) string {
	var out []string
	for _, c := range a.Commands {
		switch {
		case c.Takeover != nil:
			out = append(out, fmt.Sprintf("%d: %s>%s %s", c.Takeover.Group, c.Takeover.From, c.Takeover.To, c.Takeover.Reason))
		case c.Unserve != nil:
			out = append(out, fmt.Sprintf("%d: unserve", c.Unserve.Group))
		case c.MoveAddress != nil:
			out = append(out, fmt.Sprintf("%s@%s>%s", c.MoveAddress.Node, c.MoveAddress.From, c.MoveAddress.To))
		case c.SetPartner != nil:
			out = append(out, fmt.Sprintf("%s+%s", c.SetPartner.Worker, c.SetPartner.Partner))
		}
	}
	for _, s := range a.Switches {
		out = append(out, fmt.Sprintf("switch %d to %s", s.Group, s.To))
	}
	return strings.Join(out, ", ")
}

func TestWhatIsDecidedAtOnce(t *testing.T) {
	s := three(t)
	away := apply(t, s, takeover(1, "s1", "s2", 1, state.Silent, wall), moved("n1", "n1", "n2"))
	unsynced := apply(t, s, state.Command{SetSynced: &state.SetSynced{Group: 1, Epoch: 1, Standby: "s2"}})
	process := func(n uint64) *state.State {
		c := inSync(1, 1, "s2")
		c.SetSynced.Process = n
		return apply(t, s, c)
	}
	same, another := well, well
	same.Process, another.Process = 7, 8
	often := s
	for i := range uint64(6) {
		often = apply(t, often, takeover(1, "s1", "s1", i+1, state.Exit, wall))
	}
	often = apply(t, often, inSync(1, 7, "s2"))
	for _, tt := range []struct {
		name       string
		state      *state.State
		n1, n2, n3 failover.Node
		want       string
	}{
		{"all is well", s, well, well, well, ""},
		{"a process ended: its standby serves", s, ended, well, well, "1: s1>s2 exit"},
		{"a node is gone: its address moves with its group", s, gone, well, well, "1: s1>s2 silent, n1@n1>n2"},
		{"a process is silent, its front is there", s, failover.Node{Age: time.Second, Over: true, FrontAge: 0}, well, well, "1: s1>s2 silent"},
		{"silent, but its lease may last", s, failover.Node{Age: 700 * time.Millisecond, FrontAge: time.Second, FrontOver: true}, well, well, ""},
		{"its partner hears it, and extends its lease", s, gone, hears(100*time.Millisecond, "n1"), well, ""},
		{"its partner heard it too long ago", s, gone, hears(300*time.Millisecond, "n1"), well, "1: s1>s2 silent, n1@n1>n2"},
		{"an exit needs nobody's ears", s, ended, hears(10*time.Millisecond, "n1"), well, "1: s1>s2 exit"},
		{"an exit waits for no connections", s, failover.Node{Age: -1, Over: true, Ended: true, Reconnecting: true}, well, well, "1: s1>s2 exit"},
		{"the standby is not in sync", unsynced, ended, well, well, ""},
		{"the standby's process is another one than was in sync", process(7), ended, another, well, ""},
		{"the standby's process is the one that was in sync", process(7), ended, same, well, "1: s1>s2 exit"},
		{"a drained worker's group, whose standby began anew", apply(t, process(7), mode("s1", state.Drained)), well, another, well, ""},
		{"the standby is gone too", s, ended, gone, well, "2: s2>s3 silent, n2@n2>n3"},
		{"the standby has not renewed lately", s, ended, failover.Node{Age: 500 * time.Millisecond, FrontAge: 0}, well, ""},
		{"the standby is drained: it is re-paired later", apply(t, s, mode("s2", state.Drained)), ended, well, well, "switch 2 to s3"},
		{"a drained standby has the only copy", apply(t, s, mode("s2", state.Drained)), failover.Node{Age: time.Second, Over: true}, well, well, "1: s1>s2 silent, switch 2 to s3"},
		{"its own worker is paused", apply(t, s, mode("s1", state.Paused)), gone, well, well, ""},
		{"its standby is paused", apply(t, s, mode("s2", state.Paused)), ended, well, well, ""},
		{"it was taken over six times within the hour", often, ended, well, well, "1: s1>s2 exit"},
		{"two of three are gone", s, gone, gone, well, "2: s2>s3 silent, n1@n1>n3, n2@n2>n3"},
		{"the home is not in sync yet", away, well, well, well, ""},
		{"who adopted the group ends, and the home is in sync", apply(t, away, inSync(1, 2, "s1")), well, ended, well, "1: s2>s1 exit, 2: s2>s3 exit"},
		{"the last server of a group that nobody serves is back", apply(t, s, state.Command{Unserve: &state.Unserve{Group: 1, Epoch: 1}}), well, well, well, "1: >s1 resume"},
		{"a drained worker is left", apply(t, s, mode("s1", state.Drained)), well, well, well, "switch 1 to s2"},
	} {
		m := failover.Begin(0, false)
		v := failover.View{Now: time.Second, Wall: wall, State: tt.state, Nodes: map[string]failover.Node{"n1": tt.n1, "n2": tt.n2, "n3": tt.n3}}
		got := m.Step(v)
		got.Commands = slices.DeleteFunc(got.Commands, func(c state.Command) bool { return c.SetPartner != nil })
		if tell(got) != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, tell(got), tt.want)
		}
		for _, c := range got.Commands {
			if c.Takeover != nil && c.Takeover.From != "" {
				if w, _ := tt.state.Worker(c.Takeover.From); !slices.Contains(got.Fenced, w.Node) {
					t.Errorf("%s: node %s can get a lease while it is taken from", tt.name, w.Node)
				}
			}
		}
		if _, results := tt.state.Apply(99, got.Commands); slices.ContainsFunc(results, func(r state.Result) bool { return r.Err != nil }) {
			t.Errorf("%s: refused: %+v", tt.name, results)
		}
	}
}

// run steps through time, 50 ms a step, and returns what is decided when,
// carrying commands out.
func run(t *testing.T, m *failover.Machine, s *state.State, from, to time.Duration, nodes map[string]failover.Node) (*state.State, []string) {
	t.Helper()
	var log []string
	for now := from; now <= to; now += 50 * time.Millisecond {
		a := m.Step(failover.View{Now: now, Wall: wall.Add(now), State: s, Nodes: nodes})
		if text := tell(a); text != "" {
			log = append(log, fmt.Sprintf("%v %s", now.Round(time.Second), text))
		}
		if len(a.Commands) > 0 {
			s = apply(t, s, a.Commands...)
		}
		for _, sw := range a.Switches {
			g, _ := s.Group(sw.Group)
			s = apply(t, s, takeover(g.ID, g.Serving, sw.To, g.Epoch, state.Planned, wall.Add(now)))
		}
	}
	return s, log
}

func TestAGroupIsGivenBackAfterItsHoldDownAndThenTheAddress(t *testing.T) {
	away := apply(t, three(t), takeover(1, "s1", "s2", 1, state.Silent, wall), moved("n1", "n1", "n2"), inSync(1, 2, "s1"))
	all := map[string]failover.Node{"n1": well, "n2": well, "n3": well}
	_, log := run(t, failover.Begin(0, false), away, 0, 70*time.Second, all)
	if got := strings.Join(log, "; "); got != "1m0s switch 1 to s1; 1m0s n1@n2>n1" {
		t.Errorf("decided: %s", got)
	}
	manual := apply(t, away, state.Command{Set: &state.Set{Name: state.GivebackSetting, Value: "manual"}})
	if _, log := run(t, failover.Begin(0, false), manual, 0, 100*time.Second, all); len(log) != 0 {
		t.Errorf("by hand: %v", log)
	}
}

// Where leaders change all the time no group would ever go home if each of them
// waited anew.
func TestANewLeaderKnowsForHowLongAHomeHasBeenBack(t *testing.T) {
	back := inSync(1, 2, "s1")
	back.SetSynced.At = wall.UnixMilli()
	for _, tt := range []struct {
		name  string
		moved time.Duration // when the group left its home
		want  string
	}{
		{"it was in sync first", 0, "1m0s switch 1 to s1"},
		{"it was moved later", 30 * time.Second, "1m30s switch 1 to s1"},
	} {
		s := apply(t, three(t), takeover(1, "s1", "s2", 1, state.Planned, wall.Add(tt.moved)), back)
		all := map[string]failover.Node{"n1": well, "n2": well, "n3": well}
		var log []string
		for now := 35 * time.Second; now < 2*time.Minute; now += 10 * time.Second { // a leader each
			var did []string
			s, did = run(t, failover.Begin(now, false), s, now, now+9*time.Second, all)
			log = append(log, did...)
		}
		if got := strings.Join(log, "; "); got != tt.want {
			t.Errorf("%s: decided %q, want %q", tt.name, got, tt.want)
		}
	}
}

// often takes group 1 over as often as the cluster may within an hour, the last
// time to a worker, and has its standby in sync.
func often(t *testing.T, to, standby string, at time.Time) *state.State {
	t.Helper()
	s := three(t)
	for i := range uint64(state.DefaultTakeovers - 1) {
		s = apply(t, s, takeover(1, "s1", "s1", i+1, state.Exit, at))
	}
	s = apply(t, s, inSync(1, state.DefaultTakeovers, "s2"), takeover(1, "s1", to, state.DefaultTakeovers, state.Exit, at))
	return apply(t, s, inSync(1, state.DefaultTakeovers+1, standby))
}

func TestAGroupIsNotGivenBackToAHomeThatFailsAgainAndAgain(t *testing.T) {
	s := often(t, "s2", "s1", wall)
	all := map[string]failover.Node{"n1": well, "n2": well, "n3": well}
	m := failover.Begin(0, false)
	if _, log := run(t, m, s, 0, 3*failover.HoldDown, all); len(log) != 0 {
		t.Errorf("decided: %v", log)
	}
	if _, log := run(t, m, s, time.Hour, time.Hour+2*failover.HoldDown, all); strings.Join(log, "; ") != "1h1m0s switch 1 to s1" {
		t.Errorf("an hour later: %v", log)
	}
}

// A process that does nothing but say that it is there asks for no lease, and ways
// that change again and again keep no node that hangs in service.
func TestANodeThatMayBeWellIsWaitedForAWhile(t *testing.T) {
	hung := failover.Node{Age: time.Second, Over: true, FrontAge: 50 * time.Millisecond}
	late := gone
	late.Reconnecting = true
	for _, tt := range []struct {
		name   string
		n1, n2 failover.Node
		want   string
	}{
		{"its partner may have extended its lease", hung, hears(10*time.Millisecond, "n1"), "2s 1: s1>s2 silent"},
		{"it reconnects", late, well, "2s 1: s1>s2 silent, n1@n1>n2"},
	} {
		nodes := map[string]failover.Node{"n1": tt.n1, "n2": tt.n2, "n3": well}
		m := failover.Begin(0, false)
		s, log := run(t, m, three(t), 0, failover.HeardFor-50*time.Millisecond, nodes)
		if len(log) != 0 {
			t.Errorf("while %s: %v", tt.name, log)
		}
		if _, log = run(t, m, s, failover.HeardFor, 40*time.Second, nodes); strings.Join(log, "; ") != tt.want {
			t.Errorf("%s, then: %v", tt.name, log)
		}
	}
}

func TestTheLimitOfTakeoversDelaysNone(t *testing.T) {
	nodes := map[string]failover.Node{"n1": ended, "n2": well, "n3": well}
	_, log := run(t, failover.Begin(0, false), often(t, "s1", "s2", wall), 0, 100*time.Second, nodes)
	if got := strings.Join(log, "; "); got != "0s 1: s1>s2 exit" {
		t.Errorf("decided: %s", got)
	}
}

// Leaders before this one may have had clocks that were ahead.
func TestWhatWillHaveHappenedDoesNotCountAsTooOften(t *testing.T) {
	nodes := map[string]failover.Node{"n1": well, "n2": well, "n3": well}
	_, log := run(t, failover.Begin(0, false), often(t, "s2", "s1", wall.Add(time.Hour)), 0, 70*time.Second, nodes)
	if got := strings.Join(log, "; "); got != "1m0s switch 1 to s1" {
		t.Errorf("decided: %s", got)
	}
}

func TestAFailedSwitchIsTriedAgainLater(t *testing.T) {
	s := apply(t, three(t), pair("s3", "s2"), inSync(3, 1, "s2"), mode("s1", state.Drained))
	m := failover.Begin(0, false)
	v := failover.View{Now: time.Second, Wall: wall, State: s, Nodes: map[string]failover.Node{"n1": well, "n2": well, "n3": well}}
	if got := tell(m.Step(v)); got != "switch 1 to s2" {
		t.Fatalf("decided %q", got)
	}
	v.Busy = map[state.GroupID]bool{1: true}
	if a := m.Step(v); len(a.Switches) != 0 {
		t.Errorf("while it is under way: %q", tell(a))
	}
	v.Busy = nil
	m.Switched(1, v.Now)
	if a := m.Step(v); len(a.Switches) != 0 {
		t.Errorf("at once: %q", tell(a))
	}
	v.Now += failover.RetryAfter
	if a := m.Step(v); len(a.Switches) != 1 {
		t.Errorf("later: %q", tell(a))
	}
}

func TestNobodyServesAGroupWhosePairIsGone(t *testing.T) {
	nodes := map[string]failover.Node{"n1": gone, "n2": gone, "n3": well}
	s := apply(t, three(t), moved("n1", "n1", "n3"), moved("n2", "n2", "n3"))
	s, log := run(t, failover.Begin(0, false), s, 0, 40*time.Second, nodes)
	if got := strings.Join(log, "; "); got != "0s 2: s2>s3 silent; 30s 1: unserve" {
		t.Errorf("decided: %s", got)
	}
	if s.Served(1) {
		t.Error("somebody serves it")
	}
}

// A standby that began anew after it was in sync waits for the server, which may
// have more, and serves when that does not come back.
func TestAStandbyThatBeganAnewWaitsForTheServer(t *testing.T) {
	c := inSync(1, 1, "s2")
	c.SetSynced.Process = 7
	s := apply(t, three(t), c, moved("n1", "n1", "n3"))
	nodes := map[string]failover.Node{"n1": gone, "n2": well, "n3": well}
	_, log := run(t, failover.Begin(0, false), s, 0, 40*time.Second, nodes)
	if got := strings.Join(log, "; "); got != "30s 1: s1>s2 silent" {
		t.Errorf("decided: %s", got)
	}
}

// A cluster that is started as a whole does not begin by moving things away
// from who is a second late.
func TestAColdStartWaitsForThoseWhoAreLate(t *testing.T) {
	nodes := map[string]failover.Node{"n1": never, "n2": well, "n3": well}
	if _, log := run(t, failover.Begin(0, true), three(t), 0, 4*time.Second, nodes); len(log) != 0 {
		t.Errorf("decided: %v", log)
	}
	if _, log := run(t, failover.Begin(0, true), three(t), 6*time.Second, 7*time.Second, nodes); len(log) != 1 {
		t.Errorf("in the end: %v", log)
	}
	if _, log := run(t, failover.Begin(0, false), three(t), 0, time.Second, nodes); len(log) != 1 {
		t.Errorf("a leader that followed another one: %v", log)
	}
}

func TestFrontAloneLosesItsAddresses(t *testing.T) {
	lame := well
	lame.FrontAge, lame.FrontOver = time.Second, true
	_, log := run(t, failover.Begin(0, false), three(t), 0, 10*time.Second, map[string]failover.Node{"n1": lame, "n2": well, "n3": well})
	if got := strings.Join(log, "; "); got != "3s n1@n1>n2" {
		t.Errorf("decided: %s", got)
	}
}

func TestAFrontThatStandsStillLosesItsAddressesWithItsLease(t *testing.T) {
	for over, want := range map[bool]string{true: "0s n1@n1>n2", false: ""} {
		still := well
		still.FrontAge, still.FrontOver, still.FrontStill = 700*time.Millisecond, over, true
		_, log := run(t, failover.Begin(0, false), three(t), 0, 10*time.Second, map[string]failover.Node{"n1": still, "n2": well, "n3": well})
		if got := strings.Join(log, "; "); got != want {
			t.Errorf("its lease is over %v: decided %q, want %q", over, got, want)
		}
	}
}

// An operator may be about to stop a drained node, so addresses go there last.
func TestAddressesGoToADrainedNodeLast(t *testing.T) {
	lame := well
	lame.FrontAge, lame.FrontOver = time.Second, true
	s := apply(t, three(t), mode("s2", state.Drained))
	for _, tt := range []struct {
		n3   failover.Node
		want string
	}{{well, "3s n1@n1>n3"}, {gone, "n1@n1>n2"}} {
		_, log := run(t, failover.Begin(0, false), s, 0, 10*time.Second, map[string]failover.Node{"n1": lame, "n2": well, "n3": tt.n3})
		if got := strings.Join(log, "; "); !strings.Contains(got, tt.want) {
			t.Errorf("decided: %s, want %s", got, tt.want)
		}
	}
}

func workers(spec string) []state.Worker {
	var out []state.Worker
	for _, f := range strings.Fields(spec) {
		id, node, _ := strings.Cut(f, "@")
		out = append(out, state.Worker{ID: id, Node: node, Kind: state.PCSCF})
	}
	return out
}

func TestPairs(t *testing.T) {
	for _, tt := range []struct{ name, workers, want string }{
		{"one", "a@1", ""},
		{"two back each other up", "a@1 b@2", "a+b b+a"},
		{"three in a ring", "c@3 a@1 b@2", "a+b b+c c+a"},
		{"four, two and two", "a@1 b@2 c@3 d@4", "a+b b+a c+d d+c"},
		{"two a node", "a@1 b@1 c@2 d@2", "a+c b+d c+a d+b"},
		{"two on one node", "a@1 b@1", ""},
		{"two on one node, one on another", "a@1 b@1 c@2", "a+c b+c c+b"},
		{"three on one node, one on another", "a@1 b@1 c@1 d@2", "a+d b+d c+d d+a"},
	} {
		got := failover.Pairs(workers(tt.workers))
		var out []string
		for _, w := range workers(tt.workers) {
			if by := got[w.ID]; by != "" {
				out = append(out, w.ID+"+"+by)
			}
		}
		slices.Sort(out)
		if text := strings.Join(out, " "); text != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, text, tt.want)
		}
	}
}

func TestPairing(t *testing.T) {
	all := map[string]failover.Node{"n1": well, "n2": well, "n3": well}
	fresh := state.New()
	for i, n := range []string{"n1", "n2", "n3"} {
		fresh = apply(t, fresh, state.Command{PutNode: &state.Node{Name: n, Service: netip.AddrFrom4([4]byte{192, 0, 2, byte(i + 1)}), Controller: true}},
			state.Command{PutWorker: &state.Worker{ID: fmt.Sprint("s", i+1), Kind: state.SCSCF, Node: n}})
	}
	two := map[string]failover.Node{"n1": well, "n2": well, "n3": {Age: -1, Over: true, FrontAge: 0}}
	for _, tt := range []struct {
		name  string
		state *state.State
		for_  time.Duration
		nodes map[string]failover.Node
		want  string
	}{
		{"three new ones make a ring", fresh, time.Second, all, "0s s1+s2, s2+s3, s3+s1"},
		{"who is not there is waited for", fresh, time.Second, two, "0s s1+s2"},
		{"nobody is re-paired while his partner is away for a moment", three(t), 10 * time.Minute, map[string]failover.Node{"n1": well, "n2": well, "n3": {Age: 30 * time.Millisecond, FrontAge: 0, Over: false}}, ""},
		{"a drained worker is nobody's partner", apply(t, three(t), mode("s3", state.Drained), takeover(3, "s3", "s1", 1, state.Planned, wall)), time.Second, all, "0s s2+s1, s3+s2"},
	} {
		_, log := run(t, failover.Begin(0, false), tt.state, 0, tt.for_, tt.nodes)
		if got := strings.Join(log, "; "); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}

// After a quarter of an hour without n1, what s1 backed up and what s2 adopted
// from it get another standby; when n1 is back, its own group can go home.
func TestAPermanentLossIsMended(t *testing.T) {
	m := failover.Begin(0, false)
	lost := map[string]failover.Node{"n1": gone, "n2": well, "n3": well}
	s, log := run(t, m, three(t), 0, 16*time.Minute, lost)
	if got := strings.Join(log, "; "); got != "0s 1: s1>s2 silent, n1@n1>n2; 15m0s s1+s3, s3+s2" {
		t.Errorf("decided: %s", got)
	}
	_, log = run(t, m, s, 17*time.Minute, 17*time.Minute+time.Second, map[string]failover.Node{"n1": well, "n2": well, "n3": well})
	if got := strings.Join(log, "; "); got != "17m0s s1+s2" {
		t.Errorf("when it is back: %s", got)
	}
}

func TestTheReportShowsWhatOperatorsAsk(t *testing.T) {
	s := apply(t, three(t), takeover(1, "s1", "s2", 1, state.Exit, wall))
	m := failover.Begin(0, false)
	v := failover.View{Now: time.Second, Wall: wall, State: s, Nodes: map[string]failover.Node{"n1": gone, "n2": well, "n3": well}}
	m.Step(v)
	got := m.Report(v)
	if len(got) != 3 {
		t.Fatalf("%+v", got)
	}
	want := failover.Group{Group: 1, Home: "s1", Serving: "s2", Standby: "s1", Epoch: 2, Lease: well.Age, Takeovers: 1, GiveBack: -1}
	if got[0] != want {
		t.Errorf("%+v, want %+v", got[0], want)
	}
}

func TestANodeThatIsDrainedDoesNotGetItsAddressBack(t *testing.T) {
	s := apply(t, three(t), moved("n1", "n1", "n2"), mode("s1", state.Drained))
	nodes := map[string]failover.Node{"n1": well, "n2": well, "n3": well}
	step := func(m *failover.Machine, s *state.State, now time.Duration) string {
		return tell(m.Step(failover.View{Now: now, Wall: wall, State: s, Nodes: nodes}))
	}
	m := failover.Begin(0, false)
	for now := time.Duration(0); now < 3*failover.HoldDown; now += time.Second {
		if got := step(m, s, now); strings.Contains(got, "n1@") {
			t.Fatalf("after %v: %s", now, got)
		}
	}
	resumed := apply(t, s, mode("s1", ""))
	for now := 3 * failover.HoldDown; now < 6*failover.HoldDown; now += time.Second {
		if strings.Contains(step(m, resumed, now), "n1@n2>n1") {
			return
		}
	}
	t.Error("the node is in service again and does not get its address")
}

// A process that was started anew knows only what was recorded, and an I-CSCF
// records nothing: others have to learn that it is another one.
func TestAServerThatIsBackGoesOnInTheNextEpoch(t *testing.T) {
	s := apply(t, three(t), state.Command{SetSynced: &state.SetSynced{Group: 1, Epoch: 1, Standby: "s2"}})
	for name, away := range map[string]failover.Node{"its process ended": ended, "its node was gone": gone} {
		m := failover.Begin(0, false)
		step := func(now time.Duration, n1 failover.Node) string {
			a := m.Step(failover.View{Now: now, Wall: wall, State: s, Nodes: map[string]failover.Node{"n1": n1, "n2": well, "n3": well}})
			a.Commands = slices.DeleteFunc(a.Commands, func(c state.Command) bool { return c.Takeover == nil })
			return tell(a)
		}
		late := well
		late.Age = failover.AliveWithin + time.Millisecond
		for i, n1 := range []failover.Node{away, late} {
			if got := step(time.Duration(i+1)*time.Second, n1); got != "" {
				t.Errorf("%s: before it is back: %q", name, got)
			}
		}
		if got := step(3*time.Second, well); got != "1: s1>s1 resume" {
			t.Errorf("%s: when it is back: %q", name, got)
		}
		if got := step(4*time.Second, well); got != "" {
			t.Errorf("%s: after that: %q", name, got)
		}
	}
}
