package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"bellwether/appliance/lab/simulate"
	"bellwether/media/webcall/balance"
	"bellwether/media/webcall/erlang"
)

// A comparison is the outcome of several methods in one scenario.
type comparison struct {
	simulate.Scenario
	Outcomes []simulate.Outcome `json:"outcomes"`
}

func (a *app) simulateLB() *cobra.Command {
	s := simulate.Scenario{Servers: 5, Rho: 0.9, Balancers: 1, Runs: 12, Duration: 500_000 * time.Second, Seed: 1}
	c := &cobra.Command{
		Use:         "lb",
		Short:       "Compare the policies of the web-call balancer",
		Annotations: runs(onNode | onPN),
		Long: "Simulate how evenly the web-call balancer spreads calls over servers that each serve one call at\n" +
			"a time, with each policy, and with counts that are ideal, polled, or polled and raised by 1 at each\n" +
			"redirect. Print a standard set of systems, or the one system that --servers, --rho, --balancers and\n" +
			"--share describe. Time is virtual; nothing is started.",
		Example: "  bellwether simulate lb\n  bellwether simulate lb --servers 8 --rho 0.8 --balancers 4 --share --json",
		Args:    exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			scenarios, methods, show := standardScenarios(s), standardMethods, a.printStandardComparisons
			if slices.ContainsFunc([]string{"servers", "rho", "balancers", "share"}, c.Flags().Changed) {
				scenarios, show = []simulate.Scenario{s}, a.printComparison
				methods = func(simulate.Scenario) []simulate.Method { return simulate.Methods() }
			}
			results, err := compareMethods(c.Context(), scenarios, methods)
			if err != nil {
				return err
			}
			if a.json {
				return a.print(results)
			}
			_, err = fmt.Fprintf(a.out, "Mean service %g s, a poll every %g s. Runs: %d of %.0f s, seed %d.\n"+
				"Variance is that of the servers' connections, averaged over time; lower is more even.\n",
				simulate.MeanService.Seconds(), simulate.PollInterval.Seconds(), s.Runs, s.Duration.Seconds(), s.Seed)
			if err != nil {
				return err
			}
			return show(results)
		},
	}
	f := c.Flags()
	f.IntVar(&s.Servers, "servers", s.Servers, fmt.Sprintf("`NUMBER` of servers, at most %d", simulate.MaxServers))
	f.Float64Var(&s.Rho, "rho", s.Rho, "`UTILISATION` of the servers, above 0 and below 1")
	f.IntVar(&s.Balancers, "balancers", s.Balancers, fmt.Sprintf("`NUMBER` of balancers, at most %d", simulate.MaxBalancers))
	f.BoolVar(&s.Share, "share", false, "balancers count each other's redirects")
	f.IntVar(&s.Runs, "runs", s.Runs, fmt.Sprintf("`NUMBER` of runs, at most %d", simulate.MaxRuns))
	f.DurationVar(&s.Duration, "duration", s.Duration,
		fmt.Sprintf("virtual `TIME` of a run, %gh to %gh", simulate.MinDuration.Hours(), simulate.MaxDuration.Hours()))
	f.Uint64Var(&s.Seed, "seed", s.Seed, "`NUMBER` that seeds the random draws")
	return c
}

// standardScenarios returns systems with one balancer, then systems with four
// that do not share, with the runs, duration and seed of s.
func standardScenarios(s simulate.Scenario) []simulate.Scenario {
	var scenarios []simulate.Scenario
	add := func(balancers, servers int, rhos ...float64) {
		for _, rho := range rhos {
			s.Balancers, s.Servers, s.Rho = balancers, servers, rho
			scenarios = append(scenarios, s)
		}
	}
	add(1, 3, .3, .7, .95)
	add(1, 5, .3, .5, .9, .95)
	add(4, 5, .3, .7, .9)
	return scenarios
}

func standardMethods(s simulate.Scenario) []simulate.Method {
	if s.Balancers == 1 {
		return simulate.Methods()
	}
	return []simulate.Method{
		{Policy: balance.LeastConnection, Update: simulate.PollPlusOne},
		{Policy: balance.WeightedRandom, Update: simulate.PollPlusOne},
	}
}

// compareMethods validates every scenario before the first is simulated.
func compareMethods(
	ctx context.Context, scenarios []simulate.Scenario, methods func(simulate.Scenario) []simulate.Method,
) ([]comparison, error) {
	for _, s := range scenarios {
		if err := s.Validate(); errors.Is(err, erlang.ErrUnstable) {
			return nil, usagef("%v and grows without bound; keep --rho below 1", err)
		} else if err != nil {
			return nil, usagef("%v", err)
		}
	}
	results := make([]comparison, len(scenarios))
	for i, s := range scenarios {
		results[i].Scenario = s
		for _, m := range methods(s) {
			o, err := simulate.Balancing(ctx, s, m)
			if err != nil {
				return nil, err
			}
			results[i].Outcomes = append(results[i].Outcomes, o)
		}
	}
	return results, nil
}

func (a *app) printStandardComparisons(results []comparison) error {
	heads := []string{"SERVERS", "RHO"}
	for _, m := range simulate.Methods() {
		head := string(m.Update)
		if m.Update == simulate.PollPlusOne {
			head = "+1 " + string(m.Policy)
		}
		heads = append(heads, strings.ToUpper(head))
	}
	one := a.table(a.out, heads...)
	four := a.table(a.out, "SERVERS", "RHO", "POLICY", "VARIANCE", "MEAN WAIT")
	for _, r := range results {
		system := []any{fmt.Sprint(r.Servers), fmt.Sprintf("%.2f", r.Rho)}
		if r.Balancers > 1 {
			for _, o := range r.Outcomes {
				four.add(slices.Concat(system, []any{string(o.Policy), varianceCell(o), waitCell(o)})...)
			}
			continue
		}
		for _, o := range r.Outcomes {
			system = append(system, varianceCell(o))
		}
		one.add(system...)
	}
	if err := a.printTitled("Variance with one balancer (IDEAL and POLL are least-connection):", one); err != nil {
		return err
	}
	return a.printTitled("Four balancers that do not share their +1:", four)
}

func (a *app) printComparison(results []comparison) error {
	r := results[0]
	t := a.table(a.out, "POLICY", "COUNTS", "VARIANCE", "MEAN WAIT")
	for _, o := range r.Outcomes {
		t.add(string(o.Policy), string(o.Update), varianceCell(o), waitCell(o))
	}
	title := fmt.Sprintf("Servers: %d, rho %g. Balancers: %d", r.Servers, r.Rho, r.Balancers)
	switch {
	case r.Balancers == 1:
	case r.Share:
		title += ", which share their +1"
	default:
		title += ", which do not share their +1"
	}
	return a.printTitled(title+".", t)
}

func (a *app) printTitled(title string, t *table) error {
	if _, err := fmt.Fprintf(a.out, "\n%s\n", title); err != nil {
		return err
	}
	return t.end()
}

func varianceCell(o simulate.Outcome) string { return fmt.Sprintf("%.3f", o.Variance) }

func waitCell(o simulate.Outcome) string { return fmt.Sprintf("%.1f s", o.MeanWait) }
