// Package hook runs a program that an operator has installed.
//
// It uses no shell, passes on nothing of its own environment, and does not judge who
// may have written the program.
//
// No process of the hook's group outlives a run. An error is one line, with the end of
// the hook's output.
package hook

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

const maxOutput = 200 // bytes, from the end

// Run runs a program once, with home as HOME. Its process group is killed when it exits or ctx ends.
func Run(ctx context.Context, home, program string, args ...string) error {
	var output tailWriter
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=" + home}
	cmd.Dir, cmd.Stdout, cmd.Stderr = "/", &output, &output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 100 * time.Millisecond // for a child that keeps the output open
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("%w; check the hook's mode and its #! line", err)
	}
	err := cmd.Wait()
	_ = cmd.Cancel() // fails if no child is left
	if err == nil || errors.Is(err, exec.ErrWaitDelay) {
		return nil
	}
	err = cmp.Or(context.Cause(ctx), err)
	if text := strings.TrimSpace(string(output)); text != "" {
		return fmt.Errorf("%w, output %q", err, text)
	}
	return err
}

// tailWriter keeps the last maxOutput bytes.
type tailWriter []byte

func (w *tailWriter) Write(p []byte) (int, error) {
	all := append(*w, p...)
	*w = append(all[:0], all[max(len(all)-maxOutput, 0):]...)
	return len(p), nil
}
