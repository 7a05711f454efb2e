package node

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"bellwether/controller/backend"
)

// restartsFrom names, in the environment, the program that a service manager starts
// whenever the node has stopped.
const restartsFrom = "BELLWETHER_RESTARTS_FROM"

// restartSignal stops a node that a service manager starts again at once: RestartKillSignal of the unit.
const restartSignal = syscall.SIGINT

// watchRestart returns what reports, once the node stops, whether that is for a restart.
func watchRestart() (restarting func() bool) {
	received := make(chan os.Signal, 1)
	if os.Getenv(restartsFrom) != "" {
		signal.Notify(received, restartSignal)
	}
	return func() bool {
		signal.Stop(received) // which waits for the delivery
		return len(received) > 0
	}
}

// installation implements backend.Installation.
type installation struct {
	file    string
	config  string
	runs    string // version
	main    int    // process of the node
	seen    os.FileInfo
	version string // of seen
}

// installation returns nil where nobody would start the node again.
func (n *Node) installation(main int) backend.Installation {
	if file := os.Getenv(restartsFrom); file != "" {
		return &installation{file: file, config: n.File, runs: n.Version, main: main}
	}
	return nil
}

func (in *installation) Version(ctx context.Context) string {
	info, err := os.Stat(in.file)
	if err != nil {
		return ""
	}
	if in.seen == nil || !os.SameFile(info, in.seen) || !info.ModTime().Equal(in.seen.ModTime()) {
		out, err := in.run(ctx, "--version")
		if err != nil {
			return ""
		}
		in.seen, in.version = info, strings.TrimSpace(strings.TrimPrefix(out, "bellwether "))
	}
	if in.version == in.runs {
		return ""
	}
	return in.version
}

func (in *installation) Check(ctx context.Context) error {
	if out, err := in.run(ctx, "config", "check", "-c", in.config); err != nil {
		first, _, _ := strings.Cut(strings.TrimPrefix(out, "bellwether: "), "\n")
		return errors.New(cmp.Or(first, err.Error()))
	}
	return nil
}

func (in *installation) run(ctx context.Context, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	out, err := exec.CommandContext(ctx, in.file, args...).CombinedOutput()
	return string(out), err
}

func (in *installation) Restart() error { return syscall.Kill(in.main, restartSignal) }
