package cli

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/tui/trunks"
)

func (a *app) callers() *cobra.Command {
	c := group("caller", "Set what users may call, and their caller ids", []string{"class"}, a.callerSet())
	return plural(c, "callers", &cobra.Command{
		Use: "list [USER]", Short: "List the users with their own settings, or one user", Args: between(0, "a USER"),
		Annotations:       runs(onNode | bySSH | onPN),
		Example:           "  bellwether caller list\n  bellwether caller list 21",
		ValidArgsFunction: a.completed(impis), SuggestFor: []string{"show"},
		RunE: show(a, func(ctx context.Context, c *api.Client, args []string) ([]api.Caller, error) {
			return c.Callers(ctx, strings.Join(args, ""))
		}, func(callers []api.Caller) error {
			if len(callers) == 0 {
				return a.printWithWarnings(nil, trunks.NoCallers)
			}
			t := a.table(a.out, "USER", "CLASS", "CALLER ID", "MAX CALLS", "MAX MINUTES", "EMERGENCY ID", "NETWORKS").
				optional("EMERGENCY ID", "NETWORKS").spared("EMERGENCY ID", "NETWORKS")
			for _, c := range callers {
				class, id := trunks.CallerTexts(c)
				calls, minutes := trunks.LimitTexts(c)
				t.add(c.IMPI, class, id, calls, minutes, c.EmergencyCallerID, strings.Join(c.Networks, ","))
			}
			return t.end()
		}),
	})
}

func (a *app) callerSet() *cobra.Command {
	var change api.CallerChange
	cmd := &cobra.Command{
		Use: "set USER", Short: "Set a user's class, caller ids, networks or limits", Args: exactly("a USER, such as alice"), ValidArgsFunction: a.completed(impis),
		Annotations: runs(onNode | bySSH | onPN),
		Long: "Set what a user may call over trunks, and which number the callee sees. The classes are internal, national,\n" +
			"international and premium; each includes those before it. Every class may make emergency calls.\n" +
			"The limits apply to the outside calls that the user places, also after a transfer, but not to emergency calls.",
		Example: "  bellwether caller set alice --class international\n  bellwether caller set bob --caller-id +49305550122\n" +
			"  bellwether caller set carol --max-calls 2 --max-minutes 120",
		RunE: a.changeDialPlan(func(ctx context.Context, c *api.Client, args []string) (api.DialPlanResult, error) {
			if change.User = args[0]; change == (api.CallerChange{User: change.User}) {
				return api.DialPlanResult{}, usagef("there is nothing to set; give --class, --caller-id, --emergency-caller-id, --networks, --max-calls or --max-minutes a value, or the word default")
			}
			return c.SetCaller(ctx, change)
		}),
	}
	cmd.Flags().StringVar(&change.Class, "class", "", "a `CLASS`, or default for the setting dial.class")
	cmd.Flags().StringVar(&change.CallerID, "caller-id", "", "a `NUMBER`, or default for the user's own or the trunk's")
	cmd.Flags().StringVar(&change.MaxCalls, "max-calls", "", "the `NUMBER` of outside calls at once, unlimited, or default for the setting dial.max_calls")
	cmd.Flags().StringVar(&change.MaxMinutes, "max-minutes", "", "the `MINUTES` of an outside call, unlimited, or default for the setting dial.max_minutes")
	offerWords(cmd, "max-calls", api.Unlimited, "default")
	offerWords(cmd, "max-minutes", api.Unlimited, "default")
	offerWords(cmd, "class", append(api.CallClasses(), "default")...)
	offerWords(cmd, "caller-id", "default")
	locationFlags(cmd, &change)
	return cmd
}

// locationFlags adds those that say where a user is.
func locationFlags(cmd *cobra.Command, change *api.CallerChange) {
	cmd.Flags().StringVar(&change.EmergencyCallerID, "emergency-caller-id", "", "the `NUMBER` that emergency calls show, or default for the caller id")
	cmd.Flags().Func("networks", "the `NETWORKS` from which the user may register and call: addresses, prefixes, private or any", func(value string) error {
		change.Networks = strings.TrimPrefix(change.Networks+","+value, ",")
		_, err := api.ParseNetworks(change.Networks)
		return err
	})
	offerWords(cmd, "emergency-caller-id", "default")
	offerWords(cmd, "networks", api.PrivateNetworks, api.AnyNetwork)
}
