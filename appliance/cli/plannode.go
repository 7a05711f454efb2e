package cli

import (
	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

// offNode makes a command whose plan moves groups and service addresses off a node.
func (a *app) offNode(kind string, c *cobra.Command) *cobra.Command {
	var to string
	c.Args, c.ValidArgsFunction = exactly("the NAME of a node"), a.completed(nodeNames)
	a.plans(kind, c, lossy, func(r *api.PlanRequest) { r.To = to })
	c.Flags().StringVar(&to, "to", "", "`NODE` that takes the service addresses (default: the one that takes most users)")
	_ = c.RegisterFlagCompletionFunc("to", a.completed(nodeNames))
	return c
}

func (a *app) nodeFailover() *cobra.Command {
	return a.offNode(api.NodeFailover, &cobra.Command{
		Use: "failover NAME", Short: "Fail a whole node over to its standbys",
		Annotations: runs(onNode | bySSH),
		Long: "Switch every group that the node serves to its standby, and move its service addresses and, if it is\n" +
			"the leader, the leadership to other nodes. A group without a standby stays. The node remains up as a\n" +
			"standby: it becomes active again if the node that took over fails or is stopped. Otherwise nothing\n" +
			"returns to it, even after a restart, until bellwether node giveback. Phones on TCP or TLS must\n" +
			"reconnect. To stop a node for maintenance, use bellwether node drain.",
		Example:    "  bellwether node failover n2\n  bellwether node failover n2 --yes --json",
		SuggestFor: []string{"switch", "switchover", "fail", "takeover"},
	})
}

func (a *app) nodeGiveback() *cobra.Command {
	return a.plans(api.NodeGiveback, &cobra.Command{
		Use: "giveback NAME", Short: "Give a node its groups and service addresses back", Args: exactly("the NAME of a node"),
		Annotations: runs(onNode | bySSH),
		Long: "Give a node its service addresses and its own groups back, after bellwether node failover or after a\n" +
			"crash and restart. It must be fit, and its workers in sync. The leadership stays where it is.",
		Example:    "  bellwether node giveback n2\n  bellwether node giveback n2 --dry-run",
		SuggestFor: []string{"failback", "return", "restore"}, ValidArgsFunction: a.completed(nodeNames),
	}, lossy, nil)
}

func (a *app) nodeDrain() *cobra.Command {
	return a.offNode(api.NodeDrain, &cobra.Command{
		Use: "drain NAME", Short: "Move everything off a node, so that it can be stopped",
		Annotations: runs(onNode | bySSH),
		Long: "Move everything off a node, so that it can be stopped: its groups to their standbys, and its service\n" +
			"addresses and, if it is the leader, the leadership to other nodes. Its workers stay drained, and are no\n" +
			"standbys, until bellwether node resume. Of two nodes, the other one becomes the only voter.",
		Example:    "  bellwether node drain n2\n  bellwether node drain n2 --to n3 --dry-run",
		SuggestFor: []string{"evacuate", "stop", "maintenance"},
	})
}

func (a *app) nodeResume() *cobra.Command {
	return a.plans(api.NodeResume, &cobra.Command{
		Use: "resume NAME", Short: "Put a drained node back into service", Args: exactly("the NAME of a node"),
		Annotations: runs(onNode | bySSH),
		Long:        "Put the workers of a drained node back into service, and give it its service addresses back.\nThis also cancels a removal.",
		Example:     "  bellwether node resume n2",
		SuggestFor:  []string{"undrain", "enable"}, ValidArgsFunction: a.completed(nodeNames),
	}, "", nil)
}
