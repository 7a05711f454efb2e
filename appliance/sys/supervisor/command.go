package supervisor

import (
	"context"
	"io"
	"log/slog"
	"os"
	"runtime"
	"sync"
	"time"
)

// commandStop is how long a Command may take from SIGTERM to its end.
const commandStop = time.Minute

// Command is the command line of this process, which serves until it is interrupted.
type Command struct {
	Name     string   // in reports
	Again    []string // the arguments of a restart, once it has been ready
	Log      *slog.Logger
	Out, Err io.Writer // get its standard output and its standard error
}

// RunCommand runs the command in a child, and again whenever that hangs or crashes. It returns
// the exit code of a child that has ended in order, with or without an error, or was stopped
// by the end of ctx.
func RunCommand(ctx context.Context, c Command) (code int, err error) {
	s, err := newSupervisor(Config{Log: c.Log, Output: c.Err, Stop: commandStop, Children: []Child{{Name: c.Name}}})
	if err != nil {
		return 0, err
	}
	var feeding sync.WaitGroup
	defer feeding.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	feeding.Go(func() { watchdog(ctx, c.Log, s.accounted) })

	runtime.LockOSThread() // see keep
	defer runtime.UnlockOSThread()
	child := Child{Name: c.Name, Args: os.Args[1:], stdout: c.Out}
	b := backoff{most: lastPause}
	for restarts := 1; ctx.Err() == nil; restarts++ {
		e, err := s.run(ctx, child)
		switch {
		case ctx.Err() != nil:
			return max(e.Code, 0), nil
		case err != nil:
			return 0, err
		case e.inOrder(s.isUp()):
			return e.Code, nil
		case s.isUp():
			child.Args = c.Again
		}
		child.Env = []string{lastExit + "=" + e.Cause()}
		e.Restarts, e.Pause = restarts, b.pause(e.Ran, e.Hung > 0)
		c.Log.Error("process exited; restarting", "exit", e)
		wait(ctx, e.Pause)
	}
	return 0, nil
}

// panicCode is the exit code of a Go program that panics, and of a wrong command line.
const panicCode = 2

// inOrder reports whether a command has ended because it was done, or could not go on.
func (e Exit) inOrder(wasReady bool) bool {
	return e.Hung == 0 && e.Signal == 0 && (e.Code != panicCode || !wasReady)
}
