package criteria

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
)

// ownerFields puts the fields of an owner before others.
func ownerFields(o api.IFCOwner, more ...form.Field) []form.Field {
	return append([]form.Field{
		{Name: "kind", Label: "Owner", Value: cmp.Or(o.Kind, api.IFCOfUser), Choice: []string{api.IFCOfUser, api.IFCOfAll, api.IFCOfSet, api.IFCOfPSI}},
		{Name: "name", Label: "Name", Value: o.Name, Hint: "a user, a set's number or a PSI"},
	}, more...)
}

func ownerOf(v form.Values) api.IFCOwner {
	switch v["kind"] {
	case fromFile:
		return api.IFCOwner{}
	case api.IFCOfAll:
		return api.IFCOwner{Kind: api.IFCOfAll}
	}
	return api.IFCOwner{Kind: v["kind"], Name: strings.TrimSpace(v["name"])}
}

// requiring returns a check of the owner, of the numbers, and of a field that must not be empty.
func requiring(field, fault string) func(form.Values) map[string]string {
	return func(v form.Values) map[string]string {
		faults := map[string]string{}
		if o := ownerOf(v); o.Name == "" && o.Kind != "" && o.Kind != api.IFCOfAll {
			faults["name"] = "enter the " + o.Kind
		}
		if strings.TrimSpace(v[field]) == "" {
			faults[field] = fault
		}
		for _, name := range []string{"priority", "set"} {
			if strings.TrimSpace(v[name]) != "" && number(v[name]) == nil {
				faults[name] = "enter a whole number"
			}
		}
		return faults
	}
}

func number(text string) *int {
	if n, err := strconv.Atoi(strings.TrimSpace(text)); err == nil && n >= 0 {
		return &n
	}
	return nil
}

func choice(name, label string, words ...string) form.Field {
	return form.Field{Name: name, Label: label, Value: words[0], Choice: words}
}

func addForm(owner api.IFCOwner) form.Spec {
	return form.Spec{
		Title: "add a criterion", Verb: "add", Changes: api.Administrator,
		Note: `All conditions must hold; "not " before one negates it.`,
		Fields: ownerFields(owner, []form.Field{
			{Name: "server", Label: "Server", Hint: "sip:192.0.2.7:5060"},
			choice("trust", "Trust it", "no", "yes"),
			choice("handling", "On failure", "continue", "terminate"),
			{Name: "priority", Label: "Priority", Hint: "after the last"},
			{Name: "methods", Label: "Methods", Hint: "any; such as INVITE,MESSAGE"},
			{Name: "cases", Label: "Session cases", Hint: "any; such as orig, term, term-unregistered"},
			{Name: "uri", Label: "Request-URI", Hint: "any; such as ^sip:0"},
			{Name: "header", Label: "Header", Hint: "any; such as Event: presence"},
			{Name: "sdp", Label: "SDP line", Hint: "any; such as m=video"},
			choice("while", "User's state", "any", "registered", "unregistered"),
			{Name: "registrations", Label: "REGISTER types", Hint: "initial,refresh,deregister"},
			choice("include", "REGISTER copy", "none", "request", "response", "both"),
			{Name: "info", Label: "Service info", Hint: "none"},
		}...),
		Check: requiring("server", "enter the server's SIP URI"),
		Does: func(v form.Values) []draw.Cell {
			if v["trust"] == "yes" {
				return []draw.Cell{{Text: "A trusted server may act as any user.", Style: draw.Warn}}
			}
			return nil
		},
		Send: func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
			change, err := c.AddIFC(ctx, newIFC(v))
			return strings.Join(append([]string{change.Text}, change.Warnings...), "; "), err
		},
	}
}

func newIFC(v form.Values) api.NewIFC {
	condition := func(name string) []string {
		return slices.DeleteFunc([]string{strings.TrimSpace(v[name])}, func(s string) bool { return s == "" })
	}
	return api.NewIFC{
		Owner: ownerOf(v), Priority: number(v["priority"]), Trust: v["trust"] == "yes",
		Methods: v["methods"], Cases: v["cases"], Registrations: v["registrations"],
		URIs: condition("uri"), Headers: condition("header"), SDP: condition("sdp"),
		IFCAction: api.IFCAction{
			Server: v["server"], DefaultHandling: v["handling"], While: v["while"], ServiceInfo: v["info"],
			IncludeRegisterRequest:  v["include"] == "request" || v["include"] == "both",
			IncludeRegisterResponse: v["include"] == "response" || v["include"] == "both",
		},
	}
}

func useSetForm(owner api.IFCOwner) form.Spec {
	return form.Spec{
		Title: "use a shared set", Verb: "use", Changes: api.Administrator,
		Fields: ownerFields(owner, form.Field{Name: "set", Label: "Shared set", Hint: "its number"}),
		Check:  requiring("set", "enter the set's number"),
		Send: func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
			change, err := c.AddIFC(ctx, api.NewIFC{Owner: ownerOf(v), UseSet: number(v["set"])})
			return change.Text, err
		},
	}
}

func removeForm(r row) form.Spec {
	removal := api.IFCRemoval{Owner: r.Owner, UseSet: r.set}
	note := fmt.Sprintf("Removes %s from %s.", r.title(), r.Owner)
	if r.set == nil {
		removal.Priority = &r.Priority
		note += " Its requests no longer go to " + r.Server + "."
	}
	if r.Owner.Kind == api.IFCOfSet {
		note += " This affects every user of the set."
	}
	return form.Spec{
		Title: "remove " + r.title(), Verb: "remove", Changes: api.Administrator, Note: draw.Clean(note),
		Send: func(ctx context.Context, c *api.Client, _ form.Values) (any, error) {
			change, err := c.RemoveIFC(ctx, removal)
			return change.Text, err
		},
	}
}
