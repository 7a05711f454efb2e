// Command bellwether is a SIP/IMS core that runs as a cluster: a node of it,
// its command line and its demo.
//
// It only joins the command line to the processes; each of them documents what
// it does and how it fails.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"syscall"

	"bellwether/appliance/cli"
	"bellwether/appliance/lab/bench"
	"bellwether/appliance/lab/bench/scale"
	"bellwether/appliance/lab/demo"
	"bellwether/appliance/lab/drill"
	"bellwether/appliance/node"
	"bellwether/appliance/sys/supervisor"
	"bellwether/controller/machine/size"
	"bellwether/media/mediaserver/ivr/prompt"
	"bellwether/media/relay/transcode"
	"bellwether/tui/app"
)

// version is set by the linker.
var version = "development"

func main() {
	size.Measure()
	transcode.UseChildProcess()
	prompt.UseInstalled()
	at := func(file string) *node.Node { return &node.Node{Version: version, File: file, Log: os.Stderr} }
	os.Exit(cli.Main(cli.Hooks{
		Version: version,
		Node:    func(ctx context.Context, file string) error { return at(file).Run(ctx) },
		Front:   func(ctx context.Context, file string) error { return at(file).Front(ctx) },
		Worker:  func(ctx context.Context, file string) error { return at(file).Worker(ctx) },
		Console: func(ctx context.Context, file string) error { return at(file).Console(ctx) },
		Demo:    runDemo,
		Drill:   runDrill,
		Bench:   runBench,
		Scale:   runScale,

		Supervise: supervisor.RunCommand,

		ScaleRestart: scale.Restart,

		DrillGuard: drill.Guard,
	}))
}

func runDemo(ctx context.Context, o cli.DemoOptions) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find the program: %w", err)
	}
	run := demo.Run
	if o.Chaos {
		run = demo.Chaos
	} else if o.Office {
		run = demo.Office
	}
	opts := demo.Options{Binary: self, For: o.For, JSON: o.JSON, Plain: o.Plain, Keep: o.Keep, Out: o.Out, Err: o.Err,
		Chaos: demo.Havoc{Kills: o.Kills, Kinds: o.Kinds, Load: o.Load, Seed: o.Seed}}
	if o.TUI {
		opts.Screen = func(ctx context.Context, s demo.Session) error {
			return app.Run(ctx, app.Config{Client: s.Admin, Aside: s.Figures, WebPage: s.WebPage, Demo: s.Nodes,
				Drill: cli.Rehearse(runDrill, s.ConfigFile, "", s.Admin), CommandLine: cli.CommandLine()})
		}
	}
	err = run(ctx, opts)
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

func runBench(ctx context.Context, o cli.BenchOptions) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find the program: %w", err)
	}
	r, err := bench.Run(ctx, bench.Options{Binary: self, Kind: bench.Kind(o.Kind), Rate: o.Rate, For: o.For, Users: o.Users,
		Isolation: o.Isolation, Nodes: o.Nodes, Err: o.Err})
	if err != nil {
		return err
	}
	return r.Print(o.Out, o.JSON)
}

// guard starts the process that cleans up if this one is killed. end lets it go
// and waits for it.
func guard(args []string) (in io.Writer, end func(), err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, nil, fmt.Errorf("find the program: %w", err)
	}
	cmd := exec.Command(self, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // no interrupt at the terminal is for it
	pipe, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, nil, fmt.Errorf("start the guard of the drill: %w", err)
	}
	return pipe, func() {
		_ = pipe.Close()
		_ = cmd.Wait() // what it could not do the drill could not do either, and has said so
	}, nil
}

func runDrill(ctx context.Context, o cli.DrillOptions) error {
	guarded, end, err := guard(o.Guard)
	if err != nil {
		return err
	}
	defer end()
	r, err := drill.Run(ctx, drill.Options{Admin: o.Admin, Port: o.Port, Streams: o.Streams, Dir: o.Dir, Guarded: guarded, Say: func(format string, args ...any) {
		fmt.Fprintf(o.Err, format+"\n", args...)
	}})
	if err == nil || len(r.Switches) > 0 { // also where it could not be stored, or was interrupted
		err = errors.Join(err, drill.Print(o.Out, r, o.JSON))
	}
	if err != nil {
		return err
	}
	if !r.Passed() {
		return errors.New("the drill failed: see above for what was lost or not tested")
	}
	return nil
}

func runScale(ctx context.Context, o cli.ScaleOptions) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find the program: %w", err)
	}
	r, err := scale.Run(ctx, scale.Options{
		Users: o.Users, Dir: o.Dir,
		Restart: func(ctx context.Context, dir string) *exec.Cmd {
			return exec.CommandContext(ctx, self, append(slices.Clone(o.Restart), dir)...)
		},
		Say: func(format string, args ...any) { fmt.Fprintf(o.Err, format+"\n", args...) },
	})
	if err != nil {
		return err
	}
	return scale.Print(o.Out, r, o.JSON)
}
