package reach

import (
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
)

// A web-call proxy dials the agents and the voicemail of a group like a phone. As for any stored
// target, an internal one never becomes an outside number or another user.

// agentTarget returns what a URI dials in the home domain, or "".
func (c Call) agentTarget(uri string) state.Target {
	u, err := sipmsg.ParseURI(uri)
	if err != nil || !(home.Network{Domain: c.Domain}).Contains(c.State, strings.ToLower(u.Host)) {
		return ""
	}
	return state.Target(dialplan.Dialled(u))
}

// AgentIdentity returns the user, group or other number of the cluster that a URI dials, or "".
func (c Call) AgentIdentity(uri string) string {
	if target := c.agentTarget(uri); target != "" {
		if t := c.Resolve("", target); t.Kind == Internal && c.Usable(t) {
			return t.URI
		}
	}
	return ""
}

// AgentTargets returns what some URIs dial in the home domain; "" for any other.
func (c Call) AgentTargets(uris ...string) []state.Target {
	targets := make([]state.Target, len(uris))
	for i, uri := range uris {
		targets[i] = c.agentTarget(uri)
	}
	return targets
}

// InternalAgents is Internal for an agent group that is about to be stored. With named, its targets
// mean their current holders.
func (c Call) InternalAgents(g state.AgentGroup, named bool) state.Names {
	marks, targets := c.State.InternalAgents(g.Name), c.AgentTargets(append(slices.Clip(g.Agents), g.Voicemail)...)
	for _, target := range targets {
		if named && c.HasLapsed(marks, target) {
			marks = marks.Unmark(string(target))
		}
	}
	return c.Internal(marks, targets...)
}

// WithoutLapsedAgents returns a stored group without the targets that have a new holder.
func (c Call) WithoutLapsedAgents(g state.AgentGroup) state.AgentGroup {
	marks := c.State.InternalAgents(g.Name)
	return without(g, func(uri string) bool { return c.HasLapsed(marks, c.agentTarget(uri)) })
}

// AgentGroup returns the group of a name, without the internal targets that are gone, or have become outside
// numbers or other users.
func (c Call) AgentGroup(name string) (state.AgentGroup, bool) {
	g, ok := c.State.AgentGroup(name)
	marks := c.State.InternalAgents(name)
	return without(g, func(uri string) bool {
		target := c.agentTarget(uri)
		t := c.Resolve("", target)
		return marks.Marked(string(target)) && (t.Decision.Local == "" || !c.Usable(t)) || c.HasLapsed(marks, target)
	}), ok
}

func without(g state.AgentGroup, gone func(uri string) bool) state.AgentGroup {
	g.Agents = slices.DeleteFunc(g.Agents, gone)
	if gone(g.Voicemail) {
		g.Voicemail = ""
	}
	return g
}
