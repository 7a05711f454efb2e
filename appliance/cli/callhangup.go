package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/tui/trunks"
)

func (a *app) callHangUp() *cobra.Command {
	var h api.HangUp
	c := &cobra.Command{
		Use: "hangup [CALL-ID]", Short: "End a call, or all calls of a user or a trunk",
		Annotations: runs(onNode | bySSH | onPN),
		Long: "End ringing and established calls for both parties. 'bellwether call list --wide' shows the Call-IDs.\n" +
			"--user and --trunk spare emergency calls, and name them. To keep a user from calling again, first run\n" +
			"'bellwether caller set USER --class internal'.",
		Example:    "  bellwether call hangup a84b4c76e66710\n  bellwether call hangup --user alice\n  bellwether call hangup --trunk acme",
		SuggestFor: []string{"end", "kill", "drop", "stop"},
		Args: func(c *cobra.Command, args []string) error {
			if h.CallID = strings.Join(args, ""); len(args) > 1 || h.Validate() != nil {
				return usagef("%s takes one of a Call-ID, --user and --trunk, and --force only with a Call-ID", c.CommandPath())
			}
			return nil
		},
		ValidArgsFunction: a.completed(callIDs),
		RunE: a.askWithin(changeIn, func(ctx context.Context, c *api.Client, _ []string) (err error) {
			if h.User != "" {
				if h.User, err = nameForNode(h.User); err != nil {
					return err
				}
			}
			result, err := c.HangUp(ctx, h)
			if err != nil {
				return err
			}
			if a.json {
				return a.print(result)
			}
			_, err = fmt.Fprintln(a.out, clean(result.String()))
			return err
		}),
	}
	c.Flags().StringVar(&h.User, "user", "", "end the calls from and to this `USER`")
	c.Flags().StringVar(&h.Trunk, "trunk", "", "end the calls over this `TRUNK`")
	c.Flags().BoolVar(&h.Force, "force", false, "end the call also if it is an emergency call")
	_ = c.RegisterFlagCompletionFunc("user", a.completed(impis)) // the flags exist
	_ = c.RegisterFlagCompletionFunc("trunk", a.completed(trunks.Names))
	return c
}
