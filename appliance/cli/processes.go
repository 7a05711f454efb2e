package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"
)

func (a *app) node() *cobra.Command {
	run := a.process("node", a.hooks.Node)
	c := &cobra.Command{
		Use:        "node",
		Short:      "Run a node in the foreground; list, drain, remove nodes",
		Long:       "Run a node in the foreground. It notifies systemd when it is ready, reloads the\nconfiguration on SIGHUP and stops on SIGTERM.",
		Example:    "  bellwether node -c n1.yaml\n  bellwether node list",
		SuggestFor: []string{"run", "serve", "daemon"},
		Args:       noSuchCommand,
		RunE:       func(c *cobra.Command, _ []string) error { return run(c) },
	}
	c.AddCommand(a.nodeFailover(), a.nodeGiveback(), a.nodeDrain(), a.nodeResume(), a.nodeRemove(), a.nodeReplace())
	return plural(ofCluster(c), "nodes", a.nodeList())
}

// hiddenProcess is one that the supervisor of a node starts, and nobody else.
func (a *app) hiddenProcess(name string, hook func(context.Context, string) error) *cobra.Command {
	run := a.process(name, hook)
	return &cobra.Command{Use: name, Annotations: runs(onNode), Hidden: true, Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error { return run(c) }}
}

// process makes the function of a command that is a long-running process.
func (a *app) process(name string, run func(context.Context, string) error) func(*cobra.Command) error {
	return func(c *cobra.Command) error {
		if a.distant != nil {
			return usagef("%s works on the machine itself, not by SSH; write one of %s", c.CommandPath(), names(c))
		}
		if run == nil {
			return fmt.Errorf("this program has no %s; use a complete build of bellwether", name)
		}
		err := run(c.Context(), a.config)
		if c.Context().Err() != nil && errors.Is(err, context.Canceled) {
			return nil // it was asked to end
		}
		return err
	}
}

func (a *app) demo() *cobra.Command {
	var o DemoOptions
	var none, ring bool
	c := &cobra.Command{
		Use:         "demo",
		Short:       "Run three nodes here, with phones that call each other",
		Annotations: runs(onNode | onPN),
		Long: "Run a cluster of three nodes on 127.0.0.1, 127.0.0.2 and 127.0.0.3, with subscribers and\n" +
			"built-in phones that register and call each other. On a terminal it opens the terminal UI, in which\n" +
			"F fails the selected node over, B gives it back, K kills it and U restarts it. It ends when you quit.",
		Example: "  bellwether demo\n  bellwether demo --office\n  bellwether demo --no-tui --for 20s --json\n  bellwether demo --chaos --kills 100 --kinds worker --load standard --json",
		Args:    exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if a.hooks.Demo == nil {
				return errors.New("this program has no demo; use a complete build of bellwether")
			}
			if o.Chaos && o.Keep {
				return usagef("--chaos and --keep are mutually exclusive; leave one of them out")
			}
			if !o.Chaos && (o.Kills != 0 || o.Kinds != nil || o.Load != "" || o.Seed != 0) {
				return usagef("--kills, --kinds, --load and --seed are for --chaos; add it")
			}
			if o.Kills < 0 || o.Kinds != nil && o.Kills == 0 {
				return usagef("--kills is %d; write how many faults of each kind there are to be, such as 100", o.Kills)
			}
			if o.Kills > 0 && o.For > 0 {
				return usagef("--kills and --for are mutually exclusive; leave one of them out")
			}
			if o.For < 0 {
				return usagef("--for is %v; write how long to run, such as 20s", o.For)
			}
			if ring && (o.Chaos || o.Keep) {
				return usagef("--chaos and --keep are for the cluster; leave them out, or --p2p")
			}
			if o.Office && (ring || o.Chaos || o.Keep) {
				return usagef("--office takes none of --p2p, --chaos and --keep; leave them out, or --office")
			}
			if ring {
				return a.ringDemo(c.Context(), o.For, !none && !a.json && a.interactive())
			}
			ctx, out, err, end := a.attended(c.Context())
			defer end()
			o.JSON, o.Out, o.Err = a.json, out, err
			o.Plain, o.TUI = none, !none && !o.JSON && !o.Chaos && a.interactive()
			return a.hooks.Demo(ctx, o)
		},
	}
	c.Flags().BoolVar(&none, "no-tui", false, "print plain lines instead of the terminal UI")
	c.Flags().DurationVar(&o.For, "for", 0, "run for this `TIME`, such as 20s (default: until interrupted)")
	c.Flags().BoolVar(&o.Office, "office", false, "run the example of an office instead, to call with your own softphone")
	c.Flags().BoolVar(&ring, "p2p", false, "run a P2P-SIP ring of five PNs instead, cut one off, and kill two")
	c.Flags().BoolVar(&o.Keep, "keep", false, "leave the cluster running and print how to register a phone")
	c.Flags().BoolVar(&o.Chaos, "chaos", false, "kill worker processes and nodes at random, and print the impact")
	c.Flags().IntVar(&o.Kills, "kills", 0, "with --chaos: `NUMBER` of faults of each kind, one after the other, in place of --for")
	c.Flags().StringSliceVar(&o.Kinds, "kinds", nil, "with --kills: `KINDS` of faults of worker, node, leader, frozen, switch, none (default: all but none)")
	c.Flags().StringVar(&o.Load, "load", "", "with --chaos: `LOAD` of the phones, light or standard (50 registrations and 20 calls per second, 200 calls up, 20 ringing)")
	c.Flags().Uint64Var(&o.Seed, "seed", 0, "with --chaos: repeat the faults of the run with this `SEED`")
	return c
}

// attended is for a command that has nodes to stop and files to remove when it ends:
// a terminal that is closed, or a reader such as head that has enough, ends its
// context as an interruption does. end is to be called when it has cleaned up.
func (a *app) attended(ctx context.Context) (_ context.Context, out, err io.Writer, end func()) {
	ctx, cancel := context.WithCancel(ctx)
	stop := func() {}
	if !signal.Ignored(syscall.SIGHUP) { // as nohup has it
		ctx, stop = signal.NotifyContext(ctx, syscall.SIGHUP)
	}
	// SIGPIPE is caught, so that it does not end the process, and means nothing: it
	// comes also when a node has closed the connection of a phone.
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, syscall.SIGPIPE)
	return ctx, pipe{a.direct, cancel}, pipe{a.err, cancel}, func() {
		signal.Stop(caught)
		stop()
		cancel()
	}
}

// pipe is written to for a reader who may go away. gone is called then.
type pipe struct {
	io.Writer
	gone context.CancelFunc
}

func (p pipe) Write(b []byte) (int, error) {
	n, err := p.Writer.Write(b)
	if errors.Is(err, syscall.EPIPE) {
		p.gone()
	}
	return n, err
}
