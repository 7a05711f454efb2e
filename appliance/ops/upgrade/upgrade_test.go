package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/api"
)

// cluster has three nodes, of which n1 leads and is asked. One that is told to restart is
// away for 5 s, and in sync after 20 more.
type cluster struct {
	t       *testing.T
	broken  string // does not come back
	holder  string
	leased  time.Time
	order   []string
	stopped map[string]time.Time
}

func (c *cluster) Status(context.Context) (api.Status, error) {
	s := api.Status{Quorum: true}
	for _, name := range []string{"n1", "n2", "n3"} {
		n := api.Node{Name: name, Leader: name == "n1", Version: "1", Installed: "2"}
		at, told := c.stopped[name]
		if n.Connected = !told || name != c.broken && time.Since(at) > 5*time.Second; told && n.Connected {
			n.Version, n.Installed = "2", ""
		}
		s.Nodes = append(s.Nodes, n)
		s.Workers = append(s.Workers, api.Worker{ID: name + "-s", Standby: "another", Connected: true, Synced: time.Since(at) > 25*time.Second})
	}
	if !s.Nodes[0].Connected {
		return api.Status{}, errors.New("no answer")
	}
	return s, nil
}

func (c *cluster) Upgrade(ctx context.Context, u api.Upgrade) error {
	switch _, err := c.Status(ctx); {
	case err != nil:
		return err
	case c.holder != "" && c.holder != u.ID:
		return api.Errorf(api.Conflict, "somebody else is upgrading")
	case c.holder != "" && time.Since(c.leased) > api.UpgradeLease:
		c.t.Error("the lease ran out")
	}
	if c.holder, c.leased = u.ID, time.Now(); u.End {
		c.holder = ""
	}
	if u.Restart != "" && !slices.Contains(c.order, u.Restart) {
		for name, at := range c.stopped {
			if time.Since(at) <= 25*time.Second {
				c.t.Errorf("%s restarts before %s is in sync", u.Restart, name)
			}
		}
		c.order, c.stopped[u.Restart] = append(c.order, u.Restart), time.Now()
	}
	return nil
}

func TestNodesAreWalked(t *testing.T) {
	for _, tt := range []struct{ name, broken, holder, order, says string }{
		{"one by one, the leader last", "", "", "n2 n3 n1", "<nil>"},
		{"no further than one that does not come back", "n3", "", "n2 n3", "stopped at node n3: it does not run 2"},
		{"not beside another upgrade", "", "other", "", "somebody else"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := &cluster{t: t, broken: tt.broken, holder: tt.holder, stopped: map[string]time.Time{}}
			s, _ := c.Status(t.Context())
			err := Run(t.Context(), c, Plan(s), time.Minute, t.Logf)
			if strings.Join(c.order, " ") != tt.order || !strings.Contains(fmt.Sprint(err), tt.says) || c.holder != tt.holder {
				t.Errorf("%s: restarted %v, %v, the lease is %q's", tt.name, c.order, err, c.holder)
			}
		})
	}
}

// failing is a cluster whose n2 ends for good some time after it was told to restart.
type failing struct {
	*cluster
	after time.Duration
}

func (f failing) Status(ctx context.Context) (api.Status, error) {
	if at, told := f.stopped["n2"]; told && time.Since(at) > f.after {
		f.broken = "n2"
	}
	return f.cluster.Status(ctx)
}

func TestAVersionThatEndsAtOnceGoesNoFurther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := failing{&cluster{t: t, stopped: map[string]time.Time{}}, 27 * time.Second}
		s, _ := c.Status(t.Context())
		if err := Run(t.Context(), c, Plan(s), time.Minute, t.Logf); err == nil || len(c.order) != 1 {
			t.Errorf("restarted %v, %v", c.order, err)
		}
	})
}

func TestNoNodeRestartsWhileAnotherOneIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, stopped: map[string]time.Time{}}
		s, _ := c.Status(t.Context())
		err := Run(t.Context(), c, Plan(s), time.Minute, func(_ string, args ...any) {
			if slices.Contains(args, any("n3")) { // just as its turn comes
				c.broken = "n2"
			}
		})
		if err == nil || len(c.order) != 1 {
			t.Errorf("restarted %v, %v", c.order, err)
		}
	})
}

func TestANonVoterHoldsUpAnUpgradeOnlyIfItShouldVote(t *testing.T) {
	voter := api.Node{Controller: true, Connected: true, Votes: true}
	for desired, want := range map[int]string{3: "<nil>", 5: "node n4 is not a voter yet"} {
		s := api.Status{Quorum: true, DesiredVoters: desired, Nodes: []api.Node{voter, voter, voter, {Name: "n4", Controller: true, Connected: true}}}
		if got := fmt.Sprint(Unwell(s)); got != want {
			t.Errorf("with %d desired voters: %s, want %s", desired, got, want)
		}
	}
}

func TestAClusterWithAnOldNodeIsRefused(t *testing.T) {
	up, down := api.Node{Connected: true}, api.Node{}
	for _, tt := range []struct {
		name    string
		schema  int
		nodes   []api.Node
		refused bool
	}{
		{"an old node answers", 0, []api.Node{up, up, up}, true},
		{"an old node answers while another is down", 0, []api.Node{up, up, down}, true},
		{"all nodes run the release before the last", 4, []api.Node{up, up, up}, true},
		{"the schema may wait for a node that is down", 4, []api.Node{up, up, down}, false},
		{"a single node has no peer", 0, []api.Node{up}, false},
		{"all nodes run the last release", 5, []api.Node{up, up, up}, false},
	} {
		err := CheckVersions(api.Status{Quorum: true, Schema: tt.schema, Nodes: tt.nodes})
		if (err != nil) != tt.refused || err != nil && !strings.Contains(err.Error(), "by way of 0.3.0") {
			t.Errorf("%s: got %v, want a refusal: %t", tt.name, err, tt.refused)
		}
	}
}
