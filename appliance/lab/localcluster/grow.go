package localcluster

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/joining"
	"bellwether/controller/api"
)

// Prepare writes the configuration of a further node, without cluster.controllers, and lists
// the node in Nodes. The node has no certificate until it joins.
func (c *Cluster) Prepare(ns NodeSpec) (*Node, error) {
	if c.Node(ns.Name) != nil {
		return nil, fmt.Errorf("prepare node %s: the name is in use", ns.Name)
	}
	n := &Node{spec: c.Spec, NodeSpec: ns, dir: filepath.Join(c.Spec.Dir, ns.Name)}
	n.spec.Nodes = nil
	n.Admin = api.New(n.AdminSocket())
	if err := n.configure(); err != nil {
		return nil, fmt.Errorf("prepare node %s: %w", ns.Name, err)
	}
	c.Nodes, c.Spec.Nodes = append(slices.Clip(c.Nodes), n), append(slices.Clip(c.Spec.Nodes), ns)
	return n, nil
}

// Token runs `bellwether cluster token` on the first running node that has the CA key.
func (c *Cluster) Token(ns NodeSpec) (string, error) {
	args := []string{"cluster", "token", ns.Name}
	if ns.Role != "" {
		args = append(args, "--role", ns.Role)
	}
	for _, n := range c.Nodes {
		if n.running() && joining.Founder(identity.CADir(n.DataDir())) {
			return n.command("", args...)
		}
	}
	return "", errors.New("make a token: no running node has the CA key")
}

// Join runs `bellwether cluster join` with a token.
func (n *Node) Join(token string) error {
	_, err := n.command(token, "cluster", "join", "-")
	return err
}

// Add is Token, Prepare, Join and Start; WaitReady then waits until the node serves. A node
// that fails to join is forgotten.
func (c *Cluster) Add(ns NodeSpec) (*Node, error) {
	token, err := c.Token(ns)
	if err != nil {
		return nil, err
	}
	n, err := c.Prepare(ns)
	if err != nil {
		return nil, err
	}
	if err := n.Join(token); err != nil {
		return nil, errors.Join(err, c.Forget(ns.Name))
	}
	return n, n.Start()
}

// Forget kills a node that was removed or replaced, deletes its data and drops it from Nodes.
// Its log stays, and its name can be added again.
func (c *Cluster) Forget(name string) error {
	n := c.Node(name)
	if n == nil {
		return fmt.Errorf("forget node %s: there is no such node", name)
	}
	n.Kill()
	n.Admin.Close()
	c.Nodes = slices.DeleteFunc(slices.Clone(c.Nodes), func(o *Node) bool { return o == n })
	c.Spec.Nodes = slices.DeleteFunc(slices.Clone(c.Spec.Nodes), func(o NodeSpec) bool { return o.Name == name })
	return os.RemoveAll(n.DataDir())
}

// command runs the program where the node runs, and returns its standard output.
func (n *Node) command(stdin string, args ...string) (string, error) {
	line := slices.Concat(n.Within, []string{n.binary()}, args, []string{"-c", n.ConfigFile()})
	cmd := exec.Command(line[0], line[1:]...)
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr = strings.NewReader(stdin), &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s on node %s: %w: %s", strings.Join(args, " "), n.Name, err, bytes.TrimSpace(stderr.Bytes()))
	}
	return strings.TrimSpace(string(out)), nil
}

// votesSettled returns an error while a connected node waits for a vote that is vacant. Until
// then the loss of a voter can cost the quorum.
func (n *Node) votesSettled(nodes []api.Node) error {
	m, err := identity.SavedMembers(n.DataDir())
	if err != nil {
		return err
	}
	voters, waiting := 0, ""
	for _, o := range nodes {
		if o.Votes {
			voters++
		} else if o.Controller && o.Connected {
			waiting = o.Name
		}
	}
	if waiting != "" && (m.Revision == 0 || voters < m.Voters && len(nodes) > 2) {
		return fmt.Errorf("controller %s has no vote yet", waiting)
	}
	return nil
}
