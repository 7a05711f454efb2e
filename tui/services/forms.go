package services

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

// edits are the fields of a form that were changed, and its number, by name.
type edits map[string]*string

func (e edits) on(name string) *bool {
	if e[name] == nil {
		return nil
	}
	return new(*e[name] == "on")
}

func (e edits) ring() *int {
	if e["ring"] == nil {
		return nil
	}
	n, _ := strconv.Atoi(*e["ring"]) // check has seen it
	return &n
}

// list splits at commas only, since a number may have spaces. It is nil for an unchanged field.
func (e edits) list(name string) []string {
	if e[name] == nil {
		return nil
	}
	items := []string{}
	for item := range strings.SplitSeq(*e[name], ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

func check(v form.Values) map[string]string {
	faults := map[string]string{}
	for name, noun := range map[string]string{"number": "a number", "members": "the members", "closed": "a target"} {
		if text, ok := v[name]; ok && strings.TrimSpace(text) == "" {
			faults[name] = "enter " + noun
		}
	}
	if _, err := strconv.ParseUint(cmp.Or(strings.TrimSpace(v["ring"]), "0"), 10, 31); err != nil {
		faults["ring"] = "enter a whole number"
	}
	return faults
}

// dialog opens a form that sends its edits.
func dialog(spec form.Spec, send func(context.Context, *api.Client, edits) (api.DialPlanResult, error)) view.Ask {
	spec.Changes, spec.Within, spec.Check = cmp.Or(spec.Changes, api.Administrator), time.Minute, check
	spec.Send = func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
		e := edits{}
		for _, f := range spec.Fields {
			if v[f.Name] != f.Value || f.Name == "number" {
				e[f.Name] = new(strings.TrimSpace(v[f.Name]))
			}
		}
		result, err := send(ctx, c, e)
		if len(result.Warnings) > 0 {
			return "done, but " + strings.Join(result.Warnings, "; "), err
		}
		return result.Text, err
	}
	return view.Open{Screen: form.New(spec), Modal: true}
}

func numberField(old api.Extension, hint string) form.Field {
	return form.Field{Name: "number", Label: "Number", Value: old.Number, Hint: hint, Fixed: old.Number != ""}
}

// checkNew keeps the form that adds a part from changing an existing one.
func checkNew(ctx context.Context, c *api.Client, old api.Extension, e edits, part string) error {
	if old.Number != "" {
		return nil
	}
	numbers, err := Numbers(part)(ctx, c, "")
	if slices.Contains(numbers, *e["number"]) {
		return api.Errorf(api.Conflict, "%s %s exists", part, *e["number"]).Advise("choose another number, or edit it with e")
	}
	return err
}

func ringField(seconds int, hint string) form.Field {
	f := form.Field{Name: "ring", Label: "Ring, seconds", Hint: hint}
	if seconds > 0 {
		f.Value = strconv.Itoa(seconds)
	}
	return f
}

func switchField(name, label string, on bool) form.Field {
	f := form.Field{Name: name, Label: label, Value: "off", Choice: []string{"off", "on"}}
	if on {
		f.Value = "on"
	}
	return f
}

func groupForm(old api.Extension) view.Ask {
	g := cmp.Or(old.Group, &api.RingGroup{Strategy: api.RingAll})
	var members, notes []string
	for _, m := range g.Members {
		if m.Named() == "" {
			notes = append(notes, m.To+" "+m.Problem+", who rings only if you enter "+m.To+" again.")
		} else {
			members = append(members, m.To)
		}
	}
	return dialog(form.Spec{Title: "ring group", Verb: "set", Note: strings.Join(notes, " "), Fields: []form.Field{
		numberField(old, "60"),
		{Name: "name", Label: "Name", Value: old.Name, Hint: "that the members' phones show"},
		{Name: "members", Label: "Members", Value: strings.Join(members, ", "), Hint: "21, 22", List: true},
		{Name: "strategy", Label: "Strategy", Value: g.Strategy, Choice: []string{api.RingAll, api.Linear}},
		ringField(g.RingSeconds, "20"),
		{Name: "overflow", Label: "Overflow", Value: g.Overflow.Named(), Hint: "off; a number or mailbox:USER"},
	}}, func(ctx context.Context, c *api.Client, e edits) (api.DialPlanResult, error) {
		if err := checkNew(ctx, c, old, e, api.ExtensionGroup); err != nil {
			return api.DialPlanResult{}, err
		}
		return c.SetRingGroup(ctx, api.RingGroupChange{
			Number: *e["number"], Name: e["name"], Members: e.list("members"), Strategy: e["strategy"], RingSeconds: e.ring(), Overflow: e["overflow"],
		})
	})
}

func roomForm(old api.Extension) view.Ask {
	fields := []form.Field{
		numberField(old, "70"),
		{Name: "name", Label: "Name", Value: old.Name, Hint: "none"},
		{Name: "pin", Label: "PIN", Hint: "none; 4 to 12 digits", Secret: true},
	}
	if old.Room != nil && old.Room.HasPIN {
		fields[2].Hint = "unchanged"
		fields = append(fields, switchField("ask", "Ask for the PIN", true))
	}
	return dialog(form.Spec{Title: "conference room", Verb: "set", Fields: fields}, func(ctx context.Context, c *api.Client, e edits) (api.DialPlanResult, error) {
		if err := checkNew(ctx, c, old, e, api.ExtensionRoom); err != nil {
			return api.DialPlanResult{}, err
		}
		if e["ask"] != nil {
			e["pin"] = new("")
		} else if pin := e["pin"]; pin != nil && *pin == "" { // a stray space removes no PIN
			e["pin"] = nil
		}
		return c.SetRoom(ctx, api.RoomChange{Number: *e["number"], Name: e["name"], PIN: e["pin"]})
	})
}

func hoursForm(old api.Extension) view.Ask {
	h := cmp.Or(old.Hours, &api.OpeningHours{NightBy: []string{api.NightByCallees}})
	return dialog(form.Spec{Title: "opening hours", Verb: "set", Fields: []form.Field{
		numberField(old, "an extension or a public number"),
		{Name: "hours", Label: "Hours", Value: h.Hours, Hint: "always; mon-fri 09:00-17:00", List: true},
		{Name: "zone", Label: "Time zone", Value: h.Timezone, Hint: "such as Europe/Berlin"},
		{Name: "days", Label: "Closed days", Value: h.ClosedDays, Hint: "none; 12-24..01-01", List: true},
		{Name: "closed", Label: "When closed", Value: h.Closed.Named(), Hint: "a number or mailbox:USER"},
		{Name: "night", Label: "Night by", Value: h.NightUsers(), Hint: "nobody; users, callees, anybody", List: true},
	}}, func(ctx context.Context, c *api.Client, e edits) (api.DialPlanResult, error) {
		nightBy := e.list("night")
		if nightBy != nil && len(nightBy) == 0 {
			nightBy = []string{api.NightByNobody}
		}
		return c.SetHours(ctx, api.HoursChange{
			Number: *e["number"], Hours: e["hours"], Timezone: e["zone"], ClosedDays: e["days"], Closed: e["closed"], NightBy: nightBy,
		})
	})
}

func nightForm(e api.Extension) view.Ask {
	h := cmp.Or(e.Hours, new(api.OpeningHours))
	verb, note := "turn on", "All calls for "+e.Number+" go to "+h.Closed.String()+" until the switch is turned off."
	if h.Night {
		verb, note = "turn off", e.Number+" returns to its opening hours: "+h.Schedule()+"."
	}
	return dialog(form.Spec{Title: "night switch", Verb: verb, Note: draw.Clean(note), Changes: api.Operator},
		func(ctx context.Context, c *api.Client, _ edits) (api.DialPlanResult, error) {
			return c.SetNight(ctx, api.NightSwitch{Number: e.Number, On: !h.Night})
		})
}

// Remove opens the question whether to remove a part of an extension, such as api.ExtensionRoom.
func Remove(part, number string) view.Ask {
	note := "Removes " + part + " " + number + " with its opening hours. Routes and forwardings to it stay, and reach nobody."
	if part == api.ExtensionHours {
		note = "Removes the opening hours and the night switch of " + number + ", which is then always open."
	}
	return dialog(form.Spec{Title: "remove " + part, Verb: "remove", Note: draw.Clean(note)},
		func(ctx context.Context, c *api.Client, _ edits) (api.DialPlanResult, error) {
			return c.RemoveExtension(ctx, api.ExtensionRemoval{Number: number, Part: part})
		})
}
