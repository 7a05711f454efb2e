package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

// debug is for those who want to know what the program does.
func (a *app) debug() *cobra.Command {
	c := &cobra.Command{Use: "debug", Short: "Profile a node's CPU and memory"}
	c.AddCommand(a.profile())
	return c
}

func (a *app) profile() *cobra.Command {
	q := api.ProfileQuery{}
	var file string
	c := &cobra.Command{
		Use: "profile", Short: "Profile a process of the node, for go tool pprof", Args: exactly(),
		Annotations: runs(onNode | onPN),
		Example:     "  bellwether debug profile --process worker --for 20s\n  bellwether debug profile --kind heap --out heap.pprof",
		RunE: a.askWithin(time.Minute+changeIn, func(ctx context.Context, c *api.Client, _ []string) error {
			if err := q.Check(); err != nil {
				return &usageError{err.Error()}
			}
			file := cmp.Or(file, fmt.Sprintf("bellwether-%s-%s.pprof", q.Process, q.Kind))
			if q.Kind == "cpu" || q.Kind == "mutex" {
				fmt.Fprintf(a.err, "profiling the %s process for %v ...\n", q.Process, q.For)
			}
			p, err := c.Profile(ctx, q)
			if err != nil {
				return err
			}
			if a.json {
				return a.print(p)
			}
			if err := os.WriteFile(file, p.Data, 0o600); err != nil {
				return err
			}
			fmt.Fprintf(a.out, "%s: view it with go tool pprof -http=: %s\n", file, file)
			return nil
		}),
	}
	f := c.Flags()
	f.StringVar(&q.Process, "process", api.FrontProcess, "`PROCESS` of the node: front or worker; with isolation none, front is the whole node")
	f.StringVar(&q.Kind, "kind", "cpu", "`KIND` of profile: cpu, mutex, heap or goroutine")
	f.DurationVar(&q.For, "for", 10*time.Second, "`TIME` to profile the CPU or the locks, up to 1m")
	f.StringVar(&file, "out", "", "`FILE` to write (default bellwether-PROCESS-KIND.pprof)")
	return c
}
