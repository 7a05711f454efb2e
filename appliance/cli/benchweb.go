package cli

import (
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"bellwether/appliance/lab/bench/web"
)

func (a *app) benchWebCall() *cobra.Command {
	var calls int
	var d time.Duration
	c := &cobra.Command{
		Use: "webcall", Short: "Measure the CPU and memory of bridged web calls", Args: exactly(),
		Annotations: runs(onNode | onPN),
		Long: "Start one proxy, keep G.711 calls up between built-in visitors and an agent that echoes, and print\n" +
			"what they cost the proxy's worker process. The visitors take several times the proxy's CPU.",
		Example: "  bellwether bench webcall --calls 200 --json",
		RunE: func(c *cobra.Command, _ []string) error {
			if calls < 1 || calls > 2000 || d < time.Second {
				return usagef("--calls is %d and --for is %v; write 1 to 2000 calls, and at least 1s", calls, d)
			}
			self, err := os.Executable()
			if err != nil {
				return fmt.Errorf("find the program: %w", err)
			}
			ctx, _, progress, end := a.attended(c.Context())
			defer end()
			_, _ = fmt.Fprintf(progress, "Placing %d calls, and measuring for %v ...\n", calls, d)
			r, err := web.MeasureCost(ctx, self, calls, d)
			if err != nil {
				return err
			}
			if a.json {
				return a.print(r)
			}
			t := a.table(a.out, "CALLS", "CPU A CALL", "CALLS A CORE AT 70 %", "MEMORY A CALL", "PACKETS/S", "ANSWER")
			t.add(fmt.Sprint(r.Calls), fmt.Sprintf("%.3f %%", r.CPUPercent), fmt.Sprint(r.CallsPerCore),
				fmt.Sprintf("%.0f kB", r.KBPerCall), fmt.Sprintf("%.1f", r.PacketsPerSecond), fmt.Sprintf("%.0f ms", r.AnswerMSP50))
			return t.end()
		},
	}
	c.Flags().IntVar(&calls, "calls", 400, "`NUMBER` of calls")
	c.Flags().DurationVar(&d, "for", 10*time.Second, "measure for this `TIME`")
	return c
}

func (a *app) benchWebCallBalancer() *cobra.Command {
	var rates []float64
	var d time.Duration
	c := &cobra.Command{
		Use: "webcall-lb", Short: "Measure how the balancer's policies spread web calls", Args: exactly(),
		Annotations: runs(onNode | onPN),
		Long: "Start three proxies, and send Poisson calls that last 2 s on average through one balancer, at each\n" +
			"rate with each policy. Print the variance of the proxies' connections and the mean delay until the\n" +
			"answer. The calls have no media.",
		Example: "  bellwether bench webcall-lb --rate 2,40 --for 20s --json",
		RunE: func(c *cobra.Command, _ []string) error {
			for _, rate := range rates {
				if valid := rate >= 0.1 && rate <= 500; !valid || d < time.Second {
					return usagef("--rate is %g and --for is %v; write 0.1 to 500 calls a second, and at least 1s", rate, d)
				}
			}
			self, err := os.Executable()
			if err != nil {
				return fmt.Errorf("find the program: %w", err)
			}
			ctx, _, progress, end := a.attended(c.Context())
			defer end()
			_, _ = fmt.Fprintf(progress, "Calling for %v at each of %d rates with each policy ...\n", d, len(rates))
			all, err := web.MeasureSpread(ctx, self, rates, d)
			if err != nil {
				return err
			}
			if a.json {
				return a.print(all)
			}
			t := a.table(a.out, "CALLS/S", "POLICY", "CALLS", "FAILED", "VARIANCE", "MEAN ANSWER DELAY")
			for _, s := range all {
				t.add(fmt.Sprint(s.Rate), string(s.Policy), fmt.Sprint(s.Calls), fmt.Sprint(s.Failed), fmt.Sprintf("%.2f", s.Variance), fmt.Sprintf("%.1f ms", s.AnswerMS))
			}
			return t.end()
		},
	}
	c.Flags().Float64SliceVar(&rates, "rate", []float64{3, 50}, "`NUMBERS` of calls a second")
	c.Flags().DurationVar(&d, "for", 15*time.Second, "`TIME` of each run")
	return c
}
