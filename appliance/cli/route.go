package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/tui/trunks"
)

const matchArg = "a MATCH: a prefix such as +49, a number or a domain"

func (a *app) routes() *cobra.Command {
	c := group("route", "Manage the dial plan: which calls go where", []string{"dialplan"},
		a.routeAdd(), a.routeRemove(), a.routeExplain(), a.routeImport())
	return plural(c, "routes", a.routeList())
}

// routeFlags adds the flags that identify a route.
func (a *app) routeFlags(cmd *cobra.Command, r *api.Route) {
	f := cmd.Flags()
	f.StringVar(&r.Trunk, "trunk", "", "to the trunk with this `NAME`")
	f.StringSliceVar(&r.Users, "user", nil, "to these `USERS`, who ring together, or to a group, room or attendant")
	f.StringVar(&r.Voicemail, "voicemail", "", "to the mailbox of this `USER`; *98 asks for a mailbox and its PIN")
	f.BoolVar(&r.Subscribers, "subscribers", false, "to the subscriber with the called number, extension or name")
	f.BoolVar(&r.Block, "block", false, "refuse the calls")
	f.StringVar(&r.FromTrunk, "from-trunk", "", "only calls from the trunk with this `NAME`")
	f.BoolVar(&r.Incoming, "incoming", false, "calls from any trunk; implied by a target in the cluster")
	a.completeFlag(cmd, "trunk", trunks.Names)
	a.completeFlag(cmd, "from-trunk", trunks.Names)
	a.completeFlag(cmd, "user", impis)
	a.completeFlag(cmd, "voicemail", impis)
}

func (a *app) routeAdd() *cobra.Command {
	var r api.Route
	cmd := &cobra.Command{
		Use: "add MATCH", Short: "Add or change a route", Args: exactly(matchArg), SuggestFor: []string{"set", "edit"},
		Annotations: runs(onNode | bySSH | onPN),
		Long: "Add a route, or replace the one with the same match, source and target. The longest match is tried first.\n\n" +
			"For outgoing calls, MATCH is:\n" +
			"  any          all public numbers\n" +
			"  +49, 030     public numbers that begin so\n" +
			"  8            extensions that begin so\n" +
			"  example.org  addresses in that domain\n" +
			"  emergency    the emergency numbers\n\n" +
			"For incoming calls, MATCH is a whole number, a prefix with * at its end, or any.",
		Example: "  bellwether route add any --trunk acme\n  bellwether route add any --trunk backup --priority 20\n" +
			"  bellwether route add +4930555010 --user alice,bob --ring 20s\n  bellwether route add +4930555010 --voicemail alice\n" +
			"  bellwether route add '+493055501*' --subscribers --strip 9",
		ValidArgsFunction: cobra.FixedCompletions([]string{"any", "emergency"}, cobra.ShellCompDirectiveNoFileComp),
	}
	cmd.RunE = a.changeDialPlan(func(ctx context.Context, c *api.Client, args []string) (api.DialPlanResult, error) {
		if r.Match, r.Priority = args[0], optionalInt(cmd, "priority"); r.Target() == "" {
			return api.DialPlanResult{}, usagef("the route has no target; give --trunk, --user, --voicemail, --subscribers or --block")
		}
		return c.PutRoutes(ctx, api.RouteChange{Routes: []api.Route{r}})
	})
	a.routeFlags(cmd, &r)
	f := cmd.Flags()
	f.Int("priority", 0, "the lowest `NUMBER` is tried first (default 10; voicemail 20; block 0)")
	f.IntVar(&r.Weight, "weight", 1, "`SHARE` of the calls among equal priorities")
	f.Var((*secondsFlag)(&r.RingSeconds), "ring", "`TIME` until the next route is tried")
	f.IntVar(&r.Strip, "strip", 0, "remove the + and this `NUMBER` of leading digits")
	f.StringVar(&r.Prepend, "prepend", "", "then put these `DIGITS` in front")
	f.StringVar(&r.Class, "class", "", "`CLASS` that a caller needs (default: by the number)")
	offerWords(cmd, "class", api.CallClasses()...)
	for _, flag := range []string{"priority", "weight", "ring", "strip", "prepend"} {
		offerWords(cmd, flag)
	}
	return cmd
}

func (a *app) routeRemove() *cobra.Command {
	var removal api.RouteRemoval
	cmd := &cobra.Command{
		Use: "remove MATCH", Short: "Remove a route", Args: exactly(matchArg),
		Annotations: runs(onNode | bySSH | onPN),
		Long:        "Remove a route. If several have the match, name one by its target, or give --all.",
		Example:     "  bellwether route remove +44\n  bellwether route remove any --trunk backup",
		ValidArgsFunction: a.completed(func(ctx context.Context, c *api.Client, begun string) (matches []string, err error) {
			page, err := c.Routes(ctx, begun, "", enough)
			for _, r := range page.Routes {
				matches = append(matches, r.Match)
			}
			return matches, err
		}),
		RunE: a.changeDialPlan(func(ctx context.Context, c *api.Client, args []string) (api.DialPlanResult, error) {
			removal.Route.Match = args[0]
			return c.RemoveRoutes(ctx, removal)
		}),
	}
	a.routeFlags(cmd, &removal.Route)
	cmd.Flags().BoolVar(&removal.All, "all", false, "remove every route that fits")
	return cmd
}

func (a *app) routeList() *cobra.Command {
	var match string
	cmd := &cobra.Command{
		Use: "list", Short: "List the routes", Args: exactly(), ValidArgsFunction: cobra.NoFileCompletions,
		Annotations: runs(onNode | bySSH | onPN),
		RunE: a.askWithin(moveIn, func(ctx context.Context, c *api.Client, _ []string) error {
			var warnings []string
			routes, err := all(ctx, a.lookTimeout(), func(ctx context.Context, after string) ([]api.Route, string, error) {
				page, err := c.Routes(ctx, match, after, api.MaxPage)
				warnings = append(warnings, page.Warnings...)
				return page.Routes, page.Next, err
			})
			switch {
			case err != nil:
				return err
			case a.json:
				return a.print(routes)
			case len(routes) == 0:
				return a.printWithWarnings(warnings, "No route found; add one with 'bellwether route add'.")
			}
			t := a.table(a.out, "CALLS", "MATCH", "PRIORITY", "TO", "OPTIONS").keyed("MATCH")
			for _, r := range routes {
				t.add(r.Direction(), r.Match, *r.Priority, r.Target(), r.Options())
			}
			return cmp.Or(t.end(), a.printWithWarnings(warnings))
		}),
	}
	cmd.Flags().StringVar(&match, "match", "", "only routes whose match, source or target contains this `TEXT`")
	offerWords(cmd, "match")
	return cmd
}

func (a *app) routeExplain() *cobra.Command {
	var q api.RouteQuery
	cmd := &cobra.Command{
		Use: "explain NUMBER", Short: "Show where a call would go, and why", ValidArgsFunction: cobra.NoFileCompletions,
		Annotations: runs(onNode | bySSH | onPN),
		Args: func(c *cobra.Command, args []string) error { // a number may have spaces
			return exactly("a NUMBER, as a phone would dial it")(c, args[:min(len(args), 1)])
		},
		Long: "Show how a number is read, whether the caller may dial it, and what is tried in which order. No call is made.\n" +
			"In a ring, a user calls from the PN of its phone.",
		Example:    "  bellwether route explain 030 1234567 --from alice\n  bellwether route explain +4930555010 --from-trunk acme",
		SuggestFor: []string{"test", "check", "show"},
		RunE: show(a, func(ctx context.Context, c *api.Client, args []string) (api.Explanation, error) {
			q.Number = strings.Join(args, " ")
			return c.Explain(ctx, q)
		}, func(e api.Explanation) error {
			lines := append([]string{e.Text}, hopLines("  ", e.Hops)...)
			for i, s := range e.Steps {
				lines = append(lines, fmt.Sprintf("  %d. %s", i+1, s.Text))
				lines = append(lines, hopLines("     ", s.Hops)...)
			}
			return a.printWithWarnings(e.Warnings, lines...)
		}),
	}
	cmd.Flags().StringVar(&q.From, "from", "", "the calling `USER`; with --from-trunk, the calling number")
	cmd.Flags().StringVar(&q.FromTrunk, "from-trunk", "", "the call comes from the trunk with this `NAME`")
	a.completeFlag(cmd, "from", impis)
	a.completeFlag(cmd, "from-trunk", trunks.Names)
	return cmd
}
