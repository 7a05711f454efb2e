package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

func (a *app) webcallHangUp() *cobra.Command {
	var all bool
	c := &cobra.Command{
		Use: "hangup CALL-ID|--all", Short: "End a web call, for the visitor and the agent",
		Annotations: runs(onNode | bySSH),
		Long:        "End a web call, for the visitor and the agent. 'bellwether webcall status' shows the Call-IDs.\nWith --json the ended calls are printed.",
		Example:     "  bellwether webcall hangup a84b4c76e66710\n  bellwether webcall hangup --all",
		SuggestFor:  []string{"end", "kill", "drop"},
		Args: func(c *cobra.Command, args []string) error {
			if len(args) > 1 || all == (len(args) == 1) {
				return usagef("%s takes one Call-ID, or --all", c.CommandPath())
			}
			return nil
		},
		ValidArgsFunction: a.completed(webCallIDs),
		RunE: a.askWithin(changeIn, func(ctx context.Context, c *api.Client, args []string) error {
			callID := api.AllWebCalls
			if !all {
				callID = args[0]
			}
			ended, err := c.EndWebCall(ctx, callID)
			switch {
			case err != nil:
				return err
			case ended.Silent > 0 && (all || len(ended.Calls) == 0):
				return fmt.Errorf("ended calls: %d; proxies that did not answer: %d; see 'bellwether worker list'", len(ended.Calls), ended.Silent)
			case a.json:
				return a.print(ended.Calls)
			}
			_, err = fmt.Fprintf(a.out, "ended calls: %d\n", len(ended.Calls))
			return err
		}),
	}
	c.Flags().BoolVar(&all, "all", false, "end every web call, also those that wait")
	return c
}

func webCallIDs(ctx context.Context, c *api.Client, _ string) (ids []string, err error) {
	status, err := c.WebCalls(ctx)
	for _, call := range status.Calls {
		ids = append(ids, call.CallID)
	}
	return ids, err
}
