package cluster_test

import (
	"testing"

	"bellwether/tui/cluster"
	"bellwether/tui/viewtest"
)

func TestJoiningAndLeavingNodes(t *testing.T) {
	c := viewtest.Changing()
	viewtest.Golden(t, "nodes-changing", cluster.NewNodes(), c)
	for node, want := range map[string]string{"n1": "FDdX", "n9": "FDdX", "n7": "Rd", "n8": "d"} {
		got := ""
		for _, k := range cluster.NodeKeys(&c, cluster.NewNodes(), node) {
			if k.Off == "" {
				got += k.On[0]
			}
		}
		if got != want {
			t.Errorf("the keys of %s are %s, want %s", node, got, want)
		}
	}
}
