package cli

import (
	"cmp"
	"context"
	"os"

	"github.com/spf13/cobra"
)

// rootFor returns the commands that args need. For "NAME [-c FILE]", which starts a process of
// a node, that is only one: the others would take memory for as long as the node runs.
func (a *app) rootFor(args []string) *cobra.Command {
	plain := len(args) == 1 || len(args) == 3 && args[1] == "-c"
	if !plain || a.distant != nil {
		return a.root()
	}
	run := map[string]func(context.Context, string) error{
		"node": a.hooks.Node, "front-process": a.hooks.Front, "worker-process": a.hooks.Worker, "console-process": a.hooks.Console,
	}[args[0]]
	if run == nil {
		return a.root()
	}
	root := &cobra.Command{Use: "bellwether", SilenceErrors: true, SilenceUsage: true}
	a.configFlag(root)
	root.AddCommand(a.hiddenProcess(args[0], run))
	return root
}

func (a *app) configFlag(root *cobra.Command) {
	root.PersistentFlags().StringVarP(&a.config, "config", "c", cmp.Or(os.Getenv(configVariable), DefaultConfig), "the node's configuration `FILE`; also $"+configVariable)
}
