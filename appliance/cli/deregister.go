package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

func (a *app) userDeregister() *cobra.Command {
	var reregister bool
	c := &cobra.Command{
		Use: "deregister USER", Short: "End all registrations of a user", Args: exactly("a USER, such as alice"),
		Annotations: runs(onNode | bySSH | onPN),
		Long: "End all registrations of a subscriber. Phones that subscribe to the reg event are notified; others register\n" +
			"again at their next refresh. To keep a phone out, first change the password.",
		Example:           "  bellwether user deregister alice\n  bellwether user deregister alice --reregister",
		SuggestFor:        []string{"unregister", "kick", "logout"},
		ValidArgsFunction: a.completed(registered),
		RunE: a.askWithin(changeIn, func(ctx context.Context, c *api.Client, args []string) error {
			name, err := nameForNode(args[0])
			if err != nil {
				return err
			}
			result, err := c.Deregister(ctx, name, reregister)
			if err != nil {
				return err
			}
			if a.json {
				return a.print(result)
			}
			text, told := clean(result.String()), "not to register again"
			if reregister {
				told = "to register again at once"
			}
			if result.Contacts > 0 || result.OutsideSCSCF != "" {
				text += "\nPhones that subscribe to the reg event are told " + told + ".\nOther phones are unreachable until their next refresh registers them again."
			}
			_, err = fmt.Fprintln(a.out, text)
			return err
		}),
	}
	c.Flags().BoolVar(&reregister, "reregister", false, "ask the phones to register again at once")
	return c
}
