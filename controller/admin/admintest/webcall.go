package admintest

import (
	"context"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// WebCalls returns Web.
func (s *Source) WebCalls(context.Context) (api.WebCallStatus, error) { return s.Web, s.Err }

// EndWebCall returns the calls of Web that it would end.
func (s *Source) EndWebCall(_ context.Context, callID string) (api.WebCallStatus, error) {
	ended := s.Web
	ended.Calls = slices.DeleteFunc(slices.Clone(ended.Calls), func(c api.WebCall) bool { return callID != api.AllWebCalls && c.CallID != callID })
	return ended, s.Err
}

// CheckWebCalls finds an agent that fails unless no calls are placed.
func (s *Source) CheckWebCalls(_ context.Context, check api.WebCheck) ([]api.WebFinding, error) {
	agent := api.WebFinding{Proxy: "w1", What: "agent", Result: api.FindingFailed,
		Text: "1002@pbx.example.org has no registered phone (480 Temporarily Unavailable)", Do: "switch the phone on, and register it at the PBX"}
	if check.NoCalls {
		agent.Result, agent.Text, agent.Do = api.FindingSkipped, "no agent was called, as asked", ""
	}
	return []api.WebFinding{{Proxy: "w1", What: "registration", Result: api.FindingOK, Text: "sip:web@pbx.example.org is registered"}, agent}, s.Err
}

// AgentGroups lists Groups.
func (s *Source) AgentGroups(context.Context) ([]api.AgentGroup, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.Groups), s.Err
}

// AgentGroup finds a group in Groups.
func (s *Source) AgentGroup(_ context.Context, name string) (api.AgentGroup, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i, found := s.findGroup(name)
	if !found {
		return api.AgentGroup{}, s.or(noGroup(name))
	}
	return s.Groups[i], s.Err
}

// PutAgentGroup stores a group that the cluster state would accept. The agents' URIs
// are not parsed.
func (s *Source) PutAgentGroup(_ context.Context, g api.AgentGroup, replace bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, err := state.AgentGroup(g).Put(); err != nil {
		return s.or(api.Errorf(api.Invalid, "%v", err))
	}
	switch i, found := s.findGroup(g.Name); {
	case !found:
		s.Groups = slices.Insert(s.Groups, i, g)
	case replace:
		s.Groups[i] = g
	default:
		return s.or(api.Errorf(api.Conflict, "agent group %s already exists", g.Name))
	}
	return s.Err
}

// RemoveAgentGroup removes a group from Groups.
func (s *Source) RemoveAgentGroup(_ context.Context, name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	i, found := s.findGroup(name)
	if !found {
		return s.or(noGroup(name))
	}
	s.Groups = slices.Delete(s.Groups, i, i+1)
	return s.Err
}

func (s *Source) findGroup(name string) (int, bool) {
	return slices.BinarySearchFunc(s.Groups, name, func(g api.AgentGroup, name string) int {
		return strings.Compare(g.Name, name)
	})
}

func noGroup(name string) error { return api.Errorf(api.NotFound, "there is no agent group %q", name) }
