package cli

import (
	"context"
	"fmt"
	"io"
	"log/slog"

	"bellwether/appliance/sys/procs"
	"bellwether/appliance/sys/supervisor"
)

// childExit is the exit code of a child that has already said what went wrong.
type childExit int

func (c childExit) Error() string { return fmt.Sprintf("exit code %d", int(c)) }

// supervisePN runs this command's PN in a child process, which is restarted if it hangs or crashes.
func (a *app) supervisePN(ctx context.Context, dir string, out, log io.Writer) error {
	again := []string{"pn", "run", "--dir", dir}
	if a.json {
		again = append(again, "--json")
	}
	go procs.Trim(ctx)
	warnings := slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn})
	code, err := a.hooks.Supervise(ctx, supervisor.Command{Name: "pn", Again: again, Log: slog.New(warnings), Out: out, Err: log})
	if err != nil {
		return fmt.Errorf("start the PN: %w", err)
	}
	if code != OK {
		return childExit(code)
	}
	return nil
}
