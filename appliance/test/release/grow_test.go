//go:build soak

package release

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/lab/localcluster"
	"bellwether/controller/api"
	"bellwether/controller/state"
)

// TestAnUpgradedClusterGrows upgrades three nodes of a release and adds two, under calls.
// No node joins beside the first release, and no node of the release afterwards.
func TestAnUpgradedClusterGrows(t *testing.T) {
	today := build(t, "../../..", todaysVersion)
	eachRelease(t, func(t *testing.T, r *release) {
		old := build(t, filepath.Join(os.Getenv(insideVariable), r.name), r.name)
		u := startUpgrade(t, r, old)
		all := localSpec(clusterDomain, 5).Nodes
		first, added := u.cluster.Nodes, all[3:]

		u.upgrade(first[0], today)
		if r.first() {
			for _, leader := range []*localcluster.Node{first[1], first[0]} {
				u.lead(leader)
				u.wantRefusal(added[0], today, "upgrade pending")
			}
		}
		u.upgrade(first[1], today)
		u.upgrade(first[2], today)
		u.wantRefusal(added[0], old, "older release", all...) // which needs cluster.controllers

		for _, spec := range added {
			u.rehearse("add "+spec.Name, func() error {
				n, err := u.join(spec, today)
				if err != nil {
					return err
				}
				return errors.Join(n.Start(), u.cluster.WaitReady(hangContext(t)))
			})
			u.versions[spec.Name] = todaysVersion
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
	})
}

// join installs a program on a new machine, and joins with a token of the founder.
func (u *upgrade) join(spec localcluster.NodeSpec, binary string, controllers ...localcluster.NodeSpec) (*localcluster.Node, error) {
	spec.Binary = binary
	n, err := u.cluster.Prepare(spec)
	check(u.t, err)
	if len(controllers) > 0 {
		list := "cluster:\n  controllers:\n"
		for _, c := range controllers {
			list += fmt.Sprintf("    - {name: %s, address: %s:%d}\n", c.Name, c.Address, u.cluster.Spec.PortNode)
		}
		check(u.t, os.WriteFile(n.ConfigFile(), []byte(strings.Replace(readFile(u.t, n.ConfigFile()), "cluster:\n", list, 1)), 0o600))
	}
	founder := u.cluster.Nodes[0]
	token, err := (&node{Node: founder, binary: program(founder)}).run(u.t, "cluster token "+spec.Name)
	check(u.t, err)
	return n, n.Join(string(token))
}

// wantRefusal wants a join to fail with one line that has the cause, and to add no node.
func (u *upgrade) wantRefusal(spec localcluster.NodeSpec, binary, cause string, controllers ...localcluster.NodeSpec) {
	u.rehearse("refuse "+spec.Name, func() error {
		_, err := u.join(spec, binary, controllers...)
		u.t.Log(err)
		if line := fmt.Sprint(err); !strings.Contains(line, cause) || strings.Contains(line, "\n") {
			u.t.Errorf("the join ended with %q, want one line with %q", line, cause)
		}
		return u.cluster.Forget(spec.Name)
	})
	u.waitUntilHome()
}
