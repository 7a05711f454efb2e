//go:build integration || soak

package acceptance

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// snapshotOf copies the data directory of a node while that is off. The function that it returns
// cuts the node's power, and puts the copy back.
func snapshotOf(t *testing.T, n *localcluster.Node) (goBack func()) {
	t.Helper()
	copied := t.TempDir() + "/data"
	cutPower(t, n)
	if err := errors.Join(exec.Command("cp", "-a", n.DataDir(), copied).Run(), n.Start()); err != nil {
		t.Fatal(err)
	}
	return func() {
		t.Helper()
		cutPower(t, n)
		if err := errors.Join(os.RemoveAll(n.DataDir()), exec.Command("cp", "-a", copied, n.DataDir()).Run()); err != nil {
			t.Fatal(err)
		}
	}
}

func startNode(t *testing.T, n *localcluster.Node) {
	t.Helper()
	if err := n.Start(); err != nil {
		t.Fatal(err)
	}
}

// awaitChange repeats a command until the node has a leader.
func awaitChange(t *testing.T, n *localcluster.Node, args ...string) {
	t.Helper()
	eventually.Empty(t, soak.Timeout(upWithin), func() string {
		if r := bellwether(t, "", append(args, "-c", n.ConfigFile())...); r.code != 0 {
			return r.err
		}
		return ""
	})
}

// The voter of two machines goes back to a snapshot twice. The first time it takes what it lacks
// from the other node. The second time that node is off, and an operator chooses when it returns.
//
//test:soak
func TestTheVoterOfTwoMachinesGoesBackToASnapshot(t *testing.T) {
	t.Parallel()
	c := start(t, workersOf{"n1": {"p1", "i1", "s1"}}, nil)
	n1 := c.Node("n1")
	n2, err := c.Add(localcluster.NodeSpec{Name: "n2", Address: n1.Address.Next(), Workers: []string{"p2", "i2", "s2"}})
	if err != nil {
		t.Fatal(err)
	}
	ready(t, c)
	removed := subscribe(t, c, "leaver", 1)[0]
	awaitChange(t, n1, "settings", "set", "ha.wait_for_all", "off")
	goBack := snapshotOf(t, n1)
	ready(t, c)
	added := subscribe(t, c, "newcomer", 5)
	awaitChange(t, n1, "subscriber", "remove", removed)
	goBack()
	startNode(t, n1)
	ready(t, c)
	e2e.Settle(t, c.Nodes...)

	addr := freshNet()
	var phones []*softphone
	for i, user := range added {
		phones = append(phones, startBaresip(t, c.Nodes[i%2], addr(i+1), user, 740))
	}
	whereabouts(t, n1, added) // returns when they are registered
	calls := map[*softphone]int{}
	for i, caller := range phones {
		called := phones[(i+1)%len(phones)]
		caller.Send(t, "dial", "sip:"+called.user+"@"+domain)
		calls[caller]++
		calls[called]++
		caller.until(t, "CALL_ESTABLISHED", calls[caller])
		called.until(t, "CALL_ESTABLISHED", calls[called])
		caller.Send(t, "hangup", "")
		caller.until(t, "CALL_CLOSED", calls[caller])
		called.until(t, "CALL_CLOSED", calls[called])
	}
	for i, n := range c.Nodes {
		refused := startBaresip(t, n, addr(10+i), removed, 740)
		eventually.Empty(t, soak.Timeout(15*time.Second), func() string {
			if refused.Count("403 ")+refused.Count("401 ") == 0 {
				return fmt.Sprintf("%s has not refused the removed user", n.Name)
			}
			return ""
		})
		if refused.Count("200 OK") > 0 {
			t.Errorf("the removed user has registered at %s", n.Name)
		}
	}

	cutPower(t, n2)
	goBack()
	startNode(t, n1)
	awaitChange(t, n1, "settings", "set", "dial.max_calls", "77")
	startNode(t, n2)
	alarmed(t, n1, "state_differs:n2")
	alarmed(t, n2, "state_differs:n1")
	for _, n := range c.Nodes {
		plan := does(t, "", "recover", "--dry-run", "-c", n.ConfigFile())
		if t.Log(plan); !strings.Contains(plan, "subscriber remove ("+removed) || !strings.Contains(plan, "dial.max_calls") {
			t.Errorf("the plan of %s does not say what each choice loses", n.Name)
		}
	}
	does(t, "", "recover", "--discard", "n2", "--yes", "-c", n1.ConfigFile())
	select {
	case <-n2.Done():
	case <-time.After(time.Minute):
		t.Fatal("n2 keeps running with its own state")
	}
	does(t, "", "recover", "--discard", "n2", "--yes", "-c", n2.ConfigFile())
	startNode(t, n2)
	synced(t, n1)
	if settings := does(t, "", "settings", "list", "-c", n2.ConfigFile()); !strings.Contains(settings, "77") {
		t.Errorf("n2 lacks the state of n1:\n%s", settings)
	}
}
