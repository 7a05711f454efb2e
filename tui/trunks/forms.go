package trunks

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
)

// byDefault is the choice that leaves a setting empty.
const byDefault = "default"

// values reads the fields of a form.
type values form.Values

func (v values) text(name string) string { return strings.TrimSpace(v[name]) }

func (v values) word(name string) string { return when(v[name] != byDefault, v[name]) }

func (v values) list(name string) []string {
	return strings.Fields(strings.ReplaceAll(v[name], ",", " "))
}

func (v values) number(name string) int {
	n, _ := strconv.Atoi(v.text(name)) // requiring has checked it
	return n
}

// requiring returns a check that some fields are filled, and that the numeric ones have numbers.
func requiring(names ...string) func(form.Values) map[string]string {
	return func(fields form.Values) map[string]string {
		v, faults := values(fields), map[string]string{}
		for _, name := range names {
			if v.text(name) == "" {
				faults[name] = "enter the " + name
			}
		}
		for _, name := range []string{"calls", "probe", "expires", "priority", "weight", "ring", "strip"} {
			if _, err := strconv.ParseUint(cmp.Or(v.text(name), "0"), 10, 31); err != nil {
				faults[name] = "enter a whole number"
			}
		}
		return faults
	}
}

func choice(name, label, value string, words ...string) form.Field {
	return form.Field{Name: name, Label: label, Value: cmp.Or(value, words[0]), Choice: words}
}

func classChoice(label, value string) form.Field {
	return choice("class", label, value, append([]string{byDefault}, api.CallClasses()...)...)
}

// change completes a form that changes the dial plan. A warning comes first, since the
// line may be cut.
func change(spec form.Spec, send func(context.Context, *api.Client, values) (api.DialPlanResult, error)) form.Spec {
	spec.Changes, spec.Within = api.Administrator, time.Minute
	spec.Send = func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
		result, err := send(ctx, c, values(v))
		if len(result.Warnings) > 0 {
			return "done, but " + strings.Join(result.Warnings, "; "), err
		}
		return result.Text, err
	}
	return spec
}

// ringFields are the settings that only the trunk of a ring has.
func ringFields(old api.TrunkSettings) []form.Field {
	return []form.Field{
		{Name: "pn", Label: "PN", Value: old.PN, Hint: "this one"},
		choice("share", "Share", when(old.Share, "yes"), "no", "yes"),
		choice("emergency", "Share emergency", when(old.ShareEmergency, "yes"), "no", "yes"),
	}
}

func trunkForm(old api.TrunkSettings, ring bool) form.Spec {
	more := []form.Field{choice("media", "Media address", when(old.SpreadMedia, "spread"), "pinned", "spread")}
	if ring {
		more = ringFields(old)
	}
	exists := old.Name != ""
	verb := cmp.Or(when(exists, "change"), "add")
	return change(form.Spec{
		Title: verb + " a trunk", Verb: verb, Check: requiring("name", "server"),
		Fields: append([]form.Field{
			{Name: "name", Label: "Name", Value: old.Name, Hint: "acme", Fixed: exists},
			{Name: "server", Label: "Server", Value: old.Server, Hint: "sip.example.net, or 192.0.2.7:5070"},
			{Name: "user", Label: "User", Value: old.User, Hint: "none"},
			{Name: "password", Label: "Password", Secret: true, Hint: cmp.Or(when(exists, "unchanged"), "none")},
			choice("register", "Register", when(old.Register, "yes"), "no", "yes"),
			{Name: "number", Label: "Main number", Value: old.Number, Hint: "none"},
			choice("transport", "Transport", old.Transport, byDefault, "udp", "tcp", "tls"),
			{Name: "proxy", Label: "Outbound proxy", Value: old.Proxy, Hint: "the server"},
			{Name: "auth", Label: "Auth user", Value: old.AuthUser, Hint: "the user"},
			{Name: "sources", Label: "Sources", Value: strings.Join(old.Sources, " "), Hint: "only the server; such as 192.0.2.0/24", List: true},
			{Name: "calls", Label: "Max calls", Value: when(old.MaxCalls > 0, fmt.Sprint(old.MaxCalls)), Hint: "no limit"},
			choice("format", "Number format", old.Format, "e164", "digits", "national"),
			choice("from", "From shows", when(old.User != "" && old.From == "number", old.From), byDefault, "number"),
			choice("relay", "Relay", old.Relay, "always", "nat", "never"),
			choice("srtp", "SRTP", cmp.Or(when(old.RequireSRTP, "required"), when(old.SRTP, "yes")), "no", "yes", "required"),
			classChoice("Transit class", old.Class),
			{Name: "probe", Label: "Probe, seconds", Value: fmt.Sprint(old.ProbeSeconds), Hint: "no probes"},
			{Name: "expires", Label: "Expiry, seconds", Value: fmt.Sprint(old.ExpiresSeconds)},
			choice("callerid", "Caller id in", old.CallerIDHeader, api.CallerIDHeaders()...),
			{Name: "called", Label: "Called header", Value: old.CalledHeader, Hint: "none: the Request-URI"},
			choice("refer", "May transfer", when(old.AllowRefer, "yes"), "no", "yes"),
		}, more...),
	}, func(ctx context.Context, c *api.Client, v values) (api.DialPlanResult, error) {
		change := api.TrunkChange{Replace: exists, Settings: api.TrunkSettings{
			Name: v.text("name"), Server: v.text("server"), Proxy: v.text("proxy"), Transport: v.word("transport"),
			User: v.text("user"), AuthUser: v.text("auth"), Register: v["register"] == "yes",
			ExpiresSeconds: v.number("expires"), ProbeSeconds: v.number("probe"), Sources: v.list("sources"), MaxCalls: v.number("calls"),
			Class: v.word("class"), Number: v.text("number"), Format: v["format"], From: v.word("from"),
			CA: old.CA, Relay: v["relay"], SRTP: v["srtp"] == "yes", RequireSRTP: v["srtp"] == "required",
			CallerIDHeader: when(v["callerid"] != api.CallerIDHeaders()[0], v["callerid"]), CalledHeader: v.text("called"), AllowRefer: v["refer"] == "yes",
			PN: v.text("pn"), Share: v["share"] == "yes", ShareEmergency: v["emergency"] == "yes", SpreadMedia: v["media"] == "spread",
		}}
		if password := v["password"]; password != "" {
			change.Password = &password
		}
		return c.PutTrunk(ctx, change)
	})
}

func removeTrunkForm(t api.Trunk) form.Spec {
	return change(form.Spec{
		Title: "remove trunk " + t.Name, Verb: "remove",
		Note: fmt.Sprintf("Removes the trunk with its password and its routes, and ends its calls. Routes: %d. Calls now: %d.", t.Routes, t.Calls),
	}, func(ctx context.Context, c *api.Client, _ values) (api.DialPlanResult, error) {
		return c.RemoveTrunk(ctx, api.TrunkRemoval{Name: t.Name, Force: t.Routes > 0})
	})
}

func routeForm(incoming bool) form.Spec {
	title, fields := "add an outgoing route", []form.Field{
		{Name: "match", Label: "Match", Hint: "any, +49, 8, example.org or emergency"},
		choice("to", "To", "", "trunk", "block"),
		{Name: "target", Label: "Trunk", Hint: "its name"},
	}
	if incoming {
		title, fields = "add an incoming route", []form.Field{
			{Name: "match", Label: "Match", Hint: "+4930555010, +493055501* or any"},
			choice("to", "To", "", "users", "voicemail", "subscribers", "trunk", "block"),
			{Name: "target", Label: "Names", Hint: "users, an attendant or a trunk"},
			{Name: "source", Label: "From trunk", Hint: "any"},
		}
	}
	return change(form.Spec{Title: title, Verb: "add", Check: checkRoute, Fields: append(fields, []form.Field{
		{Name: "priority", Label: "Priority", Hint: "default; the lowest is first"},
		{Name: "weight", Label: "Weight", Hint: "1"},
		{Name: "ring", Label: "Ring, seconds", Hint: "no limit"},
		{Name: "strip", Label: "Strip digits", Hint: "0"},
		{Name: "prepend", Label: "Prepend", Hint: "nothing"},
		classChoice("Needs class", ""),
	}...)}, func(ctx context.Context, c *api.Client, v values) (api.DialPlanResult, error) {
		return c.PutRoutes(ctx, api.RouteChange{Routes: []api.Route{v.route(incoming)}})
	})
}

func checkRoute(v form.Values) map[string]string {
	if v["to"] == "block" || v["to"] == "subscribers" {
		return requiring("match")(v)
	}
	return requiring("match", "target")(v)
}

func (v values) route(incoming bool) api.Route {
	to := v["to"]
	r := api.Route{
		Incoming: incoming, Match: v.text("match"), FromTrunk: v.text("source"),
		Trunk: when(to == "trunk", v.text("target")), Voicemail: when(to == "voicemail", v.text("target")), Subscribers: to == "subscribers", Block: to == "block",
		Weight: v.number("weight"), RingSeconds: v.number("ring"), Strip: v.number("strip"), Prepend: v.text("prepend"), Class: v.word("class"),
	}
	if to == "users" {
		r.Users = v.list("target")
	}
	if v.text("priority") != "" {
		r.Priority = new(v.number("priority"))
	}
	return r
}

func removeRouteForm(r api.Route) form.Spec {
	return change(form.Spec{Title: "remove a route", Verb: "remove", Note: draw.Clean("Removes the route for " + r.String() + ".")},
		func(ctx context.Context, c *api.Client, _ values) (api.DialPlanResult, error) {
			return c.RemoveRoutes(ctx, api.RouteRemoval{Route: r})
		})
}

// withPNName returns the settings of a trunk as an operator writes them.
func withPNName(t api.Trunk) api.TrunkSettings {
	t.PN = cmp.Or(t.PNName, t.PN)
	return t.TrunkSettings
}
