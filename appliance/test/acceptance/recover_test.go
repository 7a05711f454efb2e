//go:build integration || soak

package acceptance

import (
	"os"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// TestAMajorityIsLostForGood destroys two of three nodes with their disks. The
// one that is left goes on alone by 'bellwether cluster recover', with every
// registration; machines in the place of the lost ones join by token.
//
// docs/operate/backup.md tells the same steps.
func TestAMajorityIsLostForGood(t *testing.T) {
	t.Parallel()
	c := start(t, usual, nil)
	n1, n2, n3 := c.Node("n1"), c.Node("n2"), c.Node("n3")
	users := subscribe(t, c, "rescued", 8)
	phones := phonesAt(t, users, n1)
	e2e.Settle(t, c.Nodes...)
	register(t, phones...)
	recovery := []string{"cluster", "recover", "-c", n1.ConfigFile()}
	if r := bellwether(t, "", append(recovery, "--yes")...); r.code == 0 || !strings.Contains(r.err, "stop it first") {
		t.Errorf("on a node that runs: %+v", r)
	}
	cutPower(t, n2, n3)
	for _, n := range []*localcluster.Node{n2, n3} {
		if err := os.RemoveAll(n.DataDir()); err != nil {
			t.Fatal(err)
		}
	}
	if err := n1.Stop(); err != nil {
		t.Fatal(err)
	}
	seen := read[recovered](t, does(t, "", append(recovery, "--dry-run", "--json")...))
	did := read[recovered](t, does(t, "", append(recovery, "--yes", "--json")...))
	if seen.Backup != "" || did.Backup == "" || seen.Subscribers != len(users) || did.Subscribers != len(users) || did.Index < seen.Index {
		t.Errorf("the dry run said %+v, it did %+v", seen, did)
	}
	if err := n1.Start(); err != nil {
		t.Fatal(err)
	}
	answers(t, n1)
	// It has copies of what the lost ones served. Whether they are complete it
	// cannot know after its own restart, so an operator has to say so.
	for _, id := range []string{"p2", "s2"} {
		eventually.Empty(t, soak.Timeout(20*time.Second), func() string {
			w, err := n1.Admin.Worker(within(t, 5*time.Second), id)
			if err == nil && w.Serving == id {
				_ = bellwether(t, "", "worker", "failover", id, "--force", "--yes", "--socket", n1.AdminSocket())
				return "worker " + id + " still serves its group"
			}
			if err != nil {
				return err.Error()
			}
			return ""
		})
	}
	servedBy(t, n1, map[string]string{"p1": "p1", "s1": "s1", "p2": "p1", "s2": "s1"})
	// Requests inside calls of those groups go to the address of the lost node.
	eventually.Empty(t, soak.Timeout(10*time.Second), func() string {
		nodes, err := n1.Admin.Nodes(within(t, 5*time.Second))
		if err != nil {
			return err.Error()
		}
		for _, n := range nodes {
			if n.Name != "n1" && n.Holder != "n1" {
				return "n1 does not hold the service address of " + n.Name
			}
		}
		return ""
	})
	reachAll(t, phones, users, 3*time.Second)
	register(t, phones...)
	for _, n := range []*localcluster.Node{n2, n3} {
		does(t, tokenFor(t, c, n.Name)+"\n", "cluster", "join", "-", "-c", n.ConfigFile())
		if err := n.Start(); err != nil {
			t.Fatal(err)
		}
	}
	// Their addresses stay where they are until their groups are at home again.
	answers(t, n2)
	answers(t, n3)
	synced(t, n3)
	reachAll(t, phones, users, 3*time.Second)
	// Now any one of the three may be lost again.
	eventually.Empty(t, soak.Timeout(20*time.Second), func() string {
		for _, n := range read[[]api.Node](t, does(t, "", "controller", "list", "--json", "--socket", n3.AdminSocket())) {
			if !n.Votes {
				return "controller " + n.Name + " has no vote"
			}
		}
		return ""
	})
	cutPower(t, n1)
	servedBy(t, n3, map[string]string{"p1": "p2", "s1": "s2", "p2": "p2", "s2": "s2"})
}

// recovered is what 'bellwether cluster recover --json' prints.
type recovered struct {
	Term        uint64 `json:"term"`
	Index       uint64 `json:"index"`
	Subscribers int    `json:"subscribers"`
	Backup      string `json:"backup"`
}
