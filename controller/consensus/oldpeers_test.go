package consensus

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/mesh"
	"bellwether/controller/state"
	"bellwether/packaging/eventually"
)

func TestAnOldPeerIsRefusedUntilItIsUpgraded(t *testing.T) {
	for _, version := range []int{unreportedVersion, MinPeerVersion - 1} {
		t.Run(fmt.Sprint("schema ", version), func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				c := newMixedCluster(t, map[string]int{})
				n1 := c.lead("n1")
				c.restart("n3", version)
				old := c.running["n3"]
				for _, name := range []string{"n1", "n2"} {
					m := c.running[name]
					eventually.True(t, pollTimeout, "n3 is refused", func() bool { return m.cfg.Mesh.Refused()["n3"] != "" })
					if _, err := m.dial(c.ctx(), "n3", unaryProtocol); !errors.Is(err, mesh.ErrRefused) || !strings.Contains(err.Error(), "by way of 0.3.0") {
						t.Errorf("%s dials n3: got %v, want a refusal that names 0.3.0", name, err)
					}
					if _, err := old.dial(c.ctx(), name, unaryProtocol); err == nil {
						t.Errorf("%s accepts a connection of n3", name)
					}
					if err := old.ask(c.ctx(), name, appliedPath, nil, new(uint64)); err == nil {
						t.Errorf("%s serves a request of n3", name)
					}
				}
				eventually.True(t, pollTimeout, "n3 loses its leader", func() bool { _, led := old.Leader(); return !led })
				c.propose(n1, state.Command{Set: &state.Set{Name: "meanwhile", Value: "1"}})

				c.restart("n3", MinPeerVersion)
				c.await(c.running["n3"], func(s *state.State) bool { _, ok := s.Setting("meanwhile"); return ok })
			})
		})
	}
}
