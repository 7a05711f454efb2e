package cli

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

// Remote runs one command line for somebody who is not at this machine, and for
// whom the client speaks. Commands that would do more than ask the node are
// refused, and there are no flags that name another node.
func Remote(ctx context.Context, args []string, stdio IO, version string, client *api.Client) int {
	return execute(ctx, args, stdio, Hooks{Version: version}, client)
}

// confine refuses every command that does not run by SSH, and has none below it that does.
func confine(parent *cobra.Command) {
	for _, sub := range parent.Commands() {
		confine(sub)
		if placesOf(sub)&bySSH != 0 || sub.HasAvailableSubCommands() {
			continue
		}
		sub.Hidden, sub.DisableFlagParsing = true, true
		sub.Args, sub.ValidArgsFunction = nil, nil
		sub.RunE = func(c *cobra.Command, args []string) error {
			if slices.Contains(args, "--help") {
				return c.Help()
			}
			return usagef("%s works on the machine itself, not by SSH; run it there", c.CommandPath())
		}
	}
}
