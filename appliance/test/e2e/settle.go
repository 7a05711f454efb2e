package e2e

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"bellwether/appliance/lab/localcluster"
	"bellwether/controller/api"
	"bellwether/controller/failover"
	"bellwether/controller/state"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// Settle waits until a test can act on the nodes of a cluster without a race: they report the
// same cluster state, their links are up, standbys are in sync, and groups and addresses are home.
// A busy machine can fail a group over at any time, so it waits out an automatic giveback.
func Settle(t testing.TB, nodes ...*localcluster.Node) {
	t.Helper()
	eventually.Holds(t, failover.HoldDown+soak.HangTimeout, "the cluster settles", func() error {
		ctx, cancel := context.WithTimeout(t.Context(), soak.HangTimeout)
		defer cancel()
		var all []api.Status
		for _, n := range nodes {
			st, err := n.Admin.Status(ctx) // a follower catches up with the leader first
			if err != nil {
				return fmt.Errorf("%s: %w", n.Name, err)
			}
			all = append(all, st)
		}
		return settled(all)
	})
}

func settled(all []api.Status) error {
	for _, st := range all {
		err := settledNode(st)
		if err != nil {
			return fmt.Errorf("%s: %w", st.Node, err)
		}
		if own, first := applied(st), applied(all[0]); own != first {
			return fmt.Errorf("%s has %s, but %s has %s", st.Node, own, all[0].Node, first)
		}
	}
	return nil
}

func settledNode(st api.Status) error {
	if st.Leader == "" {
		return errors.New("no leader")
	}
	for _, n := range st.Nodes {
		if n.Holder != "" && n.Holder != n.Name {
			return fmt.Errorf("%s holds the address of %s", n.Holder, n.Name)
		}
	}
	for _, w := range st.Workers {
		partner := func(o api.Worker) bool { return o.Kind == w.Kind && o.Node != w.Node }
		switch {
		case !w.Connected || w.Silent:
			return fmt.Errorf("%s has no link or no lease", w.ID)
		case w.Serving != w.ID:
			return fmt.Errorf("the group of %s is served by %q", w.ID, w.Serving)
		case !w.Synced && state.Kind(w.Kind) != state.PN && slices.ContainsFunc(st.Workers, partner):
			return fmt.Errorf("standby %q of %s is not in sync", w.Standby, w.ID)
		}
	}
	return nil
}

// applied describes what a status shows of the cluster state.
func applied(st api.Status) string {
	text := fmt.Sprintf("leader %s, schema %d, %d nodes, %d subscribers, %d trunks", st.Leader, st.Schema, len(st.Nodes), st.Subscribers, st.Trunks)
	for _, w := range st.Workers {
		text += fmt.Sprintf(", %s with standby %q in epoch %d", w.ID, w.Standby, w.Epoch)
	}
	return text
}
