package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

func (a *app) webcallBan() *cobra.Command {
	var lasts time.Duration
	c := &cobra.Command{
		Use: "ban CALL-ID|ID", Short: "Ban the visitor of a web call or of a missed call",
		Args:        exactly("a Call-ID of 'bellwether webcall status', or an ID of 'bellwether webcall missed list'"),
		Annotations: runs(onNode | bySSH),
		Long: "Ban a visitor's address from web calls and messages, and end its calls. Phones at that address are\n" +
			"not affected. 'bellwether ban list' shows the ban, and 'bellwether ban remove' lifts it.",
		Example:           "  bellwether webcall ban 5f0c2a91",
		SuggestFor:        []string{"block"},
		ValidArgsFunction: a.completed(webCallIDs),
		RunE: a.askWithin(changeIn, func(ctx context.Context, c *api.Client, args []string) error {
			if lasts < 0 || lasts%time.Second != 0 {
				return usagef("--for is %v; write whole seconds, minutes or hours, such as 1h", lasts)
			}
			ban, err := c.BanVisitor(ctx, args[0], lasts)
			if err != nil {
				return err
			}
			return a.printBan(ban)
		}),
	}
	c.Flags().DurationVar(&lasts, "for", api.VisitorBanTime, "duration, a `TIME` such as 30m; 0: until it is removed")
	return c
}
