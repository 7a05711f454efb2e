package webcalls

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/service/hours"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

// Names of the form's fields.
const (
	fieldName     = "name"
	fieldAgents   = "agents"
	fieldStrategy = "strategy"
	fieldPresence = "presence"
	fieldDirect   = "direct"
	fieldConfirm  = "confirm"
	fieldAllKeys  = "all-keys"
	fieldEmail    = "email"
	fieldCalls    = "calls"
	fieldRing     = "ring"
	fieldWrapUp   = "wrap-up"
	fieldQueue    = "queue"
	fieldWait     = "wait"
	fieldMailbox  = "voicemail"
	fieldHours    = "hours"
	fieldClosed   = "closed"
	fieldZone     = "zone"
)

func dialog(spec form.Spec) view.Ask { return view.Open{Screen: form.New(spec), Modal: true} }

// addGroup opens the form of a new group.
func addGroup() view.Ask {
	spec := groupSpec(api.NewAgentGroup(""))
	spec.Title, spec.Verb = "new agent group", "add"
	spec.Send = func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
		g, _ := parseGroup(v)
		err := c.PutAgentGroup(ctx, g, false)
		if e, ok := errors.AsType[*api.Error](err); ok && e.Code == api.Conflict {
			err = form.Fault{Field: fieldName, Text: "a group of this name exists already"}
		}
		return "agent group " + g.Name + " is added", err
	}
	return dialog(spec)
}

// editGroup opens the form of an existing group.
func editGroup(g api.AgentGroup) view.Ask { return dialog(editSpec(g)) }

// editSpec does not overwrite a group that differs from the one that the operator saw.
func editSpec(seen api.AgentGroup) form.Spec {
	spec := groupSpec(seen)
	spec.Title, spec.Verb = "agent group "+seen.Name, "save"
	spec.Send = func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
		current, err := c.AgentGroup(ctx, seen.Name)
		if err != nil {
			return nil, err
		}
		if !reflect.DeepEqual(current, seen) {
			return nil, form.Changed{
				Spec: editSpec(current),
				Err:  api.Errorf(api.Conflict, "somebody else has changed the group").Advise("check the fields, then save again"),
			}
		}
		g, _ := parseGroup(v)
		return "agent group " + g.Name + " is saved", c.PutAgentGroup(ctx, g, true)
	}
	return spec
}

// RemoveGroup opens the dialog that removes an agent group.
func RemoveGroup(name string) view.Ask {
	return dialog(form.Spec{
		Title: "remove " + name, Verb: "remove", Changes: api.Administrator,
		Note: "Pages can no longer call the agent group " + name + ".",
		Send: func(ctx context.Context, c *api.Client, _ form.Values) (any, error) {
			return "agent group " + name + " is removed", c.RemoveAgentGroup(ctx, name)
		},
	})
}

func groupSpec(g api.AgentGroup) form.Spec {
	noYes := []string{yesNo(false), yesNo(true)}
	return form.Spec{
		Changes: api.Administrator,
		Fields: []form.Field{
			{Name: fieldName, Label: "Name", Value: g.Name, Hint: "such as sales", Fixed: g.Name != ""},
			{Name: fieldAgents, Label: "Agents", Value: strings.Join(g.Agents, " "), List: true,
				Hint: "1001@pbx.example.org; several with spaces"},
			{Name: fieldStrategy, Label: "Strategy", Value: g.Strategy, Choice: api.Strategies()},
			{Name: fieldPresence, Label: "Use presence", Value: yesNo(g.Presence), Choice: noYes},
			{Name: fieldDirect, Label: "Direct calls", Value: yesNo(g.Direct), Choice: noYes},
			{Name: fieldConfirm, Label: "Accept by key", Value: yesNo(g.Confirm), Choice: noYes},
			{Name: fieldCalls, Label: "Calls per agent", Value: strconv.Itoa(g.CallsPerAgent)},
			{Name: fieldRing, Label: "Ring", Value: formatSeconds(g.RingSeconds), Hint: "until the next agent is tried"},
			{Name: fieldWrapUp, Label: "Wrap-up", Value: formatSeconds(g.WrapUpSeconds), Hint: "between two calls of an agent"},
			{Name: fieldQueue, Label: "Max queue", Value: strconv.Itoa(g.MaxQueue), Hint: "callers; 0: no queue"},
			{Name: fieldWait, Label: "Max wait", Value: formatSeconds(g.WaitSeconds), Hint: "until a queued call times out"},
			{Name: fieldMailbox, Label: "Voicemail", Value: g.Voicemail, Hint: "SIP URI for the calls that no agent takes"},
			{Name: fieldEmail, Label: "E-mail", Value: strings.Join(g.Email, " "), List: true, Hint: "addresses that get the visitors' messages"},
			{Name: fieldHours, Label: "Hours", Value: g.Hours, Hint: "such as mon-fri 09:00-17:00; sat 10:00-12:00"},
			{Name: fieldClosed, Label: "Closed days", Value: g.ClosedDays, Hint: "such as 12-25, 2027-08-01..2027-08-14"},
			{Name: fieldZone, Label: "Time zone", Value: g.Timezone, Hint: "such as Europe/Berlin"},
			{Name: fieldAllKeys, Label: "Pass * and #", Value: yesNo(g.AllKeys), Choice: noYes},
		},
		Check: func(v form.Values) map[string]string {
			_, faults := parseGroup(v)
			return faults
		},
	}
}

// parseGroup returns the group of a form, and the syntax errors by field.
func parseGroup(v form.Values) (api.AgentGroup, map[string]string) {
	faults := map[string]string{}
	number := func(field string) int {
		n, err := strconv.Atoi(strings.TrimSpace(v[field]))
		if err != nil || n < 0 {
			faults[field] = "enter a whole number"
		}
		return n
	}
	seconds := func(field string) int {
		text := strings.TrimSpace(v[field])
		if _, err := strconv.Atoi(text); err == nil {
			text += "s"
		}
		d, err := time.ParseDuration(text)
		if err != nil || d < 0 || d%time.Second != 0 {
			faults[field] = "enter whole seconds or minutes, such as 20s or 10m"
		}
		return int(d / time.Second)
	}
	g := api.AgentGroup{
		Name: strings.TrimSpace(v[fieldName]), Strategy: v[fieldStrategy],
		Presence: v[fieldPresence] == yesNo(true), Direct: v[fieldDirect] == yesNo(true), Confirm: v[fieldConfirm] == yesNo(true),
		CallsPerAgent: number(fieldCalls), MaxQueue: number(fieldQueue),
		RingSeconds: seconds(fieldRing), WrapUpSeconds: seconds(fieldWrapUp), WaitSeconds: seconds(fieldWait),
		Voicemail: strings.TrimSpace(v[fieldMailbox]), Hours: v[fieldHours], ClosedDays: v[fieldClosed], Timezone: v[fieldZone],
		AllKeys: v[fieldAllKeys] == yesNo(true),
	}
	if _, err := hours.ParseWeek(g.Hours); err != nil {
		faults[fieldHours] = err.Error()
	} else if _, err := hours.ParseClosedDays(g.ClosedDays); err != nil {
		faults[fieldClosed] = err.Error()
	} else if _, err := hours.Parse(g.Hours, g.Timezone, g.ClosedDays); err != nil {
		faults[fieldZone] = err.Error()
	}
	for word := range strings.FieldsSeq(v[fieldAgents]) {
		agent := strings.TrimSuffix(word, ",")
		if agent == "" {
			continue
		}
		g.Agents = append(g.Agents, agent)
	}
	g.Email = slices.Collect(strings.FieldsSeq(strings.ReplaceAll(v[fieldEmail], ",", " ")))
	if g.Name == "" {
		faults[fieldName] = "enter a name"
	}
	if len(g.Agents) == 0 {
		faults[fieldAgents] = "enter at least one agent, such as sip:1001@pbx.example.org"
	}
	return g, faults
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// formatSeconds writes a time as the form takes one: 20s, 90s or 10m.
func formatSeconds(n int) string {
	if n > 0 && n%60 == 0 {
		return fmt.Sprintf("%dm", n/60)
	}
	return fmt.Sprintf("%ds", n)
}
