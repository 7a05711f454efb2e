// Package cli is the command line of bellwether.
//
// Commands that look at or change a running node use its admin API and nothing
// else; the processes of a node and the demo are hooks that the program gives,
// so this package starts none of them itself. Passwords become HA1 here, before they
// leave the process, and no command prints a secret.
//
// The exit code is 0 when all went well, 1 when something failed and 2 when
// the command line makes no sense; 78 of a node that its cluster refuses.
// An error is one line on standard error
// that says what is wrong and what to do (a configuration file or an import
// has one line for each fault), with --json one object. Results go to standard output: tables, whose
// cells hold no control characters, or with --json the API's own structs.
package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"bellwether/appliance/config"
	"bellwether/appliance/lab/standalone"
	"bellwether/appliance/ops/p2p"
	"bellwether/appliance/sys/supervisor"
	"bellwether/controller/api"
)

// Exit codes.
const (
	OK     = 0
	Failed = 1
	Usage  = 2
)

// DefaultConfig is the configuration that is used when none is named.
const DefaultConfig = "/etc/bellwether/bellwether.yaml"

// configVariable is the environment variable that names a configuration where
// no flag does.
const configVariable = "BELLWETHER_CONFIG"

const defaultSocket = "/run/bellwether/admin.sock"

// How long a command waits for the node: one that looks, one that changes
// something, and one that moves all subscribers.
const (
	lookIn   = 3 * time.Second
	changeIn = 30 * time.Second
	moveIn   = 10 * time.Minute
)

// Hooks are what the program does beside talking to a node.
// file is the path of a configuration.
type Hooks struct {
	Version string
	Node    func(ctx context.Context, file string) error
	Front   func(ctx context.Context, file string) error
	Worker  func(ctx context.Context, file string) error
	Console func(ctx context.Context, file string) error
	Demo    func(ctx context.Context, o DemoOptions) error
	Drill   func(ctx context.Context, o DrillOptions) error
	Bench   func(ctx context.Context, o BenchOptions) error
	Scale   func(ctx context.Context, o ScaleOptions) error

	// Supervise runs the command line in a process of its own; nil: a PN runs in this one.
	Supervise func(ctx context.Context, c supervisor.Command) (code int, err error)

	// ScaleRestart is what Scale starts in a process of its own.
	ScaleRestart func(dir string, out io.Writer) error

	// DrillGuard reads what a drill in another process tells it from in.
	DrillGuard func(ctx context.Context, admin *api.Client, in io.Reader) error
}

// DemoOptions are the flags of bellwether demo.
type DemoOptions struct {
	TUI    bool          // on the terminal that In and Out are
	Plain  bool          // no live line
	For    time.Duration // 0: until it is interrupted
	JSON   bool
	Keep   bool
	Office bool      // run the example of an office
	Chaos  bool      // break the cluster
	Kills  int       // that many times, of each kind; 0: for For
	Kinds  []string  // of faults; nil: all
	Load   string    // of the phones meanwhile
	Seed   uint64    // 0: any
	Out    io.Writer // results
	Err    io.Writer // progress and logs
}

// IO is what a command reads and writes.
type IO struct {
	In       io.Reader // a password is prompted for only if this is a terminal's *os.File
	Out, Err io.Writer
}

// Main runs the command line of this process and returns its exit code.
// The first SIGINT or SIGTERM ends the context of what runs, the next one the process.
func Main(h Hooks) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop)
	return Run(ctx, os.Args[1:], IO{os.Stdin, os.Stdout, os.Stderr}, h)
}

// Run runs one command line and returns its exit code.
func Run(ctx context.Context, args []string, stdio IO, h Hooks) int {
	return execute(ctx, args, stdio, h, nil)
}

func execute(ctx context.Context, args []string, stdio IO, h Hooks, client *api.Client) int {
	out := bufio.NewWriter(stdio.Out)
	a := &app{hooks: h, distant: client, in: stdio.In, out: out, err: stdio.Err, direct: stdio.Out}
	root := a.rootFor(args)
	root.SetArgs(args)
	root.SetIn(stdio.In)
	ran, err := root.ExecuteContextC(ctx)
	err = cmp.Or(err, a.giveBack(ran))
	if flushed := out.Flush(); err == nil && flushed != nil {
		err = fmt.Errorf("write the result: %w", flushed)
	}
	if code, reported := errors.AsType[childExit](err); reported {
		return int(code)
	}
	// A flag that is wrong ends the reading of the flags, maybe before this one.
	code := report(stdio.Err, err, a.json || slices.Contains(args, "--json"))
	if _, unfit := errors.AsType[supervisor.Unfit](err); unfit {
		return supervisor.UnfitCode
	}
	return code
}

// app is one run of the command line.
type app struct {
	hooks   Hooks
	distant *api.Client // of somebody who is not at this machine, see Remote; else nil
	in      io.Reader
	out     *bufio.Writer
	err     io.Writer
	direct  io.Writer // standard output without buffer, for what runs long

	config string
	socket string
	dir    string // of a PN; the commands of bellwether pn have a flag of their own
	json   bool
	wide   bool
	atPN   bool // the command asks a PN

	pnNames api.PNNames // see learnPNNames

	at   []string // controllers, where the cluster is reached from another machine
	pass string   // access file by which
}

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "bellwether",
		Short: "A SIP/IMS core that runs as a cluster of small machines",
		Long: "Bellwether is a SIP/IMS core (P-, I- and S-CSCF) that runs as a cluster of small machines.\n\n" +
			"Try it with bellwether demo. Make this machine a node with sudo bellwether setup, or without the package run one with bellwether node -c FILE.\n\n" +
			"At a terminal, lists are shortened to fit; with --wide, through a pipe and with --json they are complete.",
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          noSuchCommand,
		RunE:          a.welcome,
	}
	root.SetOut(a.out) // before cobra makes its own commands, which remember it
	root.SetErr(a.err)
	versionFlag(root, a.hooks.Version)
	root.SetFlagErrorFunc(flagError)
	f := root.PersistentFlags()
	if a.distant == nil {
		a.configFlag(root)
		f.StringVar(&a.socket, "socket", "", "`PATH` of the admin socket of a node or a PN (default: from the configuration)")
		a.dirFlag(root)
		f.StringSliceVar(&a.at, "cluster", nil, "connect to a remote cluster at `HOST[:PORT]` (default: from the access file)")
		f.StringVar(&a.pass, "access", "", "access `FILE` for a remote cluster; also $"+accessVariable)
	}
	f.BoolVar(&a.json, "json", false, "print JSON")
	f.BoolVar(&a.wide, "wide", false, "at a terminal, print lists whole, as into a pipe")
	root.AddCommand(
		a.accesses(), a.setup(), a.check(), a.supportBundle(), a.banner(),
		a.node(), a.hiddenProcess("front-process", a.hooks.Front), a.hiddenProcess("worker-process", a.hooks.Worker), a.hiddenProcess("console-process", a.hooks.Console),
		a.tui(), a.worker(), a.demo(), a.bench(), a.simulations(), a.drill(), a.drillGuard(), a.reload(), a.debug(),
		a.status(), a.eventRouters(), a.users(), a.calls(), a.callRecords(), a.webcall(), a.voicemail(), a.attendant(), a.pn(), a.subscribers(), a.filterCriteria(), a.trunks(), a.routes(), a.callers(), a.emergency(), a.ringGroups(), a.rooms(), a.openingHours(), a.hss(), a.sms(), a.bans(), a.controllers(), a.alarmCommands(), a.incidents(), a.audit(), a.settings(), a.backups(), a.recovery(), a.cluster(), a.configs(), a.console(), a.version(),
	)
	root.SetHelpCommand(help(root))
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	tidy(root)
	arrange(root)
	if a.distant != nil {
		confine(root)
	}
	narrow(root)
	tidyUsage(root)
	a.hideAtStandalone(root)
	return root
}

// client returns a client of the node, or the cluster, that the flags name.
func (a *app) client(c *cobra.Command) (*api.Client, error) {
	if a.distant != nil {
		return a.distant, nil
	}
	if file, err := a.remoteFile(c); err != nil {
		return nil, err
	} else if file != "" {
		return a.remote(file)
	}
	a.atPN = a.pnHome() != "" && (a.socket != "" || a.onlyPN(c) != "")
	if err := a.checkClusterCommand(c); err != nil {
		return nil, err
	}
	a.warnAtStandalone(c)
	if a.socket != "" {
		return api.New(a.socket), nil
	}
	if dir := a.onlyPN(c); dir != "" {
		return p2p.Client{Dir: dir}.Admin(c.Context())
	}
	socket, err := config.Socket(a.config)
	if err != nil && !c.Flags().Changed("config") && a.config == DefaultConfig {
		socket, err = defaultSocket, nil // a file that nobody named need not be there
		if demo := demoConfig(os.TempDir()); demo != "" && !exists(socket) {
			return nil, api.Errorf(api.Unreachable, "no node is running here, except those of a demo").Advise("to use these, export BELLWETHER_CONFIG=" + demo)
		}
		if serve := runningConfig(os.TempDir(), standalone.DirPattern); serve != "" && !exists(socket) {
			return nil, api.Errorf(api.Unreachable, "no node is running here, except that of webcall serve").Advise("to use it, export BELLWETHER_CONFIG=" + serve)
		}
	}
	var problems config.Problems
	if errors.As(err, &problems) {
		last := problems[len(problems)-1]
		last.What, last.Write = "so the node's admin socket is unknown", "fix the file, or name the node's socket with --socket"
		return nil, append(problems, last)
	}
	if err == nil && !exists(socket) {
		err = a.checkSuperseded()
	}
	if err != nil {
		return nil, err
	}
	return api.New(socket), nil
}

// demoConfig is the configuration of a node of a running demo, "" if there is none.
func demoConfig(dir string) string { return runningConfig(dir, "bellwether-demo-*") }

// runningConfig is the configuration of a running node under a directory that matches pattern.
func runningConfig(dir, pattern string) string {
	sockets, _ := filepath.Glob(filepath.Join(dir, pattern, "*", "run", "admin.sock"))
	for _, s := range sockets {
		c, err := net.Dial("unix", s) // a demo that was killed leaves its files
		if err != nil {
			continue
		}
		c.Close()
		return filepath.Join(filepath.Dir(filepath.Dir(s)), "bellwether.yaml")
	}
	return ""
}

// askWithin makes a command's function of one that asks the node.
func (a *app) askWithin(limit time.Duration, f func(ctx context.Context, c *api.Client, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		c, err := a.client(cmd)
		if err != nil {
			return err
		}
		defer c.Close()
		limit := limit
		if a.atPN {
			limit = max(limit, ringTimeout)
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), limit)
		defer cancel()
		return late(f(ctx, c, args), limit)
	}
}

// late says that the node took too long, where that is the error.
func late(err error, limit time.Duration) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return api.Errorf(api.Unavailable, "the node did not answer within %v", limit).Advise("check its log, then try again")
	}
	return err
}

// all reads a list page by page; each page must come in time.
func all[T any](ctx context.Context, limit time.Duration, page func(ctx context.Context, after string) (part []T, next string, err error)) ([]T, error) {
	list := []T{}
	for after := ""; ; {
		pctx, cancel := context.WithTimeout(ctx, limit)
		part, next, err := page(pctx, after)
		cancel()
		if err != nil {
			return nil, late(err, limit)
		}
		list = append(list, part...)
		if after = next; after == "" {
			return list, nil
		}
	}
}

func (a *app) version() *cobra.Command {
	return &cobra.Command{
		Use:         "version",
		Short:       "Print the version of this program and of the running node",
		Annotations: runs(onNode | bySSH | onPN),
		Args:        exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			v := struct {
				Program api.Version  `json:"program"`
				Node    *api.Version `json:"node"` // null: none answers
			}{Program: api.Version{Version: a.hooks.Version, Go: runtime.Version()}}
			if c, err := a.client(cmd); err == nil {
				defer c.Close()
				ctx, cancel := context.WithTimeout(cmd.Context(), time.Second)
				defer cancel()
				if n, err := c.Version(ctx); err == nil {
					v.Node = &n
				}
			}
			if a.json {
				return a.print(v)
			}
			fmt.Fprintf(a.out, "bellwether %s (%s)\n", v.Program.Version, v.Program.Go)
			if v.Node != nil {
				fmt.Fprintf(a.out, "node %s runs %s (%s)\n", clean(v.Node.Node), clean(v.Node.Version), clean(v.Node.Go))
			}
			return nil
		},
	}
}
