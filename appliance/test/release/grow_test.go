//go:build soak

package release

import (
	"errors"
	"slices"
	"testing"

	"bellwether/appliance/lab/localcluster"
	"bellwether/controller/api"
	"bellwether/controller/state"
)

// TestAnUpgradedClusterGrows upgrades three nodes of the previous release and adds two, under calls.
func TestAnUpgradedClusterGrows(t *testing.T) {
	today := build(t, workingTree)
	u := startUpgrade(t)
	all := localSpec(clusterDomain, 5).Nodes
	first, added := u.cluster.Nodes, all[3:]

	u.upgrade(first[0])
	u.upgrade(first[1])
	u.upgrade(first[2])

	for _, spec := range added {
		u.rehearse("add "+spec.Name, func() error {
			n, err := u.join(spec, today)
			if err != nil {
				return err
			}
			return errors.Join(n.Start(), u.cluster.WaitReady(hangContext(t)))
		})
		u.versions[spec.Name] = versionOf(t, workingTree)
		u.waitUntilHome()
	}
	u.rehearse("spread the users", func() error {
		u.waitFor("all five nodes vote and have users", first[0], func(s api.Status) bool {
			return !slices.ContainsFunc(s.Nodes, func(n api.Node) bool { return !n.Votes }) &&
				!slices.ContainsFunc(s.Workers, func(w api.Worker) bool { return state.Kind(w.Kind).Is(state.Assigned) && w.Users == 0 })
		})
		return nil
	})
	u.kill(first[0]) // its configuration still lists three nodes

	if done := u.crowd.Done(); done.Calls == 0 || done.Registrations == 0 {
		t.Errorf("got the load %+v, want calls and registrations", done)
	}
}

// join installs a program on a new machine, and joins with a token of the founder.
func (u *upgrade) join(spec localcluster.NodeSpec, binary string) (*localcluster.Node, error) {
	spec.Binary = binary
	n, err := u.cluster.Prepare(spec)
	check(u.t, err)
	founder := u.cluster.Nodes[0]
	token, err := (&node{Node: founder, binary: program(founder)}).run(u.t, "cluster token "+spec.Name)
	check(u.t, err)
	return n, n.Join(string(token))
}
