package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/tui/router"
)

// nodeRouter is a row of bellwether router.
type nodeRouter struct {
	Node   string      `json:"node"`
	Router *api.Router `json:"router"` // nil: the worker process does not report
}

func (a *app) eventRouters() *cobra.Command {
	return ofCluster(&cobra.Command{
		Use: "router", Short: "Show each node's event router and what it shed", Args: exactly(),
		Annotations: runs(onNode | bySSH),
		Long: "Show the event router of each node's worker process. The columns:\n\n" +
			"  EXECUTORS  goroutines that run events; they double at 40 % occupancy\n" +
			"  OCCUPANCY  events ready to run, as a share of the queue capacity\n" +
			"  DELAY      how long an event waits; above 50 ms the node is overloaded\n" +
			"  SHED       messages refused since the process started, by class\n\n" +
			"A node whose worker process does not report has no figures.",
		RunE: show(a, func(ctx context.Context, c *api.Client, _ []string) ([]nodeRouter, error) {
			nodes, err := c.Nodes(ctx)
			rows := make([]nodeRouter, len(nodes))
			for i, n := range nodes {
				rows[i] = nodeRouter{n.Name, n.Router}
			}
			return rows, err
		}, a.printRouters),
	})
}

func (a *app) printRouters(rows []nodeRouter) error {
	t := a.table(a.out, "NODE", "EXECUTORS", "OCCUPANCY", "DELAY", "SHED")
	for _, row := range rows {
		r := row.Router
		if r == nil {
			t.add(row.Node, "", "", "", "")
			continue
		}
		shed := router.Shed(r)
		if shed == "" {
			shed = "0"
		}
		t.add(row.Node, r.Executors, fmt.Sprintf("%.0f %%", 100*r.Occupancy), fmt.Sprintf("%d ms", r.DelayMS), shed)
	}
	return t.end()
}
