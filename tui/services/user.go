// Package services is the page of ring groups, rooms and opening hours, the part of a user's page
// that shows forwarding and the like, and the texts that the command line shares with them.
//
// It checks no number and no target; the node does. A form sends only the fields that were changed,
// so it keeps what a feature code has set meanwhile. It never receives a PIN. While the node fails,
// the last list stays, with the error.
package services

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/trunks"
	"bellwether/tui/view"
)

// Properties describes one user's services and line; nothing if it has no Line.
func Properties(u api.UserServices) (rows []view.Property) {
	line := u.Line
	if line == nil {
		return nil
	}
	for _, t := range u.Texts() {
		rows = append(rows, view.Property{Label: t.Name, Value: marked(t.Value, t.Broken)})
	}
	if rows == nil {
		rows = append(rows, view.Prop("Services", "none"))
	}
	if h := line.Hours; h != nil {
		rows = append(rows, view.Property{Label: "Hours", Value: marked(h.String(), h.Closed.Problem != "")})
	}
	mailbox := "none"
	if line.MailboxSeconds > 0 {
		mailbox = fmt.Sprintf("answers after %ds", cmp.Or(u.RingSeconds, line.MailboxSeconds))
		if cmp.Or(u.Forward.To, u.ForwardNoAnswer.To) != "" {
			mailbox = "answers if the forwarding does not"
		}
	}
	class, callerID := trunks.CallerTexts(line.Caller)
	rows = append(rows, view.Prop("Mailbox", mailbox), view.Prop("Class", class), view.Prop("Caller id", callerID))
	for _, t := range line.Caller.LocationTexts() {
		rows = append(rows, view.Prop(t.Name, t.Value))
	}
	return append(rows,
		view.Prop("Numbers", strings.Join(append([]string{line.Number}, line.PublicNumbers...), ", ")),
		view.Prop("Groups", cmp.Or(strings.Join(line.Groups, ", "), "none")))
}

func marked(text string, broken bool) draw.Cell {
	if broken {
		return draw.Cell{Text: text, Style: draw.Warn}
	}
	return draw.Text(text)
}

// UserKeys open the forms for what Properties shows.
func UserKeys(from view.Screen, u api.UserServices) []view.Key {
	line, off := u.Line, ""
	if line == nil {
		line, off = new(api.UserLine), "the user's services are not known"
	}
	return []view.Key{
		key(from, "e", "services", api.Administrator, off, servicesForm(u)),
		key(from, "c", "class", api.Administrator, off, trunks.SetCaller(u.IMPI)),
		key(from, "n", "add number", api.Administrator, off, trunks.AddNumber(line.Number)),
		key(from, "o", "hours", api.Administrator, off, hoursForm(api.Extension{Number: line.Number, Hours: line.Hours})),
		key(from, "x", "explain", "", off, trunks.Explain(line.Number)),
	}
}

func servicesForm(u api.UserServices) view.Ask {
	const target = "off; a user, a number or mailbox"
	return dialog(form.Spec{Title: "services of " + u.IMPI, Verb: "set", Fields: []form.Field{
		{Name: "always", Label: "Forward always", Value: u.Forward.Named(), Hint: target},
		{Name: "busy", Label: "When busy", Value: u.ForwardBusy.Named(), Hint: target},
		{Name: "no answer", Label: "On no answer", Value: u.ForwardNoAnswer.Named(), Hint: target},
		{Name: "unreachable", Label: "When unreachable", Value: u.ForwardUnreachable.Named(), Hint: target},
		{Name: "also", Label: "Also ring", Value: u.AlsoRing.Named(), Hint: "off; a user or a number"},
		ringField(u.RingSeconds, "the mailbox's, or 20"),
		switchField("dnd", "Do not disturb", u.DoNotDisturb),
		switchField("withhold", "Withhold number", u.Withhold),
		{Name: "blocked", Label: "Blocked callers", Value: strings.Join(u.Blocked, ", "), Hint: "none; +4930123456, +49900*", List: true},
		switchField("anonymous", "Block anonymous", u.BlockAnonymous),
		switchField("waiting", "Call waiting", !u.NoCallWaiting),
		{Name: "pickup", Label: "Pickup group", Value: u.PickupGroup, Hint: "none; a name that colleagues share"},
	}}, func(ctx context.Context, c *api.Client, e edits) (api.DialPlanResult, error) {
		change := api.ServicesChange{
			User: u.IMPI, Forward: e["always"], ForwardBusy: e["busy"], ForwardNoAnswer: e["no answer"], ForwardUnreachable: e["unreachable"],
			AlsoRing: e["also"], RingSeconds: e.ring(), DoNotDisturb: e.on("dnd"), Withhold: e.on("withhold"), BlockAnonymous: e.on("anonymous"),
			PickupGroup: e["pickup"],
		}
		if waiting := e.on("waiting"); waiting != nil {
			change.NoCallWaiting = new(!*waiting)
		}
		if blocked := e.list("blocked"); blocked != nil {
			change.Block, change.Unblock = without(blocked, u.Blocked), without(u.Blocked, blocked)
		}
		return c.SetUserServices(ctx, change)
	})
}

func without(all, some []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(s string) bool { return slices.Contains(some, s) })
}
