package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/tui/trunks"
)

const trunkArg = "the NAME of a trunk"

func (a *app) trunks() *cobra.Command {
	c := group("trunk", "Connect to providers, PBXs and other clusters", []string{"provider", "gateway"},
		a.trunkAdd(), a.trunkSet(), a.trunkShow(), a.trunkTest(), a.trunkRemove())
	return plural(c, "trunks", &cobra.Command{
		Use: "list", Short: "List the trunks and their state", Args: exactly(), ValidArgsFunction: cobra.NoFileCompletions,
		Annotations: runs(onNode | bySSH | onPN),
		RunE:        show(a, func(ctx context.Context, c *api.Client, _ []string) ([]api.Trunk, error) { return c.Trunks(ctx) }, a.printTrunks),
	})
}

// changeDialPlan makes a command's function of a change.
func (a *app) changeDialPlan(change func(context.Context, *api.Client, []string) (api.DialPlanResult, error)) func(*cobra.Command, []string) error {
	return a.askWithin(moveIn, func(ctx context.Context, c *api.Client, args []string) error {
		result, err := change(ctx, c, args)
		if err != nil {
			return err
		}
		if a.json {
			return a.print(result)
		}
		return a.printWithWarnings(result.Warnings, result.Text)
	})
}

// readInput reads a file, or standard input for "-".
func (a *app) readInput(name string, limit int) (data []byte, err error) {
	switch {
	case name == "-":
		data, err = io.ReadAll(io.LimitReader(a.in, int64(limit)+1))
	case a.distant != nil:
		err = usagef("no file can be read by SSH; write - for the file, and send it on standard input")
	default:
		data, err = readUpTo(name, int64(limit))
	}
	return data, err
}

func (a *app) printTrunks(all []api.Trunk) error {
	if len(all) == 0 {
		return a.printWithWarnings(nil, "There is no trunk; add one with 'bellwether trunk add'.")
	}
	if all[0].PN != "" {
		t := a.table(a.out, "TRUNK", "PN", "SHARED", "SERVER", "STATE", "CALLS", "ROUTES", "CAUSE").spared("ROUTES").keyed("TRUNK")
		for _, trunk := range all {
			t.add(trunk.Name, cmp.Or(trunk.PNName, trunk.PN), trunks.Shared(trunk), trunk.Server, trunk.State, trunk.Calls, trunk.Routes, trunk.Cause)
		}
		return t.end()
	}
	t := a.table(a.out, "TRUNK", "SERVER", "STATE", "CALLS", "ROUTES", "CAUSE").spared("ROUTES").keyed("TRUNK")
	for _, trunk := range all {
		t.add(trunk.Name, trunk.Server, trunk.State, trunk.Calls, trunk.Routes, trunk.Cause)
	}
	return t.end()
}

func (a *app) trunkShow() *cobra.Command {
	return &cobra.Command{
		Use: "show NAME", Short: "Show a trunk, and the address to give its provider", Args: exactly(trunkArg),
		Annotations:       runs(onNode | bySSH | onPN),
		Example:           "  bellwether trunk show acme",
		ValidArgsFunction: a.completed(trunks.Names),
		RunE: show(a, func(ctx context.Context, c *api.Client, args []string) (api.Trunk, error) {
			return c.Trunk(ctx, args[0])
		}, func(t api.Trunk) error {
			lines := []string{fmt.Sprintf("%-14s%s", "Trunk", t.Name)}
			for _, p := range trunks.Properties(t) {
				if p.Value.Text != "" {
					lines = append(lines, fmt.Sprintf("%-14s%s", p.Label, p.Value.Text))
				}
			}
			return a.printWithWarnings(nil, lines...)
		}),
	}
}

func (a *app) trunkTest() *cobra.Command {
	return &cobra.Command{
		Use: "test NAME", Short: "Resolve, probe and register a trunk now", Args: exactly(trunkArg),
		Annotations:       runs(onNode | bySSH | onPN),
		Long:              "Look the trunk up in DNS, send OPTIONS, and register if the trunk does. No call is made.\nThe exit code is 1 unless the trunk is up.",
		Example:           "  bellwether trunk test acme",
		ValidArgsFunction: a.completed(trunks.Names),
		RunE: a.askWithin(api.TrunkTestTimeout, func(ctx context.Context, c *api.Client, args []string) error {
			t, err := c.TestTrunk(ctx, args[0])
			if err != nil {
				return err
			}
			var lines []string
			for _, p := range trunks.Checks(t) {
				lines = append(lines, fmt.Sprintf("%-10s%s", p.Label, p.Value.Text))
			}
			if t.State == string(api.StateUp) {
				lines = append(lines, "trunk "+t.Name+" is up")
			} else {
				err = api.Errorf(api.Unavailable, "trunk %s is %s: %s", t.Name, t.State, clean(t.Cause))
			}
			if a.json {
				return cmp.Or(a.print(t), err)
			}
			return cmp.Or(a.printWithWarnings(nil, lines...), err)
		}),
	}
}

func (a *app) trunkRemove() *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use: "remove NAME", Short: "Remove a trunk, and end its calls", Args: exactly(trunkArg), ValidArgsFunction: a.completed(trunks.Names),
		Annotations: runs(onNode | bySSH | onPN),
		Example:     "  bellwether trunk remove acme",
		RunE: a.changeDialPlan(func(ctx context.Context, c *api.Client, args []string) (api.DialPlanResult, error) {
			return c.RemoveTrunk(ctx, api.TrunkRemoval{Name: args[0], Force: force})
		}),
	}
	cmd.Flags().BoolVar(&force, "force", false, "remove the trunk's routes too")
	return cmd
}
