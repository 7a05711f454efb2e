package cluster_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"bellwether/controller/api"
	"bellwether/tui/cluster"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

// fakeDemo records kills, and fails to restart.
type fakeDemo struct{ killed []string }

func (d *fakeDemo) Kill(node string) error {
	d.killed = append(d.killed, node)
	return nil
}

func (*fakeDemo) Restart(context.Context, string) error { return errors.New("address in use") }

// nodeKey is a key of node n2.
func nodeKey(c *view.Context, on string) (view.Key, bool) {
	keys := cluster.NodeKeys(c, cluster.NewNodes(), "n2")
	i := slices.IndexFunc(keys, func(k view.Key) bool { return k.On[0] == on })
	if i < 0 {
		return view.Key{}, false
	}
	return keys[i], true
}

func TestFailoverKeysSayWhyTheyAreOff(t *testing.T) {
	vacate := func(c *view.Context, mode string) *api.Node {
		for i := range c.Status.Workers {
			if w := &c.Status.Workers[i]; w.Node == "n2" {
				w.Serving, w.Standby, w.Mode = w.Standby, w.ID, mode
			}
		}
		c.Status.Nodes[1].Holder = "n3"
		return &c.Status.Nodes[1]
	}
	for _, tt := range []struct {
		name   string
		change func(*view.Context)
		offs   [4]string // of F, B, K and U
	}{
		{"up", func(*view.Context) {}, [4]string{"", "n2 is not failed over", "", "n2 is up; K kills it"}},
		{"failed over", func(c *view.Context) { vacate(c, "").FailedOver = true },
			[4]string{"n2 is already failed over; B gives it back", "", "", "n2 is up; K kills it"}},
		{"restarted", func(c *view.Context) { vacate(c, "") }, [4]string{"", "", "", "n2 is up; K kills it"}},
		{"drained", func(c *view.Context) { vacate(c, "drained") },
			[4]string{"n2 is drained; R resumes it", "n2 is drained; R resumes it", "", "n2 is up; K kills it"}},
		{"down", func(c *view.Context) { vacate(c, "").Connected = false },
			[4]string{"n2 is down, and its groups have already failed over", "n2 is down; U restarts it", "n2 is already down; U restarts it", ""}},
		{"alone", func(c *view.Context) { c.Status.Nodes = c.Status.Nodes[1:2] },
			[4]string{"n2 is the only node, so it has no standby", "n2 is not failed over", "", "n2 is up; K kills it"}},
		{"no node answers", func(c *view.Context) { c.Lost = "all nodes are down" }, [4]string{"", "n2 is not failed over", "", ""}},
	} {
		c := viewtest.Small()
		c.Demo = new(fakeDemo)
		tt.change(&c)
		for i, on := range []string{"F", "B", "K", "U"} {
			if k, ok := nodeKey(&c, on); !ok || k.Off != tt.offs[i] {
				t.Errorf("%s: %s is off because of %q, want %q", tt.name, on, k.Off, tt.offs[i])
			}
		}
	}
}

func TestOnlyADemoKillsAndRestartsNodes(t *testing.T) {
	c, demo := viewtest.Small(), new(fakeDemo)
	for on, want := range map[string]view.Say{"K": {Text: "killed n2 with SIGKILL; U restarts it"}, "U": {Text: "address in use", Bad: true}} {
		c.Demo = nil
		if _, ok := nodeKey(&c, on); ok {
			t.Errorf("%s exists outside a demo", on)
		}
		c.Demo = demo
		k, _ := nodeKey(&c, on)
		_, asks := k.Do()
		if got, err := asks[0].(view.Call).Do(t.Context(), nil, func(any) {}); err != nil || got != want {
			t.Errorf("%s says %+v, %v; want %+v", on, got, err, want)
		}
	}
	if !slices.Equal(demo.killed, []string{"n2"}) {
		t.Errorf("killed %q, want n2", demo.killed)
	}
}
