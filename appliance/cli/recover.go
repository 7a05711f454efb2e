package cli

import (
	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

func (a *app) recovery() *cobra.Command {
	return a.plans(api.Recover, ofCluster(&cobra.Command{
		Use: "recover", Short: "Find the way back into service, and take it", Args: exactly(),
		Annotations: runs(onNode | bySSH),
		Long:        "Look at the state of this node and its cluster, and show the plan that fits.",
		Example:     "  bellwether recover\n  bellwether recover --dry-run --json",
	}), "", nil)
}
