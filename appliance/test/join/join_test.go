//go:build integration || soak

package join

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/ops/backup"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/joining"
	"bellwether/packaging/eventually"
)

func TestMain(m *testing.M) {
	e2e.AddSecrets(joining.Prefix, "PRIVATE KEY")
	os.Exit(e2e.Main(m))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func ready(t *testing.T, c *localcluster.Cluster) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	must(t, c.WaitReady(ctx))
}

// grown starts n1 alone, and adds a node for each role. node describes the node of a number.
func grown(t *testing.T, roles ...string) (c *localcluster.Cluster, node func(int) localcluster.NodeSpec) {
	t.Helper()
	host := loopback.Network()
	node = func(i int) localcluster.NodeSpec {
		return localcluster.NodeSpec{Name: fmt.Sprint("n", i), Address: host(i), Workers: []string{fmt.Sprint("p", i), fmt.Sprint("i", i), fmt.Sprint("s", i)}}
	}
	c = e2e.Start(t, localcluster.Spec{
		Domain: "ims.test", Nodes: []localcluster.NodeSpec{node(1)}, PortP: 5060, PortI: 5062, PortS: 5064, PortNode: 7400, PortHTTP: 9400,
	})
	for i, role := range roles {
		spec := node(i + 2)
		spec.Role = role
		_, err := c.Add(spec)
		must(t, err)
	}
	ready(t, c)
	return c, node
}

// run runs a command with a node's configuration, and returns all its output.
func run(t *testing.T, n *localcluster.Node, args ...string) (string, error) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), e2e.Binary(t), append(args, "-c", n.ConfigFile())...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%v on %s: %w: %s", args, n.Name, err, out)
	}
	return string(out), err
}

func does(t *testing.T, n *localcluster.Node, args ...string) string {
	t.Helper()
	out, err := run(t, n, args...)
	must(t, err)
	return out
}

func says(t *testing.T, got any, want string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(got), want) {
		t.Errorf("got %v, want %q in it", got, want)
	}
}

func awaitKey(t *testing.T, n *localcluster.Node, want bool) {
	t.Helper()
	eventually.NoError(t, time.Minute, func() error {
		if joining.Founder(identity.CADir(n.DataDir())) != want {
			return fmt.Errorf("node %s has the CA key: %v", n.Name, !want)
		}
		return nil
	})
}

// whenLed repeats a command while an election refuses it.
func whenLed(t *testing.T, n *localcluster.Node, args ...string) {
	t.Helper()
	eventually.NoError(t, time.Minute, func() error {
		_, err := run(t, n, args...)
		return err
	})
}

func TestAGrownClusterOutlivesItsFounder(t *testing.T) {
	t.Parallel()
	c, node := grown(t, "controller", "controller", "worker")
	n1, n2, n3, n4 := c.Nodes[0], c.Nodes[1], c.Nodes[2], c.Nodes[3]
	awaitKey(t, n2, true)
	awaitKey(t, n3, true)
	_, err := run(t, n4, "cluster", "token", "n5")
	says(t, err, "run this on a voter that has it (n1, n2, n3)")
	says(t, does(t, n2, "cluster", "token", "n5"), "the cluster keeps 3 voters")
	audit, err := n2.Admin.Audit(t.Context(), time.Time{})
	must(t, err)
	says(t, audit, "cluster token n5  role controller")

	n1.Kill()
	does(t, n4, "cluster", "renew")
	whenLed(t, n2, "node", "replace", "n1", "--yes")
	must(t, n1.Start()) // the old machine comes back, and is refused
	awaitKey(t, n1, false)
	select {
	case <-n1.Done():
	case <-time.After(time.Minute):
		t.Fatal("n1 keeps running after its replacement")
	}
	_, err = run(t, n1, "check")
	says(t, err, "exited with code 78: this node was removed")
	must(t, c.Forget("n1"))
	moved := node(1)
	moved.Address, moved.Service = node(9).Address, moved.Address
	_, err = c.Add(moved)
	must(t, err)
	ready(t, c)
}

//test:soak
func TestTheOnlyVoterPassesTheCAKeyOn(t *testing.T) {
	t.Parallel()
	c, node := grown(t, "worker")
	n1, n2 := c.Nodes[0], c.Nodes[1]
	awaitKey(t, n2, true)
	n1.Kill()
	token, err := c.Token(node(3))
	must(t, err)
	n3, err := c.Prepare(node(3))
	must(t, err)
	says(t, n3.Join(token), "the cluster has no quorum")

	n2.Kill()
	says(t, does(t, n2, "cluster", "recover", "--yes"), "On n1: stop the node")
	must(t, n2.Start())
	emptyLog(t, n1)
	must(t, n1.Start())
	eventually.NoError(t, time.Minute, func() error { return n3.Join(token) })
	must(t, n3.Start())
	ready(t, c)
}

func emptyLog(t *testing.T, n *localcluster.Node) {
	t.Helper()
	must(t, errors.Join(os.RemoveAll(filepath.Join(n.DataDir(), "raft")), os.RemoveAll(filepath.Join(n.DataDir(), "store"))))
}

//test:soak
func TestAGrownClusterIsRestoredOnAFreshMachine(t *testing.T) {
	t.Parallel()
	c, node := grown(t, "controller", "controller")
	n1, n2 := c.Nodes[0], c.Nodes[1]
	awaitKey(t, n2, true)
	file := filepath.Join(e2e.Dir(t), "backup.tar")
	does(t, n2, "backup", "create", file)
	n4, err := c.Add(node(4))
	must(t, err)
	ready(t, c)

	restore := []string{"backup", "restore", file, "--yes", "--key", backup.KeyFile(n1.DataDir())}
	n4.Kill()
	_, err = run(t, n4, restore...)
	says(t, err, "is not an active member in this cluster state")
	n2.Kill()
	must(t, errors.Join(c.Forget("n4"), c.Forget("n3"), os.RemoveAll(n2.DataDir()), os.Remove(n2.ConfigFile())))
	_, err = run(t, n2, restore...)
	says(t, err, "node n1 is still running")
	n1.Kill()
	says(t, does(t, n2, restore...), "On n1, n3: stop the node")
	emptyLog(t, n1)
	must(t, c.Start())
	eventually.NoError(t, time.Minute, func() error {
		_, err := c.Add(node(3))
		return err
	})
	ready(t, c)
	for _, n := range c.Nodes {
		eventually.NoError(t, time.Minute, func() error {
			if m, err := identity.SavedMembers(n.DataDir()); err != nil || len(m.Members) != 3 {
				return errors.Join(fmt.Errorf("node %s has %+v", n.Name, m), err)
			}
			return nil
		})
	}
}
