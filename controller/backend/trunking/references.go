package trunking

import (
	"fmt"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

const (
	memberRole = "member"
	nightRole  = "may set the night switch"
)

// referencesTo lists the places of the dial plan that name a subscriber, a group or a room.
func (a *Admin) referencesTo(identity string) (all []api.Reference) {
	add := func(names bool, kind, name, role string) {
		if r := (api.Reference{Kind: kind, Name: name, Role: role}); names && !slices.Contains(all[max(0, len(all)-1):], r) {
			all = append(all, r)
		}
	}
	for r := range a.State.Routes() {
		if !r.Incoming {
			break
		}
		names := slices.ContainsFunc(r.Identities(), func(id string) bool { return a.sameParty(id, identity) && !a.State.Lapsed(r, id) })
		add(names && r.Mailbox == "", api.ReferenceRoute, r.Match, "callee")
		add(names && r.Mailbox != "", api.ReferenceRoute, r.Match, "mailbox")
	}
	impi, _ := a.State.PrivateIdentity(identity)
	means := a.call().Means(identity)
	for e := range a.State.Extensions() {
		if a.sameParty(a.identityOf(e.Number), identity) {
			continue
		}
		if g := e.Group; g != nil {
			add(means(e.Internal, g.Members...), api.ReferenceGroup, e.Number, memberRole)
			add(means(e.Internal, g.Overflow), api.ReferenceGroup, e.Number, "overflow")
		}
		if h := e.Hours; h != nil {
			add(means(e.Internal, h.Closed), api.ReferenceHours, e.Number, "target while closed")
			add(h.NightBy != nil && slices.Contains(h.NightBy.Users, impi), api.ReferenceHours, e.Number, nightRole)
		}
	}
	for u := range a.State.AllMMTel() {
		if u.IMPI != impi {
			add(means(u.Internal, u.ForwardAlways, u.ForwardBusy, u.ForwardNoAnswer, u.ForwardUnreachable), api.ReferenceUser, u.IMPI, "target of a forwarding")
			add(means(u.Internal, u.AlsoRing), api.ReferenceUser, u.IMPI, "also rings")
		}
	}
	for _, g := range a.State.AgentGroups() {
		marks := a.State.InternalAgents(g.Name)
		add(means(marks, a.call().AgentTargets(g.Agents...)...), api.ReferenceAgentGroup, g.Name, "agent")
		add(means(marks, a.call().AgentTargets(g.Voicemail)...), api.ReferenceAgentGroup, g.Name, "voicemail")
	}
	return all
}

// senders names the first few routes, extensions and users among some references.
func senders(all []api.Reference) (names []string) {
	for _, r := range all {
		switch r.Kind {
		case api.ReferenceRoute:
			names = append(names, "the route for "+r.Name)
		case api.ReferenceHours:
			if r.Role != nightRole {
				names = append(names, "the hours of "+r.Name)
			}
		case api.ReferenceUser:
			names = append(names, r.Name)
		default:
			names = append(names, r.Kind+" "+r.Name)
		}
	}
	names = slices.Compact(names)
	if more := len(names) - maxWarnings; more > 0 {
		return append(names[:maxWarnings], fmt.Sprintf("and %d more", more))
	}
	return names
}

// lapsedRoute warns of a route whose user has been removed, and whose number has a new holder.
func (a *Admin) lapsedRoute(r *state.Route) error {
	for _, identity := range r.Identities() {
		if a.State.Lapsed(r, identity) {
			return api.Errorf(api.NotFound, "%s has a new holder, who does not get these calls", dialplan.UserOf(identity)).Advise("add the route again, or remove it")
		}
	}
	return nil
}
