package state_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"bellwether/controller/state"
)

func putAgentGroup(t *testing.T, g state.AgentGroup) state.Command {
	t.Helper()
	cmd, err := g.Put()
	if err != nil {
		t.Fatal(err)
	}
	return cmd
}

func TestAgentGroupsAreStoredReplacedAndRemoved(t *testing.T) {
	support := state.NewAgentGroup("support", "sip:2001@pbx.example.org")
	sales := state.NewAgentGroup("sales", "sip:1002@pbx.example.org", "sip:1001@pbx.example.org")
	s := apply(t, small(t), putAgentGroup(t, support), putAgentGroup(t, sales))
	if got, want := s.AgentGroups(), []state.AgentGroup{sales, support}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	sales.Strategy, sales.MaxQueue, sales.Presence = state.RingAll, 0, true
	s = apply(t, s, putAgentGroup(t, sales), state.RemoveAgentGroup("support"))
	if got, ok := s.AgentGroup("sales"); !ok || !reflect.DeepEqual(got, sales) {
		t.Errorf("got %+v, %v, want %+v", got, ok, sales)
	}
	if _, ok := s.AgentGroup("support"); ok || len(s.AgentGroups()) != 1 {
		t.Errorf("after the removal there are %+v", s.AgentGroups())
	}
}

func TestASettingThatIsNoAgentGroupIsNotListed(t *testing.T) {
	s := apply(t, small(t), state.Command{Set: &state.Set{Name: "webcall.group.broken", Value: "{"}})
	if _, ok := s.AgentGroup("broken"); ok || len(s.AgentGroups()) != 0 {
		t.Errorf("got %+v, want no group", s.AgentGroups())
	}
}

func TestInvalidAgentGroupsAreRefused(t *testing.T) {
	many := func(n, padding int) (agents []string) {
		for i := range n {
			agents = append(agents, fmt.Sprintf("sip:%d%s@pbx.example.org", i, strings.Repeat("x", padding)))
		}
		return agents
	}
	type group = state.AgentGroup
	for _, tt := range []struct {
		name   string
		change func(*group)
		want   string // "": accepted
	}{
		{"the most agents fit", func(g *group) { g.Agents = many(state.MaxAgents, 0) }, ""},
		{"there may be no queue and no wrap-up", func(g *group) { g.MaxQueue, g.WrapUpSeconds = 0, 0 }, ""},
		{"the name is empty", func(g *group) { g.Name = "" }, "name has 0 bytes"},
		{"the name is too long", func(g *group) { g.Name = strings.Repeat("x", 65) }, "more than 64"},
		{"the name has a space", func(g *group) { g.Name = "a b" }, "only letters, digits"},
		{"the strategy is unknown", func(g *group) { g.Strategy = "random" }, "not one of longest-idle"},
		{"there is no agent", func(g *group) { g.Agents = nil }, "number of agents is 0"},
		{"there are too many agents", func(g *group) { g.Agents = many(state.MaxAgents+1, 0) }, "number of agents is 65"},
		{"the agents exceed a setting", func(g *group) { g.Agents = many(state.MaxAgents, 100) }, "list fewer agents"},
		{"an agent is listed twice", func(g *group) { g.Agents = append(g.Agents, g.Agents[0]) }, "listed twice"},
		{"an agent has a control character", func(g *group) { g.Agents = []string{"sip:a\r\n@b"} }, "not plain printable"},
		{"an agent takes no call", func(g *group) { g.CallsPerAgent = 0 }, "calls per agent is 0"},
		{"an agent rings too long", func(g *group) { g.RingSeconds = 171 }, "not 1 to 170"},
		{"the wrap-up is negative", func(g *group) { g.WrapUpSeconds = -1 }, "not 0 to 600"},
		{"the queue is too long", func(g *group) { g.MaxQueue = 1001 }, "not 0 to 1000"},
		{"nobody may wait", func(g *group) { g.WaitSeconds = 0 }, "not 1 to 7200"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			g := state.NewAgentGroup("sales", "sip:1001@pbx.example.org")
			tt.change(&g)
			if _, err := g.Put(); (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v, want %q", err, tt.want)
			}
		})
	}
}

func TestOnlyOpeningHoursWaitForTheUpgrade(t *testing.T) {
	g := state.NewAgentGroup("sales", "sip:1001@pbx.example.org")
	versions := map[string]int{"n1": state.Version, "n2": 3}
	if cmd := putAgentGroup(t, g); cmd.CheckVersions(cmd.Since(), versions) != nil {
		t.Error("a group without hours is refused")
	}
	g.Timezone, g.ClosedDays = "UTC", "12-25"
	cmd := putAgentGroup(t, g)
	if err := cmd.CheckVersions(cmd.Since(), versions); err == nil || !strings.Contains(err.Text, "opening hours needs schema 4") {
		t.Errorf("got %v", err)
	}
}
