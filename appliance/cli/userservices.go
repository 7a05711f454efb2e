package cli

import (
	"context"
	"errors"
	"reflect"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/tui/services"
)

const targetHelp = "A TARGET is a user, a group, a room, an attendant, an outside number or mailbox:USER."

func (a *app) userServices() *cobra.Command {
	var change api.ServicesChange
	cmd := &cobra.Command{
		Use: "services [USER]", Short: "Show or set forwarding, do not disturb and blocked callers", Args: between(0, "a USER"),
		Annotations: runs(onNode | bySSH | onPN),
		Long: "List the users that have a service, or show one user. With flags, change those services and keep the others.\n\n" +
			targetHelp + " The word mailbox is the user's own, and off removes the target. A call to an outside number has the user's class and limits.\n\n" +
			"Users set these with feature codes, on and off: forward always *72NUMBER *73, when busy *90NUMBER *91, without an answer *52NUMBER *53, " +
			"when unreachable *62NUMBER *63, also ring *21NUMBER *22, do not disturb *78 *79, withhold *36 *37, block *30NUMBER *31NUMBER, block anonymous *77 *87, call waiting *70 *71.",
		Example: "  bellwether user services 21 --forward-no-answer '0171 2345678' --ring 15s\n" +
			"  bellwether user services 21 --forward-busy mailbox --dnd on\n  bellwether user services 21 --block '0900*' --forward off",
		SuggestFor: []string{"forward", "dnd", "block"}, ValidArgsFunction: a.completed(impis),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case reflect.ValueOf(change).IsZero():
			return show(a, func(ctx context.Context, c *api.Client, args []string) ([]api.UserServices, error) {
				return c.UserServices(ctx, strings.Join(args, ""))
			}, a.printServices)(cmd, args)
		case len(args) == 0:
			return usagef("%s needs a USER to change; see %[1]s --help", cmd.CommandPath())
		}
		return a.changeDialPlan(func(ctx context.Context, c *api.Client, args []string) (api.DialPlanResult, error) {
			change.User = args[0]
			return c.SetUserServices(ctx, change)
		})(cmd, args)
	}
	a.serviceFlags(cmd, &change)
	return cmd
}

func (a *app) serviceFlags(cmd *cobra.Command, change *api.ServicesChange) {
	a.targetFlag(cmd, &change.Forward, "forward", "send all calls to this `TARGET`")
	a.targetFlag(cmd, &change.ForwardBusy, "forward-busy", "`TARGET` when the user is busy")
	a.targetFlag(cmd, &change.ForwardNoAnswer, "forward-no-answer", "`TARGET` after the ring time")
	a.targetFlag(cmd, &change.ForwardUnreachable, "forward-unreachable", "`TARGET` when no phone can be reached")
	a.targetFlag(cmd, &change.AlsoRing, "also-ring", "`TARGET` that rings with the user's phones")
	changeFlag(cmd, &change.RingSeconds, parseSeconds, "ring", "`TIME` that the phones ring; 0: the mailbox's, or 20s")
	changeFlag(cmd, &change.DoNotDisturb, parseSwitch, "dnd", "do not disturb: `on|off`", "on", "off")
	changeFlag(cmd, &change.Withhold, parseSwitch, "withhold", "hide the number from outside parties: `on|off`", "on", "off")
	changeFlag(cmd, &change.BlockAnonymous, parseSwitch, "block-anonymous", "refuse callers without a number: `on|off`", "on", "off")
	changeFlag(cmd, &change.NoCallWaiting, parseSwitchOff, "call-waiting", "ring during a call; off counts as busy: `on|off`", "on", "off")
	changeFlag(cmd, &change.PickupGroup, parseText, "pickup-group", "users with this `NAME` pick up each other's calls; off: none", api.TargetOff)
	cmd.Flags().StringSliceVar(&change.Block, "block", nil, "refuse these `CALLERS`; a final * makes a prefix")
	cmd.Flags().StringSliceVar(&change.Unblock, "unblock", nil, "accept these `CALLERS` again, or all")
	offerWords(cmd, "block")
	offerWords(cmd, "unblock", "all")
}

func (a *app) printServices(users []api.UserServices) error {
	if len(users) == 0 {
		return a.printWithWarnings(nil, "No user has a service; see 'bellwether user services --help'.")
	}
	if u := users[0]; u.Line != nil {
		t := newTable(a.folded(), "User", clean(u.IMPI))
		if u.Name != "" {
			t.add("Name", u.Name)
		}
		for _, p := range services.Properties(u) {
			t.add(p.Label, p.Value.Text)
		}
		return t.end()
	}
	t := a.table(a.out, "USER", "SERVICE", "NAME").optional("NAME")
	for _, u := range users {
		for _, s := range u.Texts() {
			t.add(u.IMPI, strings.ToLower(s.Name)+" "+s.Value, u.Name)
		}
	}
	return t.end()
}

// shownUser is what user show prints.
type shownUser struct {
	api.User
	Services api.UserServices `json:"services,omitzero"`
}

func userWithServices(ctx context.Context, c *api.Client, identity string) (u shownUser, err error) {
	if u.User, err = c.User(ctx, identity); err != nil {
		return u, err
	}
	if all, _ := c.UserServices(ctx, u.Identity); len(all) == 1 && len(userTexts(all[0])) > 0 { // another core's user has none
		u.Services = all[0]
	}
	return u, nil
}

// userTexts describes the services, the emergency caller id and the networks that a user has.
func userTexts(u api.UserServices) []api.ServiceText {
	if u.Line == nil {
		return u.Texts()
	}
	return append(u.Texts(), u.Line.Caller.LocationTexts()...)
}

// changeFlag adds a flag for a field that stays nil unless the flag is given. words are offered for it.
func changeFlag[T any](cmd *cobra.Command, field **T, parse func(string) (T, error), name, usage string, words ...string) {
	cmd.Flags().Func(name, usage, func(text string) error {
		value, err := parse(text)
		*field = &value
		return err
	})
	offerWords(cmd, name, words...)
}

func (a *app) targetFlag(cmd *cobra.Command, field **string, name, usage string) {
	cmd.Flags().Func(name, usage, func(text string) error { *field = &text; return nil })
	a.completeFlag(cmd, name, func(ctx context.Context, c *api.Client, begun string) ([]string, error) {
		names, err := internalNumbers(ctx, c, begun)
		return append(names, api.TargetMailbox, api.TargetOff), err
	})
}

func internalNumbers(ctx context.Context, c *api.Client, begun string) ([]string, error) {
	users, err := impis(ctx, c, begun)
	if err != nil {
		return nil, err
	}
	numbers, err := services.Numbers(api.ExtensionGroup, api.ExtensionRoom)(ctx, c, begun)
	return append(users, numbers...), err
}

func parseText(text string) (string, error) { return text, nil }

func parseSwitch(text string) (bool, error) {
	switch strings.ToLower(text) {
	case "on", "yes", "true":
		return true, nil
	case "off", "no", "false":
		return false, nil
	}
	return false, errors.New("write on or off")
}

func parseSwitchOff(text string) (bool, error) {
	on, err := parseSwitch(text)
	return !on, err
}

// parseSeconds reads 20, 20s or 1m.
func parseSeconds(text string) (int, error) {
	if n, err := strconv.Atoi(text); err == nil {
		return n, nil
	}
	var seconds secondsFlag
	err := seconds.Set(text)
	return int(seconds), err
}

func hopLines(indent string, hops []api.RouteHop) (lines []string) {
	for _, h := range hops {
		lines = append(lines, indent+strings.Repeat("  ", max(h.Depth, 0))+h.String())
	}
	return lines
}
