package cli

import (
	"context"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/tui/trunks"
)

func (a *app) emergency() *cobra.Command {
	return group("emergency", "Show how emergency calls are handled", []string{"sos"}, a.emergencyList(), a.emergencyEndCallback())
}

func (a *app) emergencyList() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the emergency numbers and help lines", Args: exactly(), SuggestFor: []string{"numbers", "show"},
		Annotations: runs(onNode | bySSH | onPN),
		Long: "List the emergency numbers and help lines of the setting dial.country. A handset that asks for a service\n" +
			"gets the number of that kind, or else the general one. A help line is an ordinary call that every class may make.\n" +
			"The setting dial.emergency_corrections gives a service its number, adds a help line, or takes a number off.",
		Example: "  bellwether emergency list\n  bellwether settings set dial.emergency_corrections ambulance=19222",
		RunE: show(a, func(ctx context.Context, c *api.Client, _ []string) ([]api.EmergencyNumber, error) {
			return c.ListEmergencyNumbers(ctx)
		}, func(numbers []api.EmergencyNumber) error {
			if len(numbers) == 0 {
				return a.printWithWarnings(nil, trunks.NoEmergencyNumbers)
			}
			t := a.table(a.out, "NUMBER", "KIND", "SOURCE").keyed("NUMBER")
			for _, n := range numbers {
				kind, source := trunks.EmergencyTexts(n)
				t.add(n.Number, kind, source)
			}
			return t.end()
		}),
	}
}
