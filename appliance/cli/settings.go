package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

func (a *app) settings() *cobra.Command {
	var confirm time.Duration
	names := a.completed(func(ctx context.Context, c *api.Client, _ string) ([]string, error) {
		list, err := c.Settings(ctx)
		var names []string
		for _, s := range list {
			names = append(names, s.Name)
		}
		return names, err
	})
	changes := func(c *cobra.Command, change func(ctx context.Context, c *api.Client, args []string) (api.Setting, error)) *cobra.Command {
		c.ValidArgsFunction = names
		c.RunE = a.askWithin(changeIn, func(ctx context.Context, c *api.Client, args []string) error {
			s, err := change(ctx, c, args)
			if err != nil {
				return err
			}
			if a.json {
				return a.print(s)
			}
			fmt.Fprintf(a.out, "%s is %s on all nodes\n", clean(s.Name), shownValue(s))
			for _, note := range s.Notes {
				fmt.Fprintln(a.out, clean(note))
			}
			if s.Trial != nil {
				fmt.Fprintf(a.out, "keep it with: bellwether settings confirm %s\n", clean(s.Name))
			}
			return nil
		})
		return c
	}
	set := changes(&cobra.Command{
		Use: "set NAME VALUE", Short: "Change a cluster-wide setting", Args: exactly("the NAME of a setting", `a VALUE, or "" for the default`),
		Annotations: runs(onNode | bySSH | onPN),
		Long: "Change a cluster-wide setting. With --confirm the value applies at once, and is rolled back automatically\n" +
			"unless bellwether settings confirm is run in time, even if your connection to the cluster is lost.",
		Example: "  bellwether settings set ha.giveback manual\n  bellwether settings set ha.giveback \"\"\n" +
			"  bellwether settings set ha.drain_per_second 50 --confirm 60s",
		SuggestFor: []string{"put", "change"},
	}, func(ctx context.Context, c *api.Client, args []string) (api.Setting, error) {
		return c.TrySetting(ctx, args[0], args[1], confirm)
	})
	set.Flags().DurationVar(&confirm, "confirm", 0, "roll back unless confirmed within this `TIME`, 5s to 1h")
	keep := changes(&cobra.Command{
		Use: "confirm NAME", Short: "Keep a value that was set with --confirm", Args: exactly("the NAME of a setting"), SuggestFor: []string{"keep", "commit"},
		Annotations: runs(onNode | bySSH),
		Example:     "  bellwether settings set ha.giveback manual --confirm 60s\n  bellwether settings confirm ha.giveback",
	}, func(ctx context.Context, c *api.Client, args []string) (api.Setting, error) {
		return c.ConfirmSetting(ctx, args[0], time.Time{})
	})
	back := changes(&cobra.Command{
		Use: "rollback NAME", Short: "Roll back a value that was set with --confirm", Args: exactly("the NAME of a setting"), SuggestFor: []string{"revert", "undo"},
		Annotations: runs(onNode | bySSH),
		Example:     "  bellwether settings rollback ha.giveback",
	}, func(ctx context.Context, c *api.Client, args []string) (api.Setting, error) {
		return c.RollBackSetting(ctx, args[0], time.Time{})
	})
	list := &cobra.Command{
		Use: "list", Short: "List the settings of the cluster", Args: exactly(),
		Annotations: runs(onNode | bySSH | onPN),
		RunE: show(a, func(ctx context.Context, c *api.Client, _ []string) ([]api.Setting, error) { return c.Settings(ctx) }, func(l []api.Setting) error {
			t := a.table(a.out, "SETTING", "VALUE", "MEANING")
			for _, s := range l {
				t.add(s.Name, shownValue(s), s.Text)
			}
			return t.end()
		}),
	}
	return group("settings", "List and change cluster-wide settings", []string{"setting", "option"}, list, set, keep, back)
}

func shownValue(s api.Setting) string {
	v := clean(s.Value)
	if v == "" {
		v = "not set"
	}
	if s.Default {
		v += " (default)"
	}
	if t := s.Trial; t != nil {
		old := clean(t.Old)
		if old == "" {
			old = "not set"
		}
		v += fmt.Sprintf(" until %s, then %s", stamp(t.Until), old)
	}
	return v
}
