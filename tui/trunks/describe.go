// Package trunks is the screens of trunks, routes and callers, and the texts that the
// command line shares with them.
//
// It decides and validates nothing; the node does. It never receives a password, and removes
// nothing without a question. While the node fails, the last list stays, with the error.
package trunks

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// NoCallers stands in place of an empty list of callers.
const NoCallers = "All users have the class of the setting dial.class, and the default caller id."

// Names returns the names of the trunks, for completion.
func Names(ctx context.Context, c *api.Client, _ string) (names []string, err error) {
	all, err := c.Trunks(ctx)
	for _, t := range all {
		names = append(names, t.Name)
	}
	return names, err
}

func when(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}

func stateStyle(t api.Trunk) draw.Style {
	switch api.State(t.State) {
	case api.StateUp:
		return draw.Good
	case api.StateDown:
		return draw.Bad
	}
	return draw.Warn
}

func calls(t api.Trunk) string {
	return fmt.Sprint(t.Calls) + when(t.MaxCalls > 0, fmt.Sprint(" of ", t.MaxCalls))
}

// Properties describes a trunk. Some values are empty.
func Properties(t api.Trunk) []view.Property { return slices.Concat(status(t), account(t), options(t)) }

func at(word string, at time.Time) string {
	return when(!at.IsZero(), word+at.Local().Format(time.DateTime))
}

func status(t api.Trunk) []view.Property {
	return append([]view.Property{
		{Label: "State", Value: draw.Cell{Text: t.State + at(" since ", t.Since), Style: stateStyle(t)}},
		view.Prop("Cause", t.Cause), view.Prop("PN", cmp.Or(t.PNName, t.PN)), view.Prop("Shared", when(t.PN != "", Shared(t))),
		view.Prop("Our address", when(len(t.Addresses) > 0, strings.Join(t.Addresses, " or ")+when(!t.Register, " (give this to the provider)"))),
		view.Prop("Media at", strings.Join(t.MediaAddresses, ", ")),
		view.Prop("Calls", fmt.Sprintf("%s now; %d in, %d out, %d failed", calls(t), t.Incoming, t.Outgoing, t.Failed)),
	}, Checks(t)...)
}

// Shared says for which calls the other PNs of a ring may use a trunk.
func Shared(t api.Trunk) string {
	return cmp.Or(when(t.Share && t.ShareEmergency, "all"), when(t.Share, "ordinary"), when(t.ShareEmergency, "emergency"), "no")
}

func account(t api.Trunk) []view.Property {
	return []view.Property{
		view.Prop("Server", t.Server), view.Prop("Proxy", t.Proxy), view.Prop("Transport", t.Transport+when(t.CA != "", " (own CA)")),
		view.Prop("Client cert", t.ClientCertSubject+at(" until ", t.ClientCertExpires)),
		view.Prop("In use", t.Remote), view.Prop("Sources", strings.Join(t.Sources, " ")),
		view.Prop("User", cmp.Or(t.User, t.AuthUser)+when(t.HasPassword, ", with a password")), view.Prop("Auth user", t.AuthUser),
		view.Prop("Registers", when(t.Register, fmt.Sprintf("for %ds", t.ExpiresSeconds)+at(", now until ", t.RegisteredUntil))),
	}
}

func options(t api.Trunk) []view.Property {
	return []view.Property{
		view.Prop("Probes", cmp.Or(when(t.ProbeSeconds > 0, fmt.Sprintf("every %ds", t.ProbeSeconds)), "none")),
		view.Prop("Number", t.Number), view.Prop("Format", t.Format+"; From has the "+t.From), view.Prop("Class", t.Class),
		view.Prop("Caller id", t.CallerIDHeader), view.Prop("Called in", t.CalledHeader), view.Prop("Transfers", when(t.AllowRefer, "allowed")),
		view.Prop("Relay", t.Relay+when(t.SRTP, ", SRTP")+when(t.RequireSRTP, " required")), view.Prop("Routes", fmt.Sprint(t.Routes)),
	}
}

// Checks describes the latest lookup, probe and registration.
func Checks(t api.Trunk) (all []view.Property) {
	for _, c := range t.Checks {
		word, style := "failed", draw.Bad
		if c.OK {
			word, style = "ok", draw.Good
		}
		all = append(all, view.Property{Label: strings.ToUpper(c.Kind), Value: draw.Cell{Text: fmt.Sprintf("%s: %s (%.0f ms)", word, c.Detail, c.MS), Style: style}})
	}
	return all
}

// CallerTexts describes a user's class and caller id.
func CallerTexts(c api.Caller) (class, callerID string) {
	return c.Class + when(!c.OwnClass, " (default)"), cmp.Or(c.CallerID, "the trunk's") + when(!c.OwnCallerID, " (default)")
}
