package backend

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/hours"
	"bellwether/cscf/service/vet"
	"bellwether/cscf/sipmsg"
	"bellwether/media/mediaserver/email"
)

// WebCalls returns the web-call proxies with their calls, and the agents.
func (s *Backend) WebCalls(ctx context.Context) (api.WebCallStatus, error) {
	open := s.MissedOpen()
	status := s.cfg.Monitor.WebCalls(ctx)
	status.MissedOpen = open
	return status, nil
}

// EndWebCall is that of api.Client.
func (s *Backend) EndWebCall(ctx context.Context, callID string) (api.WebCallStatus, error) {
	ended := s.cfg.Monitor.EndWebCall(ctx, callID)
	switch {
	case len(ended.Calls) > 0 || ended.Silent > 0:
	case len(ended.Proxies) == 0:
		return ended, api.Errorf(api.Unavailable, "this node knows of no webcall worker").Advise("see bellwether worker list")
	case callID != api.AllWebCalls:
		return ended, api.Errorf(api.NotFound, "there is no web call %.64q", callID).Advise("see bellwether webcall status")
	}
	return ended, nil
}

// AgentGroups lists the agent groups, by name.
func (s *Backend) AgentGroups(context.Context) ([]api.AgentGroup, error) {
	all := []api.AgentGroup{}
	for _, g := range s.cfg.Controller.State().AgentGroups() {
		all = append(all, api.AgentGroup(s.call().WithoutLapsedAgents(g)))
	}
	return all, nil
}

// AgentGroup returns one agent group.
func (s *Backend) AgentGroup(_ context.Context, name string) (api.AgentGroup, error) {
	g, ok := s.cfg.Controller.State().AgentGroup(name)
	if !ok {
		return api.AgentGroup{}, api.Errorf(api.NotFound, "there is no agent group %.64q", name).
			Advise("list the groups with 'bellwether webcall group list'")
	}
	return api.AgentGroup(s.call().WithoutLapsedAgents(g)), nil
}

// PutAgentGroup stores a group, and returns when the proxies have the group. The check
// for an existing group is not atomic with the write: of two concurrent adds the later wins.
func (s *Backend) PutAgentGroup(ctx context.Context, g api.AgentGroup, replace bool) error {
	return s.putAgentGroup(ctx, g, replace, vet.Rule{})
}

func (s *Backend) putAgentGroup(ctx context.Context, g api.AgentGroup, replace bool, rule vet.Rule) error {
	g, _, err := checkAgentGroup(s.cfg.Controller.State(), g, rule)
	if err != nil {
		return err
	}
	put := s.putMarked(state.AgentGroup(g), true)
	what := "webcall group add"
	if _, exists := s.cfg.Controller.State().AgentGroup(g.Name); exists {
		if !replace {
			return api.Errorf(api.Conflict, "agent group %s already exists", g.Name).
				Advise("see 'bellwether webcall group show " + g.Name + "', or give --replace")
		}
		what += " --replace"
	}
	if err := s.Propose(context.WithoutCancel(ctx), put); err != nil {
		return err
	}
	optional := ""
	if g.Confirm {
		optional = ", confirm"
	}
	if g.AllKeys {
		optional += ", all keys"
	}
	for _, field := range [][2]string{
		{"voicemail", g.Voicemail}, {"e-mail", strings.Join(g.Email, " ")}, {"hours", g.Hours}, {"closed days", g.ClosedDays}, {"time zone", g.Timezone},
	} {
		if field[1] != "" {
			optional += ", " + field[0] + " " + field[1]
		}
	}
	s.Record(ctx, what, g.Name, fmt.Sprintf(
		"%s, presence %t, direct %t, calls per agent %d, ring %ds, wrap-up %ds, max queue %d, max wait %ds%s: %s",
		g.Strategy, g.Presence, g.Direct, g.CallsPerAgent, g.RingSeconds, g.WrapUpSeconds, g.MaxQueue, g.WaitSeconds,
		optional, strings.Join(g.Agents, " ")))
	return nil
}

// RemoveAgentGroup deletes a group.
func (s *Backend) RemoveAgentGroup(ctx context.Context, name string) error {
	if _, err := s.AgentGroup(ctx, name); err != nil {
		return err
	}
	if err := s.Propose(context.WithoutCancel(ctx), state.RemoveAgentGroup(name)); err != nil {
		return err
	}
	s.Record(ctx, "webcall group remove", name, "")
	return nil
}

// checkAgentGroup returns g with complete URIs, and the command that stores the group.
func checkAgentGroup(st *state.State, g api.AgentGroup, rule vet.Rule) (api.AgentGroup, state.Command, error) {
	agents := make([]string, len(g.Agents))
	for i, text := range g.Agents {
		var err error
		if agents[i], err = agentURI(text); err != nil {
			return g, state.Command{}, err
		}
	}
	g.Agents = agents
	if g.Voicemail != "" {
		uri, err := agentURI(g.Voicemail)
		if err != nil {
			return g, state.Command{}, api.Errorf(api.Invalid, "the voicemail is not a plain SIP URI with a host").
				Advise("write one such as sip:1000@pbx.example.org")
		}
		g.Voicemail = uri
	}
	g.Email = slices.Compact(slices.Sorted(slices.Values(strings.Fields(strings.Join(g.Email, " ")))))
	for _, address := range g.Email {
		if err := email.CheckAddress(address); err != nil {
			return g, state.Command{}, api.Errorf(api.Invalid, "%v", err)
		}
	}
	g.Hours, g.Timezone, g.ClosedDays = joinLines(g.Hours), hours.ZoneName(joinLines(g.Timezone)), joinLines(g.ClosedDays)
	if _, err := hours.Parse(g.Hours, g.Timezone, g.ClosedDays); err != nil {
		return g, state.Command{}, api.Errorf(api.Invalid, "%v", err)
	}
	old, _ := st.AgentGroup(g.Name)
	if err := rule.Check(hours.CheckZone(g.Timezone), old.Timezone); err != nil {
		return g, state.Command{}, api.Errorf(api.Invalid, "%v", err)
	}
	put, err := state.AgentGroup(g).Put()
	if err != nil {
		return g, put, refused(err)
	}
	return g, put, nil
}

// joinLines makes one line of a pasted list.
func joinLines(text string) string {
	return strings.Join(strings.Fields(strings.NewReplacer("\r", "", "\n", "; ").Replace(strings.TrimSpace(text))), " ")
}

// agentURI returns an agent's SIP or SIPS URI (RFC 3261 §19.1); user@host is
// completed to sip:user@host. An error never quotes what may be a password.
func agentURI(text string) (string, error) {
	const example = "write a SIP URI, such as sip:1001@pbx.example.org"
	scheme, rest, _ := strings.Cut(text, ":")
	if !strings.EqualFold(scheme, "sip") && !strings.EqualFold(scheme, "sips") {
		scheme, rest = "sip", text
		if !strings.Contains(text, "@") {
			rest = ""
		}
	}
	if strings.Count(rest, "@") > 1 {
		return "", api.Errorf(api.Invalid, "an agent has more than one @").Advise("give each agent separately")
	}
	if user, host, ok := strings.Cut(rest, "@"); ok && strings.Contains(user, ":") {
		return "", api.Errorf(api.Invalid, "the agent at %.80q has a password, or a scheme other than sip and sips", host).
			Advise(example)
	}
	u, err := sipmsg.ParseURI(scheme + ":" + rest)
	switch {
	case rest == "", err == nil && strings.Trim(u.Host, "0123456789") == "": // sip:1001 parses as a host
		return "", api.Errorf(api.Invalid, "agent %.80q is not a SIP URI with a host", text).Advise(example)
	case err != nil:
		return "", api.Errorf(api.Invalid, "agent %.80q is not a valid SIP URI", text).Advise(example)
	case u.Headers != "":
		u.Headers = ""
		return "", api.Errorf(api.Invalid, "agent %.80q has URI headers", u.String()).Advise("leave out the ? and what follows")
	}
	return u.String(), nil
}
