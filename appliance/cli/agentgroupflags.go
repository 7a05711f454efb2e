package cli

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/cscf/service/hours"
)

// agentGroupFlags gives a command the options of an agent group, all but --agent. Once the
// flags are parsed, the result returns base with the options that were given, or a usage error.
func agentGroupFlags(c *cobra.Command) func(base api.AgentGroup) (api.AgentGroup, error) {
	g := api.NewAgentGroup("")
	var week, closedDays, email []string
	times := []struct {
		flag, usage string
		seconds     *int
		value       time.Duration
	}{
		{flag: "ring", usage: "`TIME` that an agent rings before the next is tried", seconds: &g.RingSeconds},
		{flag: "wrap-up", usage: "`TIME` that an agent gets between two calls", seconds: &g.WrapUpSeconds},
		{flag: "max-wait", usage: "`TIME` after which an unanswered call is abandoned", seconds: &g.WaitSeconds},
	}
	f := c.Flags()
	f.StringVar(&g.Strategy, "strategy", g.Strategy, "`STRATEGY` that picks the agent")
	f.BoolVar(&g.Presence, "presence", false, "subscribe to the agents' presence, and call only available agents")
	f.BoolVar(&g.Direct, "direct", false, "let a page call one agent of the group by URI")
	f.BoolVar(&g.Confirm, "confirm", false, "have an agent accept each call by pressing 1, so that no mailbox takes it")
	f.BoolVar(&g.AllKeys, "all-keys", false, "pass a visitor's * and # to the PBX, which must take them for no feature code")
	f.StringSliceVar(&email, "email", nil, "e-mail `ADDRESS` that gets the visitors' messages; repeatable")
	f.IntVar(&g.CallsPerAgent, "calls-per-agent", g.CallsPerAgent, "`NUMBER` of concurrent calls per agent")
	f.IntVar(&g.MaxQueue, "max-queue", g.MaxQueue, "`NUMBER` of callers who may wait; 0: no queue")
	f.StringVar(&g.Voicemail, "voicemail", "", "SIP `URI` of a mailbox that takes the calls that no agent takes")
	f.StringArrayVar(&week, "hours", nil, "opening `HOURS`, such as \"mon-fri 09:00-17:00; sat 10:00-12:00\"")
	f.StringVar(&g.Timezone, "timezone", "", "time `ZONE` of --hours and --closed-days, such as Europe/Berlin")
	f.StringArrayVar(&closedDays, "closed-days", nil, "`DATES` without service, such as 12-25,2027-08-01..2027-08-14")
	for i := range times {
		t := &times[i]
		f.DurationVar(&t.value, t.flag, time.Duration(*t.seconds)*time.Second, t.usage)
	}
	// Registration fails only for a flag that does not exist.
	_ = c.RegisterFlagCompletionFunc("strategy", cobra.FixedCompletions(api.Strategies(), cobra.ShellCompDirectiveNoFileComp))
	for _, flag := range []string{"calls-per-agent", "max-queue", "ring", "wrap-up", "max-wait", "voicemail", "hours", "timezone", "closed-days", "email"} {
		_ = c.RegisterFlagCompletionFunc(flag, cobra.NoFileCompletions)
	}
	return func(base api.AgentGroup) (api.AgentGroup, error) {
		g.Hours, g.ClosedDays = strings.Join(week, "; "), strings.Join(closedDays, ", ")
		if !slices.Contains(api.Strategies(), g.Strategy) {
			return base, usagef("--strategy is %q; write one of %s", g.Strategy, strings.Join(api.Strategies(), ", "))
		}
		for _, t := range times {
			if t.value < 0 || t.value%time.Second != 0 {
				return base, usagef("--%s is %v; write whole seconds or minutes, such as 20s", t.flag, t.value)
			}
			*t.seconds = int(t.value / time.Second)
		}
		setIfGiven(c, "strategy", &base.Strategy, g.Strategy)
		setIfGiven(c, "presence", &base.Presence, g.Presence)
		setIfGiven(c, "direct", &base.Direct, g.Direct)
		setIfGiven(c, "confirm", &base.Confirm, g.Confirm)
		setIfGiven(c, "all-keys", &base.AllKeys, g.AllKeys)
		setIfGiven(c, "email", &base.Email, email)
		setIfGiven(c, "calls-per-agent", &base.CallsPerAgent, g.CallsPerAgent)
		setIfGiven(c, "max-queue", &base.MaxQueue, g.MaxQueue)
		setIfGiven(c, "voicemail", &base.Voicemail, g.Voicemail)
		setIfGiven(c, "ring", &base.RingSeconds, g.RingSeconds)
		setIfGiven(c, "wrap-up", &base.WrapUpSeconds, g.WrapUpSeconds)
		setIfGiven(c, "max-wait", &base.WaitSeconds, g.WaitSeconds)
		setIfGiven(c, "hours", &base.Hours, g.Hours)
		setIfGiven(c, "timezone", &base.Timezone, g.Timezone)
		setIfGiven(c, "closed-days", &base.ClosedDays, g.ClosedDays)
		switch _, err := hours.Parse(base.Hours, base.Timezone, base.ClosedDays); {
		case errors.Is(err, hours.ErrNoZone):
			return base, usagef("--hours and --closed-days need a time zone; add such as --timezone Europe/Berlin")
		case err != nil:
			return base, usagef("%v", err)
		}
		return base, nil
	}
}

func setIfGiven[T any](c *cobra.Command, flag string, field *T, value T) {
	if c.Flags().Changed(flag) {
		*field = value
	}
}
