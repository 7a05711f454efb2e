package consensus

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/controller/state"
)

func TestAControllerBeginsWithARestoredStateAndTheOthersFollow(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.populate(2)
		want := c.leader().State()
		name := c.members[0].Name
		dir := c.config(name, nil).DataDir
		members := []string{}
		for _, m := range c.members {
			members = append(members, m.Name)
		}
		if _, err := Restore(dir, name, members, want); err == nil || !strings.Contains(err.Error(), "running") {
			t.Errorf("restored while it runs: %v", err)
		}
		c.propose(c.leader(), state.Command{Set: &state.Set{Name: "later", Value: "lost"}})
		c.stop()
		before := tree(t, dir)
		aside, err := Restore(dir, name, members, want)
		if err != nil {
			t.Fatal(err)
		}
		if got := tree(t, aside); len(got) != len(before) {
			t.Errorf("set aside: %v, want %v", got, before)
		}
		m := c.start(name)
		c.propose(m, state.Command{Set: &state.Set{Name: "again", Value: "yes"}})
		for _, other := range c.members[1:] {
			c.wipe(other.Name)
			c.start(other.Name)
		}
		for _, other := range c.members {
			st, err := c.running[other.Name].Wait(c.ctx(), func(s *state.State) bool { v, _ := s.Setting("again"); return v == "yes" })
			if err != nil {
				t.Fatal(err)
			}
			if _, there := st.Setting("later"); there {
				t.Errorf("%s has what came after the backup", other.Name)
			}
		}
	})
}

func TestADataDirectoryOfALaterVersionIsRefused(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "raft")
	members := []Member{{Name: "n1"}}
	if err := claim(dir, "c1", "n1", members); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, ownerFile)
	var o owner
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &o)
	}
	if err != nil || o.Schema != state.Version {
		t.Fatalf("%+v, %v", o, err)
	}
	for schema, want := range map[int]error{state.Version + 1: ErrNewer, state.Version - 1: nil, 0: nil} {
		o.Schema = schema
		if err := write(dir, path, o); err != nil {
			t.Fatal(err)
		}
		if err := claim(dir, "c1", "n1", members); !errors.Is(err, want) {
			t.Errorf("schema %d: %v", schema, err)
		}
	}
}
