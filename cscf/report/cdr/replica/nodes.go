package replica

import (
	"context"

	"bellwether/controller/state"
)

// Nodes is what a Replicator and a Catalog know of the nodes of a cluster, or of a ring.
type Nodes interface {
	// Names lists the nodes that may have files.
	Names() []string
	// Replicates reports whether a node is to copy its files.
	Replicates(node string) bool
	// Admits reports whether the status of a node may be published.
	Admits(node string) bool
	// CallRecordStatus and CallRecordPeers are those of state.State.
	CallRecordStatus(node string) (state.CallRecordStatus, bool)
	CallRecordPeers(node string) []string
}

// clusterNodes implements Nodes.
type clusterNodes struct{ *state.State }

func (c clusterNodes) Names() (names []string) {
	hasWorker := map[string]bool{}
	for w := range c.Workers() {
		hasWorker[w.Node] = true
	}
	for n := range c.Nodes() {
		if _, published := c.CallRecordStatus(n.Name); published || hasWorker[n.Name] { // else it may have no worker process
			names = append(names, n.Name)
		}
	}
	return names
}

func (c clusterNodes) Replicates(node string) bool {
	n, registered := c.Node(node)
	return registered && !n.Witness()
}

func (c clusterNodes) Admits(node string) bool { return c.Membership().Admits(node) }

// inCluster derives Nodes and Publish from the cluster state.
func (cfg *Config) inCluster() {
	current, propose := cfg.State, cfg.Propose
	cfg.Nodes = func() Nodes { return clusterNodes{current()} }
	cfg.Publish = func(ctx context.Context, node string, status state.CallRecordStatus) error {
		_, err := propose(ctx, state.Command{Set: status.Set(node)})
		return err
	}
}
