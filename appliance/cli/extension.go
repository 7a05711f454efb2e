package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/tui/services"
)

const extensionArg = "a NUMBER, such as 60"

func (a *app) ringGroups() *cobra.Command {
	c := group("group", "Manage ring groups: one number for several phones", []string{"ring-group", "hunt", "team"},
		a.ringGroupSet(), a.extensionRemove(api.ExtensionGroup, "60", "Remove a ring group with its opening hours"))
	heads := []string{"NUMBER", "NAME", "MEMBERS", "RING", "OVERFLOW"}
	return plural(c, "groups", a.extensionList(api.ExtensionGroup, "ring groups", heads, func(e api.Extension) []any {
		return []any{e.Number, e.Name, e.Group.MemberList(), e.Group.Ringing(), e.Group.Overflow.String()}
	}))
}

func (a *app) rooms() *cobra.Command {
	c := group("room", "Manage audio conference rooms", []string{"conference"},
		a.roomSet(), a.extensionRemove(api.ExtensionRoom, "70", "Remove a conference room with its opening hours"))
	return plural(c, "rooms", a.extensionList(api.ExtensionRoom, "conference rooms", []string{"NUMBER", "NAME", "PIN"}, func(e api.Extension) []any {
		return []any{e.Number, e.Name, yes(e.Room.HasPIN)}
	}))
}

func (a *app) openingHours() *cobra.Command {
	return group("hours", "Manage opening hours and night switches", []string{"night", "schedule"},
		a.hoursSet(), a.hoursNight(), a.extensionRemove(api.ExtensionHours, "60", "Remove the opening hours of a number"),
		a.extensionList(api.ExtensionHours, "opening hours", []string{"NUMBER", "NOW", "OPEN", "WHEN CLOSED", "NIGHT BY"}, func(e api.Extension) []any {
			return []any{e.Number, e.Hours.State(), e.Hours.Schedule(), e.Hours.Closed.String(), e.Hours.NightUsers()}
		}))
}

func (a *app) extensionList(part, noun string, heads []string, row func(api.Extension) []any) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the " + noun, Args: exactly(), ValidArgsFunction: cobra.NoFileCompletions, SuggestFor: []string{"show"},
		Annotations: runs(onNode | bySSH | onPN),
		RunE: show(a, func(ctx context.Context, c *api.Client, _ []string) ([]api.Extension, error) {
			all, err := c.Extensions(ctx)
			return slices.DeleteFunc(all, func(e api.Extension) bool { return !e.Has(part) }), err
		}, func(all []api.Extension) error {
			if len(all) == 0 {
				return a.printWithWarnings(nil, fmt.Sprintf("No %s; see 'bellwether %s set --help'.", noun, part))
			}
			var warnings []string
			t := a.table(a.out, heads...).keyed("NUMBER")
			for _, e := range all {
				if t.add(row(e)...); e.Problem != "" {
					warnings = append(warnings, e.Number+" "+e.Problem)
				}
			}
			return cmp.Or(t.end(), a.printWithWarnings(warnings))
		}),
	}
}

func (a *app) extensionRemove(part, example, short string) *cobra.Command {
	return &cobra.Command{
		Use: "remove NUMBER", Short: short, Args: exactly(extensionArg), ValidArgsFunction: a.completed(services.Numbers(part)),
		Annotations: runs(onNode | bySSH | onPN),
		Example:     "  bellwether " + part + " remove " + example,
		RunE: a.changeDialPlan(func(ctx context.Context, c *api.Client, args []string) (api.DialPlanResult, error) {
			return c.RemoveExtension(ctx, api.ExtensionRemoval{Number: args[0], Part: part})
		}),
	}
}

func (a *app) ringGroupSet() *cobra.Command {
	var change api.RingGroupChange
	cmd := &cobra.Command{
		Use: "set NUMBER", Short: "Add or change a ring group", Args: exactly(extensionArg), SuggestFor: []string{"add", "edit"},
		Annotations: runs(onNode | bySSH | onPN),
		Long:        "Add a ring group, or change what the flags name. Phones, routes, menus and forwardings reach it by its NUMBER.\n\n" + targetHelp,
		Example: "  bellwether group set 60 --name Sales --members 21,22 --overflow mailbox:21\n" +
			"  bellwether group set 60 --strategy linear --ring 10s",
		ValidArgsFunction: a.completed(services.Numbers(api.ExtensionGroup)),
		RunE: a.changeDialPlan(func(ctx context.Context, c *api.Client, args []string) (api.DialPlanResult, error) {
			change.Number = args[0]
			return c.SetRingGroup(ctx, change)
		}),
	}
	changeFlag(cmd, &change.Name, parseText, "name", "`NAME` that the members' phones show")
	cmd.Flags().StringSliceVar(&change.Members, "members", nil, "all `MEMBERS`: users, groups or outside numbers")
	a.completeFlag(cmd, "members", internalNumbers)
	changeFlag(cmd, &change.Strategy, parseText, "strategy", "`STRATEGY`: ring-all (initially), or linear for one after the other", api.RingAll, api.Linear)
	changeFlag(cmd, &change.RingSeconds, parseSeconds, "ring", "`TIME` that all ring, or each in turn (initially 20s)")
	a.targetFlag(cmd, &change.Overflow, "overflow", "`TARGET` of the calls that no member answers, or off")
	return cmd
}

func (a *app) roomSet() *cobra.Command {
	var change api.RoomChange
	var askPIN, pinStdin, noPIN bool
	cmd := &cobra.Command{
		Use: "set NUMBER", Short: "Add or change a conference room", SuggestFor: []string{"add", "edit"},
		Annotations: runs(onNode | bySSH | onPN),
		Long:        "Add a conference room, or change what the flags name. Whoever reaches a room without a PIN joins it.",
		Example:     "  bellwether room set 70 --name Board --pin", ValidArgsFunction: a.completed(services.Numbers(api.ExtensionRoom)),
		Args: func(c *cobra.Command, args []string) error {
			if askPIN && len(args) > 1 { // the usual message would repeat the PIN
				return usagef("--pin takes no value, and asks for the PIN; a script gives --pin-stdin")
			}
			return exactly(extensionArg)(c, args)
		},
		PreRunE: func(c *cobra.Command, args []string) (err error) {
			switch read := askPIN || pinStdin; {
			case read && noPIN:
				return usagef("--no-pin excludes --pin and --pin-stdin; give one of them")
			case read:
				change.PIN = new("")
				*change.PIN, err = a.pin(c.Context(), "room "+args[0], pinStdin)
			case noPIN:
				change.PIN = new("")
			}
			return err
		},
		RunE: a.changeDialPlan(func(ctx context.Context, c *api.Client, args []string) (api.DialPlanResult, error) {
			change.Number = args[0]
			return c.SetRoom(ctx, change)
		}),
	}
	changeFlag(cmd, &change.Name, parseText, "name", "`NAME` of the room in lists")
	cmd.Flags().BoolVar(&askPIN, "pin", false, "ask for a new PIN of 4 to 12 digits")
	cmd.Flags().BoolVar(&pinStdin, "pin-stdin", false, "read the new PIN from standard input")
	cmd.Flags().BoolVar(&noPIN, "no-pin", false, "remove the PIN")
	return cmd
}

func (a *app) hoursSet() *cobra.Command {
	var change api.HoursChange
	var week, closedDays []string
	cmd := &cobra.Command{
		Use: "set NUMBER", Short: "Set when a number is open, and where its calls go otherwise", Args: exactly(extensionArg), SuggestFor: []string{"add", "edit"},
		Annotations: runs(onNode | bySSH | onPN),
		Long: "Give opening hours to a user, a group, a room, an attendant or a public number, or change what the flags name. " +
			"With only --closed, the number is open until its night switch is turned on. " +
			"The users whom the number rings, its callees, can set that switch by *28 and *29; --night-by names others.\n\n" + targetHelp,
		Example: "  bellwether hours set 60 --hours 'mon-fri 09:00-17:00' \\\n    --timezone Europe/Berlin --closed mailbox:21\n" +
			"  bellwether hours set 60 --closed-days 12-24..01-01\n" +
			"  bellwether hours set 60 --night-by callees,25",
		ValidArgsFunction: a.completed(internalNumbers),
		RunE: a.changeDialPlan(func(ctx context.Context, c *api.Client, args []string) (api.DialPlanResult, error) {
			if change.Number = args[0]; week != nil {
				change.Hours = new(strings.Join(week, "; "))
			}
			if closedDays != nil {
				change.ClosedDays = new(strings.Join(closedDays, ", "))
			}
			if change.NightBy != nil && len(change.NightBy) == 0 {
				return api.DialPlanResult{}, usagef("--night-by is empty; give users, or callees, anybody or nobody")
			}
			return c.SetHours(ctx, change)
		}),
	}
	cmd.Flags().StringArrayVar(&week, "hours", nil, "opening `HOURS`, such as \"mon-fri 09:00-17:00; sat 10:00-12:00\"")
	cmd.Flags().StringArrayVar(&closedDays, "closed-days", nil, "`DATES` without service, such as 12-25,2027-08-01..2027-08-14")
	offerWords(cmd, "hours")
	offerWords(cmd, "closed-days")
	changeFlag(cmd, &change.Timezone, parseText, "timezone", "time `ZONE` of --hours and --closed-days, such as Europe/Berlin")
	a.targetFlag(cmd, &change.Closed, "closed", "`TARGET` of the calls while the number is closed")
	cmd.Flags().StringSliceVar(&change.NightBy, "night-by", nil, "all `USERS` who may set the night switch, also callees (initially); or anybody or nobody")
	offerWords(cmd, "night-by", api.NightByCallees, api.NightByAnybody, api.NightByNobody)
	return cmd
}

func (a *app) hoursNight() *cobra.Command {
	return &cobra.Command{
		Use: "night NUMBER on|off", Short: "Close a number now, or return it to its hours", Args: exactly(extensionArg, "on or off"),
		Annotations: runs(onNode | bySSH | onPN),
		Long:        "While its night switch is on, a number is closed, whatever its hours say. The switch stays until it is turned off.",
		Example:     "  bellwether hours night 60 on",
		ValidArgsFunction: func(c *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
			if len(args) == 1 {
				return []string{"on", "off"}, cobra.ShellCompDirectiveNoFileComp
			}
			return a.completed(services.Numbers(api.ExtensionHours))(c, args, begun)
		},
		RunE: a.changeDialPlan(func(ctx context.Context, c *api.Client, args []string) (api.DialPlanResult, error) {
			on, err := parseSwitch(args[1])
			if err != nil {
				return api.DialPlanResult{}, usagef("the night switch cannot be %.40q; %v", args[1], err)
			}
			return c.SetNight(ctx, api.NightSwitch{Number: args[0], On: on})
		}),
	}
}
