package frontproc

import (
	"context"

	"bellwether/controller/api"
)

// PutAgentGroup completes extensions with the domain of this node's PBX, or without one of the cluster.
func (s source) PutAgentGroup(ctx context.Context, g api.AgentGroup, replace bool) error {
	cfg := s.p.reloaded.Load()
	agents := make([]string, len(g.Agents))
	for i, agent := range g.Agents {
		agents[i] = cfg.Agent(agent)
	}
	g.Agents, g.Voicemail = agents, cfg.Agent(g.Voicemail)
	return s.Backend.PutAgentGroup(ctx, g, replace)
}

// atPBX is that of backend.Config.
func (p *Process) atPBX(agent string) string {
	if cfg := p.reloaded.Load(); cfg.WebCall.Server.HostPort != "" {
		return cfg.Agent(agent)
	}
	return agent
}
