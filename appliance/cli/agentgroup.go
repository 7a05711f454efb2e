package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

const agentGroupArg = "the NAME of an agent group, such as sales"

func (a *app) agentGroups() *cobra.Command {
	c := group("group", "Manage the groups of agents that visitors may call", nil,
		a.agentGroupAdd(), a.agentGroupShow(), a.agentGroupRemove())
	return plural(c, "groups", a.agentGroupList())
}

func (a *app) agentGroupAdd() *cobra.Command {
	g, replace := api.NewAgentGroup(""), false
	times := []struct {
		flag, usage string
		seconds     *int
		value       time.Duration
	}{
		{flag: "ring", usage: "`TIME` that an agent rings before the next is tried", seconds: &g.RingSeconds},
		{flag: "wrap-up", usage: "`TIME` that an agent gets between two calls", seconds: &g.WrapUpSeconds},
		{flag: "max-wait", usage: "`TIME` after which an unanswered call is abandoned", seconds: &g.WaitSeconds},
	}
	c := &cobra.Command{
		Use: "add NAME --agent URI", Short: "Add or replace an agent group", Args: exactly(agentGroupArg),
		Long: "Add a group of SIP agents that visitors of a web page may call. An agent is a SIP URI;\n" +
			"1001@pbx.example.org means sip:1001@pbx.example.org. With --replace the whole group is replaced, and\n" +
			"a flag that is left out has its default.\n\n" +
			"The strategy picks the agent:\n" +
			"  longest-idle  the agent who has been free for the longest time\n" +
			"  round-robin   each agent in turn\n" +
			"  linear        the first free agent of the list\n" +
			"  ring-all      all free agents ring, and the first to answer gets the call",
		Example: "  bellwether webcall group add sales --agent 1001@pbx.example.org\n" +
			"  bellwether webcall group add sales --replace --strategy ring-all \\\n" +
			"    --agent 1001@pbx.example.org --agent 1002@pbx.example.org",
		SuggestFor:        []string{"put", "set", "edit", "change"},
		ValidArgsFunction: a.completed(agentGroupNames),
		RunE: a.askWithin(changeIn, func(ctx context.Context, c *api.Client, args []string) error {
			g.Name = args[0]
			if len(g.Agents) == 0 {
				return usagef("the group has no agent; give --agent for each, such as --agent sip:1001@pbx.example.org")
			}
			if !slices.Contains(api.Strategies(), g.Strategy) {
				return usagef("--strategy is %q; write one of %s", g.Strategy, strings.Join(api.Strategies(), ", "))
			}
			for _, t := range times {
				if t.value < 0 || t.value%time.Second != 0 {
					return usagef("--%s is %v; write whole seconds or minutes, such as 20s", t.flag, t.value)
				}
				*t.seconds = int(t.value / time.Second)
			}
			if err := c.PutAgentGroup(ctx, g, replace); err != nil {
				return err
			}
			if a.json {
				stored, err := c.AgentGroup(ctx, g.Name) // with complete URIs
				if err != nil {
					return err
				}
				return a.print(stored)
			}
			_, err := fmt.Fprintf(a.out, "agent group %s is stored, with %d agent%s\n", clean(g.Name), len(g.Agents), ending(len(g.Agents)))
			return err
		}),
	}
	f := c.Flags()
	f.StringArrayVar(&g.Agents, "agent", nil, "SIP `URI` of an agent; once for each agent")
	f.StringVar(&g.Strategy, "strategy", g.Strategy, "`STRATEGY` that picks the agent")
	f.BoolVar(&g.Presence, "presence", false, "subscribe to the agents' presence, and call only available agents")
	f.BoolVar(&g.Direct, "direct", false, "let a page call one agent of the group by URI")
	f.IntVar(&g.CallsPerAgent, "calls-per-agent", g.CallsPerAgent, "`NUMBER` of concurrent calls per agent")
	f.IntVar(&g.MaxQueue, "max-queue", g.MaxQueue, "`NUMBER` of callers who may wait; 0: no queue")
	f.StringVar(&g.Voicemail, "voicemail", "", "SIP `URI` of a mailbox that takes the calls that no agent takes")
	f.BoolVar(&replace, "replace", false, "replace a group of the same name")
	for i := range times {
		t := &times[i]
		f.DurationVar(&t.value, t.flag, time.Duration(*t.seconds)*time.Second, t.usage)
	}
	// Registration fails only for a flag that does not exist.
	_ = c.RegisterFlagCompletionFunc("strategy", cobra.FixedCompletions(api.Strategies(), cobra.ShellCompDirectiveNoFileComp))
	for _, flag := range []string{"agent", "calls-per-agent", "max-queue", "ring", "wrap-up", "max-wait", "voicemail"} {
		_ = c.RegisterFlagCompletionFunc(flag, cobra.NoFileCompletions)
	}
	return c
}

func (a *app) agentGroupList() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the agent groups", Args: exactly(),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: show(a, func(ctx context.Context, c *api.Client, _ []string) ([]api.AgentGroup, error) {
			return c.AgentGroups(ctx)
		}, a.printAgentGroups),
	}
}

func (a *app) printAgentGroups(groups []api.AgentGroup) error {
	if len(groups) == 0 {
		_, err := fmt.Fprintf(a.out, "There is no agent group; %s.\n", adviseAgentGroup)
		return err
	}
	t := a.table(a.out, "GROUP", "AGENTS", "STRATEGY", "PRESENCE", "DIRECT", "RING", "MAX QUEUE", "MAX WAIT").
		spared("DIRECT", "RING", "MAX WAIT").keyed("GROUP")
	for _, g := range groups {
		t.add(g.Name, len(g.Agents), g.Strategy, yes(g.Presence), yes(g.Direct), flagTime(g.RingSeconds), g.MaxQueue, flagTime(g.WaitSeconds))
	}
	return t.end()
}

func (a *app) agentGroupShow() *cobra.Command {
	return &cobra.Command{
		Use: "show NAME", Short: "Show an agent group", Args: exactly(agentGroupArg),
		ValidArgsFunction: a.completed(agentGroupNames),
		RunE: show(a, func(ctx context.Context, c *api.Client, args []string) (api.AgentGroup, error) {
			return c.AgentGroup(ctx, args[0])
		}, a.printAgentGroup),
	}
}

func (a *app) printAgentGroup(g api.AgentGroup) error {
	var out strings.Builder
	row := func(label string, value any) { fmt.Fprintf(&out, "%-17s%s\n", label, clean(fmt.Sprint(value))) }
	row("Group", g.Name)
	label := "Agents"
	for _, agent := range g.Agents {
		row(label, agent)
		label = ""
	}
	row("Strategy", g.Strategy)
	row("Presence", yes(g.Presence))
	row("Direct", yes(g.Direct))
	row("Calls per agent", g.CallsPerAgent)
	row("Ring", flagTime(g.RingSeconds))
	row("Wrap-up", flagTime(g.WrapUpSeconds))
	row("Max queue", g.MaxQueue)
	row("Max wait", flagTime(g.WaitSeconds))
	if g.Voicemail != "" {
		row("Voicemail", g.Voicemail)
	}
	_, err := a.out.WriteString(out.String())
	return err
}

func (a *app) agentGroupRemove() *cobra.Command {
	return &cobra.Command{
		Use: "remove NAME", Short: "Remove an agent group", Args: exactly(agentGroupArg),
		Long:              "Remove an agent group. Pages can no longer call the group. With --json the removed group is printed.",
		ValidArgsFunction: a.completed(agentGroupNames),
		RunE: a.askWithin(changeIn, func(ctx context.Context, c *api.Client, args []string) error {
			g, err := c.AgentGroup(ctx, args[0])
			if err != nil {
				return err
			}
			if err := c.RemoveAgentGroup(ctx, g.Name); err != nil {
				return err
			}
			if a.json {
				return a.print(g)
			}
			_, err = fmt.Fprintf(a.out, "agent group %s is removed\n", clean(g.Name))
			return err
		}),
	}
}

func agentGroupNames(ctx context.Context, c *api.Client, _ string) ([]string, error) {
	groups, err := c.AgentGroups(ctx)
	var names []string
	for _, g := range groups {
		names = append(names, g.Name)
	}
	return names, err
}

// flagTime writes seconds as a flag takes them: 20s, 90s or 10m.
func flagTime(seconds int) string {
	if seconds > 0 && seconds%60 == 0 {
		return fmt.Sprintf("%dm", seconds/60)
	}
	return fmt.Sprintf("%ds", seconds)
}
