package failover_test

import (
	"strings"
	"testing"
	"time"

	"bellwether/controller/failover"
	"bellwether/controller/fitness"
	"bellwether/controller/state"
)

func with(n failover.Node, f fitness.Finding) failover.Node {
	n.Fitness.Findings = []fitness.Finding{f}
	return n
}

var (
	cut      = with(well, fitness.Finding{Part: fitness.Link, Level: fitness.Failed})
	maybeCut = with(well, fitness.Finding{Part: fitness.Link, Level: fitness.Failed, Pending: true})
	full     = with(well, fitness.Finding{Part: fitness.Disk, Level: fitness.Degraded})
	low      = with(well, fitness.Finding{Part: fitness.Disk, Level: fitness.Warning})
)

func TestAnUnfitNodeHandsOverToOneThatIsBetterOff(t *testing.T) {
	frontExited := failover.Node{Age: 50 * time.Millisecond, FrontAge: time.Second, FrontOver: true, FrontStill: true, Reconnecting: true}
	for _, tt := range []struct {
		name       string
		n1, n2, n3 failover.Node
		want       string
	}{
		{"its link has failed: the address follows the group", cut, well, well, "n1@n1>n2, switch 1 to s2"},
		{"its disk is full: the address stays", full, well, well, "switch 1 to s2"},
		{"a warning moves nothing", low, well, well, ""},
		{"all links have failed", cut, cut, cut, ""},
		{"the others are about to find the same", cut, maybeCut, maybeCut, ""},
		{"all disks are full", full, full, full, ""},
		{"a full disk is better than no link", cut, full, full, "n1@n1>n2, switch 1 to s2"},
		{"only the third node has a link", cut, cut, well, "n1@n1>n3, n2@n2>n3, switch 2 to s3"},
		{"a standby with a full disk follows a dead node", gone, full, full, "1: s1>s2 silent, n1@n1>n2"},
		{"a dead node's address goes where there is a link", gone, maybeCut, well, "1: s1>s2 silent, n1@n1>n3"},
		{"a node that has not been heard lately is not judged", with(failover.Node{Age: 600 * time.Millisecond, FrontAge: 600 * time.Millisecond}, cut.Fitness.Worst()), well, well, ""},
		{"its front keeps failing: the groups stay", with(well, fitness.Finding{Part: fitness.Front, Level: fitness.Warning}), well, well, "n1@n1>n2"},
		{"a front has exited: its address moves when its lease ends", frontExited, well, well, "n1@n1>n2"},
	} {
		s := three(t)
		nodes := map[string]failover.Node{"n1": tt.n1, "n2": tt.n2, "n3": tt.n3}
		if got := tell(failover.Begin(0, false).Step(failover.View{Now: time.Second, Wall: wall, State: s, Nodes: nodes})); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestWorkReturnsWhenANodeHasBeenFitForAMinute(t *testing.T) {
	synced := inSync(1, 2, "s1")
	synced.SetSynced.At = wall.UnixMilli()
	s := apply(t, three(t), takeover(1, "s1", "s2", 1, state.Yield, wall), moved("n1", "n1", "n2"), synced)
	m := failover.Begin(0, false)
	s, log := run(t, m, s, 0, 5*time.Minute, map[string]failover.Node{"n1": cut, "n2": well, "n3": well})
	if len(log) != 0 {
		t.Errorf("while the link is down: %v", log)
	}
	_, log = run(t, m, s, 5*time.Minute, 7*time.Minute, map[string]failover.Node{"n1": well, "n2": well, "n3": well})
	if got := strings.Join(log, "; "); got != "6m0s switch 1 to s1; 6m3s n1@n2>n1" {
		t.Errorf("afterwards: %s", got)
	}
}

func TestAnAddressDoesNotReturnToAFrontInACrashLoop(t *testing.T) {
	s := apply(t, three(t), moved("n1", "n1", "n2"))
	looping := with(well, fitness.Finding{Part: fitness.Front, Level: fitness.Warning})
	if _, log := run(t, failover.Begin(0, false), s, 0, time.Minute, map[string]failover.Node{"n1": looping, "n2": well, "n3": well}); len(log) != 0 {
		t.Errorf("decided: %v", log)
	}
}
