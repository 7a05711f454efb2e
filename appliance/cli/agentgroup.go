package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"bellwether/controller/api"
)

const agentGroupArg = "the NAME of an agent group, such as sales"

func (a *app) agentGroups() *cobra.Command {
	c := group("group", "Manage the groups of agents that visitors may call", nil,
		a.agentGroupAdd(), a.agentGroupSet(), a.agentGroupShow(), a.agentGroupRemove())
	return plural(c, "groups", a.agentGroupList())
}

func (a *app) agentGroupAdd() *cobra.Command {
	var (
		agents  []string
		replace bool
		options func(api.AgentGroup) (api.AgentGroup, error)
	)
	c := &cobra.Command{
		Use: "add NAME --agent URI", Short: "Add or replace an agent group", Args: exactly(agentGroupArg),
		Annotations: runs(onNode | bySSH),
		Long: "Add a group of SIP agents that visitors of a web page may call. An agent is a SIP URI;\n" +
			"1001@pbx.example.org means sip:1001@pbx.example.org. With --replace the whole group is replaced, and\n" +
			"a flag that is left out has its default; 'bellwether webcall group set' changes only what is given.\n\n" +
			"The strategy picks the agent:\n" +
			"  longest-idle  the agent who has been free for the longest time\n" +
			"  round-robin   each agent in turn\n" +
			"  linear        the first free agent of the list\n" +
			"  ring-all      all free agents ring, and the first to answer gets the call",
		Example: "  bellwether webcall group add sales --agent 1001@pbx.example.org\n" +
			"  bellwether webcall group add support --agent 2001@pbx.example.org \\\n" +
			"    --hours \"mon-fri 09:00-17:00\" --timezone Europe/Berlin",
		SuggestFor:        []string{"put"},
		ValidArgsFunction: a.completed(agentGroupNames),
		RunE: a.askWithin(changeIn, func(ctx context.Context, c *api.Client, args []string) error {
			if len(agents) == 0 {
				return usagef("the group has no agent; give --agent for each, such as --agent sip:1001@pbx.example.org")
			}
			g, err := options(api.NewAgentGroup(args[0], agents...))
			if err != nil {
				return err
			}
			old, errOld := c.AgentGroup(ctx, g.Name)
			if err := a.storeAgentGroup(ctx, c, g, replace); err != nil || errOld != nil {
				return err
			}
			if kept, _ := options(old); len(resetOptions(kept, g)) > 0 { // the flags have passed
				a.warn("--replace has reset " + strings.Join(resetOptions(kept, g), ", ") + "; to change only what is given, use 'bellwether webcall group set'")
			}
			return nil
		}),
	}
	c.Flags().StringArrayVar(&agents, "agent", nil, "SIP `URI` of an agent; once for each agent")
	c.Flags().BoolVar(&replace, "replace", false, "replace a group of the same name")
	_ = c.RegisterFlagCompletionFunc("agent", cobra.NoFileCompletions) // the flag exists
	options = agentGroupFlags(c)
	return c
}

func (a *app) agentGroupSet() *cobra.Command {
	var (
		agents  []string
		options func(api.AgentGroup) (api.AgentGroup, error)
	)
	c := &cobra.Command{
		Use: "set NAME", Short: "Change an agent group", Args: exactly(agentGroupArg),
		Annotations: runs(onNode | bySSH),
		Long:        "Change an agent group. What is not given stays, and \"\" removes a text. --agent replaces the list of agents.",
		Example: "  bellwether webcall group set sales --ring 15s\n" +
			"  bellwether webcall group set default --agent 600 --calls-per-agent 20",
		SuggestFor:        []string{"edit", "change"},
		ValidArgsFunction: a.completed(agentGroupNames),
		RunE: a.askWithin(changeIn, func(ctx context.Context, c *api.Client, args []string) error {
			g, err := c.AgentGroup(ctx, args[0])
			if err != nil {
				return err
			}
			if agents != nil {
				g.Agents = agents
			}
			if g, err = options(g); err != nil {
				return err
			}
			return a.storeAgentGroup(ctx, c, g, true)
		}),
	}
	c.Flags().StringArrayVar(&agents, "agent", nil, "SIP `URI` of an agent; once for each agent")
	_ = c.RegisterFlagCompletionFunc("agent", cobra.NoFileCompletions) // the flag exists
	options = agentGroupFlags(c)
	c.Flags().VisitAll(func(f *pflag.Flag) { f.DefValue = zeroValues[f.Value.Type()] })
	return c
}

// zeroValues are the defaults that the help leaves out, by the type of a flag.
var zeroValues = map[string]string{"bool": "false", "int": "0", "duration": "0s", "stringArray": "[]", "stringSlice": "[]"}

func (a *app) storeAgentGroup(ctx context.Context, c *api.Client, g api.AgentGroup, replace bool) error {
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
}

// resetOptions returns the flags of the options in which a group differs from what it was, with the former values.
func resetOptions(was, now api.AgentGroup) (flags []string) {
	options := func(g api.AgentGroup) [][2]any {
		return [][2]any{
			{"strategy", g.Strategy}, {"presence", g.Presence}, {"direct", g.Direct}, {"calls-per-agent", g.CallsPerAgent},
			{"ring", flagTime(g.RingSeconds)}, {"wrap-up", flagTime(g.WrapUpSeconds)}, {"max-queue", g.MaxQueue}, {"max-wait", flagTime(g.WaitSeconds)},
			{"voicemail", g.Voicemail}, {"hours", g.Hours}, {"closed-days", g.ClosedDays}, {"timezone", g.Timezone},
			{"confirm", g.Confirm}, {"all-keys", g.AllKeys}, {"email", strings.Join(g.Email, ",")},
		}
	}
	for i, option := range options(was) {
		if option != options(now)[i] {
			flags = append(flags, fmt.Sprintf("--%s=%s", option[0], api.ShellQuote(fmt.Sprint(option[1]))))
		}
	}
	return flags
}

func (a *app) agentGroupList() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the agent groups", Args: exactly(),
		Annotations:       runs(onNode | bySSH),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: a.askWithin(lookIn, func(ctx context.Context, c *api.Client, _ []string) error {
			groups, err := c.AgentGroups(ctx)
			if err != nil {
				return err
			}
			if a.json {
				return a.print(groups)
			}
			status, _ := c.WebCalls(ctx) // the groups are listed without it
			return a.printAgentGroups(groups, status)
		}),
	}
}

func (a *app) availabilityTable(out *strings.Builder, groups []api.GroupAvailability) *table {
	t := a.table(out, "GROUP", "VISITORS SEE", "DETAIL")
	for _, g := range groups {
		t.add(g.Name, g.Availability, g.Detail())
	}
	return t
}

func (a *app) printAgentGroups(groups []api.AgentGroup, status api.WebCallStatus) error {
	if len(groups) == 0 {
		_, err := fmt.Fprintf(a.out, "There is no agent group; %s.\n", adviseAgentGroup)
		return err
	}
	t := a.table(a.out, "GROUP", "AGENTS", "STRATEGY", "PRESENCE", "DIRECT", "RING", "MAX QUEUE", "MAX WAIT", "VISITORS SEE").
		spared("DIRECT", "RING", "MAX WAIT").keyed("GROUP")
	for _, g := range groups {
		t.add(g.Name, len(g.Agents), g.Strategy, yes(g.Presence), yes(g.Direct), flagTime(g.RingSeconds), g.MaxQueue, flagTime(g.WaitSeconds),
			status.AvailabilityOf(g.Name).Availability)
	}
	return t.end()
}

func (a *app) agentGroupShow() *cobra.Command {
	return &cobra.Command{
		Use: "show NAME", Short: "Show an agent group", Args: exactly(agentGroupArg),
		Annotations:       runs(onNode | bySSH),
		Example:           "  bellwether webcall group show sales",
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
	row("Confirm", yes(g.Confirm))
	if g.AllKeys {
		row("All keys", yes(true))
	}
	row("Calls per agent", g.CallsPerAgent)
	row("Ring", flagTime(g.RingSeconds))
	row("Wrap-up", flagTime(g.WrapUpSeconds))
	row("Max queue", g.MaxQueue)
	row("Max wait", flagTime(g.WaitSeconds))
	for _, field := range [][2]string{
		{"Voicemail", g.Voicemail}, {"E-mail", strings.Join(g.Email, ", ")}, {"Hours", g.Hours}, {"Closed days", g.ClosedDays}, {"Time zone", g.Timezone},
	} {
		if field[1] != "" {
			row(field[0], field[1])
		}
	}
	_, err := a.out.WriteString(out.String())
	return err
}

func (a *app) agentGroupRemove() *cobra.Command {
	return &cobra.Command{
		Use: "remove NAME", Short: "Remove an agent group", Args: exactly(agentGroupArg),
		Annotations:       runs(onNode | bySSH),
		Long:              "Remove an agent group. Pages can no longer call the group. With --json the removed group is printed.",
		Example:           "  bellwether webcall group remove sales",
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
