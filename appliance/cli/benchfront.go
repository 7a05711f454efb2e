package cli

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"bellwether/appliance/lab/bench/relay"
)

const (
	relayCommand = "front-relay"
	relayRuns    = 3
)

func (a *app) benchFront() *cobra.Command {
	var messages int
	c := &cobra.Command{
		Use:         "front",
		Short:       "Compare a front with a bare datagram relay",
		Annotations: runs(onNode | onPN),
		Long: "Measure the CPU that a front uses to forward a datagram to a worker and one back to the phone,\n" +
			"alternating with a process that only reads and sends datagrams in batches.\n" +
			"It takes a few seconds and needs no node.",
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if messages < 1 {
				return usagef("--messages is %d; write how many are to be relayed, such as 200000", messages)
			}
			self, err := os.Executable()
			if err != nil {
				return fmt.Errorf("find the program: %w", err)
			}
			fmt.Fprintf(a.err, "Relaying %d messages, %d runs each ...\n", messages, relayRuns)
			r, err := relay.Measure(c.Context(), []string{self, "bench", relayCommand}, relayRuns, messages)
			if err != nil {
				return err
			}
			if a.json {
				return a.print(r)
			}
			t := a.table(a.out, fmt.Sprintf("A MESSAGE OF %d BYTES", r.Bytes), "CPU", "ALLOCATIONS", "RATIO")
			t.add("bare relay", fmt.Sprintf("%.1f µs", r.Floor.CPU), fmt.Sprintf("%.1f", r.Floor.Allocations), "1")
			t.add("front", fmt.Sprintf("%.1f µs", r.Front.CPU), fmt.Sprintf("%.1f", r.Front.Allocations), fmt.Sprintf("%.2f", r.Ratio))
			return t.end()
		},
	}
	c.Flags().IntVar(&messages, "messages", 200_000, "`NUMBER` of messages in each run")
	return c
}

// frontRelay is the process that bench front measures.
func (a *app) frontRelay() *cobra.Command {
	return &cobra.Command{Use: relayCommand, Annotations: runs(onNode | onPN), Hidden: true, Args: exactly("WHAT", "PHONE"),
		RunE: func(_ *cobra.Command, args []string) error { return relay.Serve(args[0], args[1], a.direct) },
	}
}
