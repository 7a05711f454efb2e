package cli

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

func (a *app) incidents() *cobra.Command {
	var since time.Duration
	list := &cobra.Command{
		Use: "list", Short: "List failures and maintenance, with what they cost", Args: exactly(),
		Annotations: runs(onNode | bySSH),
		Long: "List the last 200 incidents, newest first. The outage is the longest time for which a group had no\n" +
			"service. Kept and lost count the records of the interrupted groups; a call has two legs. What the\n" +
			"cluster could not measure is unknown, and absent with --json.",
		Example: "  bellwether incident list --since 24h\n  bellwether incident list --json",
		RunE: show(a, func(ctx context.Context, c *api.Client, _ []string) ([]api.Incident, error) {
			if since < 0 {
				return nil, usagef("--since is %v; write how far to look back, such as 24h", since)
			}
			all, err := c.Incidents(ctx)
			return slices.DeleteFunc(all, func(in api.Incident) bool { return since > 0 && !in.End.IsZero() && time.Since(in.End) > since }), err
		}, a.printIncidents),
	}
	list.Flags().DurationVar(&since, "since", 0, "only incidents within this `TIME`, such as 24h")
	return plural(group("incident", "List incidents", []string{"outage"}), "incidents", list)
}

func (a *app) printIncidents(all []api.Incident) error {
	if len(all) == 0 {
		_, err := fmt.Fprintln(a.out, "no incidents")
		return err
	}
	for _, in := range all { // too wide for a table
		if _, err := fmt.Fprintf(a.folded(), "%s  %s (%s)\n  outage %s; kept: %s; lost: %s\n", stamp(in.Start), clean(in.Title()), in.Lasted(), in.Outage(), in.Kept(), in.Lost()); err != nil {
			return err
		}
	}
	return nil
}
