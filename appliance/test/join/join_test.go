package join

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/test/e2e"
)

func TestMain(m *testing.M) { os.Exit(e2e.Main(m)) }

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

func TestGrow(t *testing.T) {
	c, _ := grown(t, "controller", "controller", "worker")
	nodes, err := c.Nodes[0].Admin.Nodes(t.Context())
	must(t, err)
	for _, n := range nodes {
		if n.Votes != (n.Name != "n4") {
			t.Errorf("node %s votes: %v", n.Name, n.Votes)
		}
	}
}
