package supervisor

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"

	"bellwether/controller/machine"
)

// The environment of a child.
const (
	supervised = "BELLWETHER_SUPERVISED"
	lastExit   = "BELLWETHER_LAST_EXIT" // see Parent.LastExit
)

// The lines that a child writes to its supervisor.
const (
	readyLine = "ready"
	beatLine  = "beat"
)

// Descriptors that a child inherits.
const (
	readyFD = 3 // written by the child
	lifeFD  = 4 // ends with the supervisor
	heldFD  = 5 // see Config.Held; the child does nothing with it
)

// Parent is what a child knows of its supervisor.
type Parent struct {
	// Heart takes the probes that the child must pass for each heartbeat; nil without a supervisor.
	Heart *machine.Heart
	// LastExit is the Exit.Cause of a Command's previous run; "" in the first.
	LastExit string

	pipe *os.File
}

// Supervised reports whether a supervisor has started this process.
func (p *Parent) Supervised() bool { return p.pipe != nil }

// Attach connects a child with its supervisor. The context that it returns
// ends, beside with ctx, when the supervisor is gone. In a process that was
// started by hand there is no supervisor: the context is ctx, and Ready does
// nothing. Attach must be called once, early, before anything opens files. It
// starts the heartbeat, which lasts as long as the process.
func Attach(ctx context.Context) (context.Context, *Parent) {
	if os.Getenv(supervised) == "" {
		return ctx, &Parent{}
	}
	os.Unsetenv(supervised)
	syscall.CloseOnExec(readyFD)
	syscall.CloseOnExec(lifeFD)
	syscall.CloseOnExec(heldFD)
	life := os.NewFile(lifeFD, "supervisor")
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		io.Copy(io.Discard, life) // returns when the supervisor is gone
		cancel()
	}()
	p := &Parent{Heart: new(machine.Heart), LastExit: os.Getenv(lastExit), pipe: os.NewFile(readyFD, "ready")}
	go Beat(context.WithoutCancel(ctx), p.Heart, func() { _ = p.say(beatLine) }) // a supervisor that is gone needs none
	return ctx, p
}

// Ready tells the supervisor that the child serves. It may be called once.
func (p *Parent) Ready() error { return p.say(readyLine) }

func (p *Parent) say(line string) error {
	if !p.Supervised() {
		return nil
	}
	if _, err := io.WriteString(p.pipe, line+"\n"); err != nil {
		return fmt.Errorf("tell the supervisor: %w", err)
	}
	return nil
}

// environment is that of a child: the service manager is the supervisor's
// matter alone.
func environment(base, more []string) []string {
	var env []string
	for _, kv := range base {
		name, _, _ := strings.Cut(kv, "=")
		switch name {
		case "NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID", supervised, lastExit:
		default:
			env = append(env, kv)
		}
	}
	return append(append(env, supervised+"=1"), more...)
}
