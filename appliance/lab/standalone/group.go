package standalone

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/webproxy"
	"bellwether/appliance/sys/durable"
	"bellwether/controller/api"
)

// GroupFlags are the flags about the default group.
type GroupFlags struct {
	Agents []string
	Given  map[string]string // the others, by name
	// Apply returns a group with some of those.
	Apply func(g api.AgentGroup, flags map[string]string) (api.AgentGroup, error)
}

// complete gives extensions the domain of the PBX.
func (f GroupFlags) complete(cfg *config.Config) error {
	for i, agent := range f.Agents {
		if !strings.Contains(agent, "@") && cfg.WebCall.Server.HostPort != "" {
			f.Agents[i] = cfg.Agent(strings.TrimPrefix(agent, "sip:"))
		} else if !strings.ContainsAny(agent, "@:") {
			return UsageError(fmt.Sprintf("the agent %q has no host; add --server, or write sip:USER@HOST", agent))
		}
	}
	return nil
}

// store applies the flags that differ from those of earlier starts, so that a restart with the
// same command line undoes no edit.
func (f GroupFlags) store(ctx context.Context, admin *api.Client, dir string) error {
	file := filepath.Join(dir, "serve.json")
	var applied struct {
		Agents []string          `json:"agents"`
		Flags  map[string]string `json:"flags"`
	}
	text, _ := os.ReadFile(file)
	_ = json.Unmarshal(text, &applied) // without it, all flags apply
	changed, all := map[string]string{}, map[string]string{}
	maps.Copy(all, applied.Flags)
	for name, value := range f.Given {
		if before, ok := all[name]; !ok || before != value {
			changed[name], all[name] = value, value
		}
	}
	newAgents := len(f.Agents) > 0 && !slices.Equal(f.Agents, applied.Agents)
	if len(changed) == 0 && !newAgents {
		return nil
	}
	g, err := admin.AgentGroup(ctx, webproxy.DefaultGroup)
	if e, ok := errors.AsType[*api.Error](err); ok && e.Code == api.NotFound {
		g, changed = api.NewAgentGroup(webproxy.DefaultGroup, f.Agents...), f.Given
	} else if err != nil {
		return err
	}
	if applied.Flags = all; newAgents {
		g.Agents, applied.Agents = f.Agents, f.Agents
	}
	if len(g.Agents) == 0 {
		return errNoAgent
	}
	if g, err = f.Apply(g, changed); err != nil {
		return err
	}
	if err := admin.PutAgentGroup(ctx, g, true); err != nil {
		return err
	}
	text, _ = json.Marshal(applied) // of strings
	return durable.WriteFile(file, text, 0o600)
}
