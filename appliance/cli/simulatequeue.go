package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"bellwether/appliance/lab/simulate"
	"bellwether/media/webcall/erlang"
)

func (a *app) simulateQueue() *cobra.Command {
	servers, lambda, mu := 5, 0.9, 0.5
	c := &cobra.Command{
		Use:         "queue",
		Short:       "Compare separate queues (M/M/1) with a shared one (M/M/c)",
		Annotations: runs(onNode | bySSH | onPN),
		Long: "Calculate queue lengths and waits for servers that each have a queue (M/M/1) and for servers that\n" +
			"share one (M/M/c). Arrivals are Poisson and service times exponential; nothing is started.",
		Example: "  bellwether simulate queue --servers 5 --lambda 0.9 --mu 0.5",
		Args:    exactly(),
		RunE: func(*cobra.Command, []string) error {
			q, err := simulate.Queueing(servers, lambda, mu)
			if errors.Is(err, erlang.ErrUnstable) {
				return usagef("%v and grows without bound; keep --lambda below --servers times --mu", err)
			}
			if err != nil {
				return usagef("%v; check --servers, --lambda and --mu", err)
			}
			if a.json {
				return a.print(q)
			}
			return a.printQueues(q)
		},
	}
	f := c.Flags()
	f.IntVar(&servers, "servers", servers, fmt.Sprintf("`NUMBER` of servers, at most %d", erlang.MaxServers))
	f.Float64Var(&lambda, "lambda", lambda, "`RATE` of arrivals a minute, at all servers together")
	f.Float64Var(&mu, "mu", mu, "`RATE` of calls that one server completes a minute")
	return c
}

func (a *app) printQueues(q simulate.Queues) error {
	_, err := fmt.Fprintf(a.out, "Servers: %d. Arrivals: %g a minute, %.6g for each server. Service: %g a minute each.\n\n",
		q.Servers, q.Lambda, q.Lambda/float64(q.Servers), q.Mu)
	if err != nil {
		return err
	}
	one, all := q.Separate, q.Shared
	decimal := func(f float64) string { return fmt.Sprintf("%.6f", f) }
	withSum := func(f, sum float64) string { return fmt.Sprintf("%.6f (sum %.6f)", f, sum) }
	t := a.table(a.out, "QUANTITY", fmt.Sprintf("%d SEPARATE M/M/1", q.Servers), fmt.Sprintf("SHARED M/M/%d", q.Servers))
	t.add("utilisation, rho", decimal(one.Rho), decimal(all.Rho))
	t.add("utilisation, 1 - P0", decimal(q.SeparateBusy), decimal(q.SharedBusy))
	t.add("P0, system empty", decimal(one.P0), decimal(all.P0))
	t.add("Lq, calls waiting", withSum(one.Lq, q.SeparateLqSum), decimal(all.Lq))
	t.add("L, calls in system", withSum(one.L, q.SeparateLSum), decimal(all.L))
	t.add("Wq, minutes waiting", decimal(one.Wq), decimal(all.Wq))
	t.add("W, minutes in system", decimal(one.W), decimal(all.W))
	t.add("P(wait)", decimal(one.PWait), decimal(all.PWait))
	if err := t.end(); err != nil {
		return err
	}
	_, err = fmt.Fprint(a.out, "\nA server is busy for the share rho of the time in both systems; 1 - P0 is the share in which\n"+
		"any server of a queue is busy. Proxies behind a redirect balancer do not share a queue.\n")
	return err
}
