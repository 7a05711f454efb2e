package consensus

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"bellwether/controller/state"
)

func TestOneOfThreeGoesOnAloneAndTheOthersComeBack(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.populate(2)
		for i := range 20 {
			c.propose(c.leader(), state.Command{Assign: &state.Assign{Kind: state.SCSCF, User: string(rune('a' + i))}})
		}
		want := c.leader().State()
		survivor := c.leader().cfg.Node
		dir := c.config(survivor, nil).DataDir
		if _, err := Survey(dir, survivor, "c1"); err == nil {
			t.Error("a controller that runs is surveyed")
		}
		c.stop()
		before := tree(t, dir)
		r, err := Survey(dir, survivor, "c1")
		if err != nil || r.Backup != "" || r.Index < want.Index() || len(slices.Collect(r.State.Groups())) != len(slices.Collect(want.Groups())) {
			t.Fatalf("survey: %+v, %v", r, err)
		}
		if after := tree(t, dir); !slices.Equal(before, after) {
			t.Errorf("the survey changed %v to %v", before, after)
		}
		for _, bad := range []struct{ dir, node, cluster string }{
			{dir, "n9", "c1"}, {dir, survivor, "c9"}, {t.TempDir(), survivor, "c1"},
		} {
			if _, err := Recover(bad.dir, bad.node, bad.cluster); err == nil {
				t.Errorf("recovered %+v", bad)
			}
		}
		r, err = Recover(dir, survivor, "c1")
		if err != nil {
			t.Fatal(err)
		}
		if got := tree(t, r.Backup); !slices.Equal(before, got) {
			t.Errorf("the copy holds %v, not %v", got, before)
		}
		m := c.start(survivor)
		c.propose(m, state.Command{Set: &state.Set{Name: "alone", Value: "yes"}})
		if g, ok := m.State().Assignment(state.SCSCF, "a"); !ok || g == 0 {
			t.Error("an assignment is lost")
		}
		for _, other := range c.members {
			if other.Name != survivor {
				c.wipe(other.Name)
				c.start(other.Name)
			}
		}
		for _, other := range c.members {
			c.votes(c.running[other.Name])
		}
		c.kill(survivor)
		c.propose(c.leader(), state.Command{Set: &state.Set{Name: "together", Value: "yes"}})
	})
}

func TestThereMustBeSomethingToRecover(t *testing.T) {
	for _, fn := range []func(string, string, string) (Recovery, error){Survey, Recover} {
		if _, err := fn(t.TempDir(), "n1", "c1"); !errors.Is(err, ErrNothingToRecover) {
			t.Errorf("%v", err)
		}
	}
}

// tree lists the files below a folder.
func tree(t *testing.T, dir string) []string {
	t.Helper()
	var out []string
	err := filepath.Walk(dir, func(path string, info os.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			name, _ := filepath.Rel(dir, path)
			out = append(out, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}
