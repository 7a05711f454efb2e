package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

func (a *app) emergencyEndCallback() *cobra.Command {
	return &cobra.Command{
		Annotations: runs(onNode | bySSH | onPN),
		Use:         "end-callback NUMBER", Short: "Return a number to its routes after an emergency call", SuggestFor: []string{"end", "callback", "callbacks"},
		Args: exactly("a NUMBER that 'bellwether status' lists as a callback"),
		Long: "For 30 minutes after an emergency call, a trunk's call to the number that it has shown first rings the phone\n" +
			"that called. bellwether status lists these numbers. End that early after a test call, or a call by mistake.",
		Example: "  bellwether emergency end-callback +4930555010",
		ValidArgsFunction: a.completed(func(ctx context.Context, c *api.Client, _ string) (numbers []string, _ error) {
			s, err := c.Status(ctx)
			for _, cb := range s.Callbacks {
				numbers = append(numbers, cb.Number)
			}
			return numbers, err
		}),
		RunE: a.changeDialPlan(func(ctx context.Context, c *api.Client, args []string) (api.DialPlanResult, error) {
			return c.EndCallback(ctx, api.CallbackEnd{Number: args[0]})
		}),
	}
}

// printCallbacks prints the lines of the status about them.
func printCallbacks(w io.Writer, all []api.Callback) {
	label := "Callback"
	for _, cb := range all {
		_, _ = fmt.Fprintf(w, "%-12s %s, until %s\n", label, clean(cb.String()), stamp(cb.Until))
		label = ""
	}
	if len(all) > 0 {
		_, _ = fmt.Fprintf(w, "%-12s after an emergency call; 'bellwether emergency end-callback NUMBER' ends that\n", label)
	}
}
