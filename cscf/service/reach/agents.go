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
// target, an internal one never becomes an outside number.

// agentTarget returns what a URI dials in the home domain, or "".
func (c Call) agentTarget(uri string) state.Target {
	u, err := sipmsg.ParseURI(uri)
	if err != nil || !(home.Network{Domain: c.Domain}).Contains(c.State, strings.ToLower(u.Host)) {
		return ""
	}
	return state.Target(dialplan.Dialled(u))
}

// InternalAgents is Internal for an agent group that is about to be stored.
func (c Call) InternalAgents(g state.AgentGroup) state.Names {
	targets := []state.Target{c.agentTarget(g.Voicemail)}
	for _, uri := range g.Agents {
		targets = append(targets, c.agentTarget(uri))
	}
	return c.Internal(c.State.InternalAgents(g.Name), targets...)
}

// AgentGroup returns the group of a name, without the internal targets that have become outside numbers.
func (c Call) AgentGroup(name string) (state.AgentGroup, bool) {
	g, ok := c.State.AgentGroup(name)
	marked := c.State.InternalAgents(name)
	gone := func(uri string) bool {
		target := c.agentTarget(uri)
		return slices.Contains(marked, string(target)) && c.Resolve("", target).Decision.Local == ""
	}
	g.Agents = slices.DeleteFunc(g.Agents, gone)
	if gone(g.Voicemail) {
		g.Voicemail = ""
	}
	return g, ok
}
