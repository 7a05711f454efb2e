//go:build !race || soak

package sim

import (
	"fmt"
	"path/filepath"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/joining"
	"bellwether/controller/machine"
)

// newMachine returns a machine with an empty disk and a new cluster address.
func (c *cluster) newMachine(name, role string) *node {
	files := localcluster.Cluster{Spec: c.spec}
	files.Spec.Dir = filepath.Join(c.spec.Dir, fmt.Sprint(len(c.machines)))
	spec := nodeSpec(int(name[1] - '0'))
	spec.Address = c.clusterAddress(address(100 + len(c.machines)))
	if role == joining.Witness {
		spec.Role, spec.Workers, spec.Setup = role, nil, nil
	}
	f, err := files.Prepare(spec)
	c.must(err)
	n := c.addMachine(f)
	n.role = role
	return n
}

// enrol is 'cluster token' on the issuer, once, and 'cluster join' on n.
func (n *node) enrol(issuer *node) error {
	if n.token == "" {
		m, err := identity.Members(issuer.cfg)
		if err != nil {
			return err
		}
		issued, err := joining.Invite(issuer.cfg, m, joining.Invitation{Node: n.name, Role: n.role})
		if err != nil {
			return err
		}
		n.token = issued.Text
	}
	command := n.host.Start("join")
	defer command.Exit(0)
	_, err := joining.JoinNode(command.Context(), machine.Machine{Virtual: command}, n.cfg, n.token)
	if err == nil {
		n.id, err = identity.Load(n.cfg.Node.DataDir, n.name)
	}
	return err
}

// join enrols and starts a machine.
func (n *node) join(issuer *node) error {
	err := n.enrol(issuer)
	if err == nil {
		n.boot()
	}
	return err
}
