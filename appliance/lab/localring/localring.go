// Package localring runs PNs as processes of this machine, for tests and benchmarks.
//
// It makes no network and plays no phones. A PN runs in a session of its own, and is
// killed when the thread that started it ends. If a PN does not come to serve, the error
// has the end of its log.
package localring

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/ops/p2p"
)

// PN is one PN, running or not. Its methods are not safe for concurrent use, but for
// those of Client.
type PN struct {
	p2p.Client
	Binary string   // the bellwether program
	Prefix []string // a command that executes the program in its own process, such as nsenter
	Flags  []string // of pn found and pn join

	via  *PN // the member of Join
	cmd  *exec.Cmd
	wait func() error
}

// Found starts the first PN of a ring, and returns when it serves.
func (p *PN) Found(domain string) error {
	return p.start("", append([]string{"found", domain}, p.Flags...))
}

// Join starts a new PN with the token of a member, and returns when it serves. If the member
// does not hold the CA's key, the PN that it has joined by is asked.
func (p *PN) Join(ctx context.Context, member *PN) error {
	token, err := member.joinToken(ctx)
	if err != nil && member.via != nil {
		return p.Join(ctx, member.via)
	} else if err != nil {
		return err
	}
	p.via = member
	return p.start(token, append([]string{"join"}, p.Flags...))
}

// joinToken asks by the PN's own program, which may be of a release whose API Client does not speak.
func (p *PN) joinToken(ctx context.Context) (string, error) {
	var refusal strings.Builder
	cmd := exec.CommandContext(ctx, p.Binary, "pn", "--dir", p.Dir, "token")
	cmd.Stderr = &refusal
	token, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("pn token: %w: %s", err, refusal.String())
	}
	return strings.TrimSpace(string(token)), nil
}

// Run starts a PN again, and returns when it serves.
func (p *PN) Run() error { return p.start("", []string{"run"}) }

func (p *PN) start(token string, args []string) error {
	if err := os.MkdirAll(p.Dir, 0o700); err != nil {
		return err
	}
	log, err := os.OpenFile(p.LogFile(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }() // only the PN writes
	args = slices.Concat(p.Prefix, []string{p.Binary, "pn", "--json", "--dir", p.Dir}, args)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "BELLWETHER_PN_TOKEN="+token), log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return fmt.Errorf("start a PN: %w", err)
	}
	p.cmd, p.wait = cmd, sync.OnceValue(cmd.Wait)
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		return fmt.Errorf("start a PN: %w\n%s", errors.Join(err, p.Wait()), p.LogTail())
	}
	return nil
}

// LogFile has the standard error of all runs of the PN.
func (p *PN) LogFile() string { return filepath.Join(p.Dir, "pn.log") }

// LogTail returns the last 4 kB of the log.
func (p *PN) LogTail() string {
	text, _ := os.ReadFile(p.LogFile()) // there is none before the first start
	return string(text[max(0, len(text)-4096):])
}

// PID is that of the last run.
func (p *PN) PID() int { return p.cmd.Process.Pid }

// Processes are the supervisor, and then the process that serves. Up to 0.3.0 a PN has only one.
func (p *PN) Processes() []int {
	return append([]int{p.PID()}, localcluster.Children(p.PID(), "pn")...)
}

// ServingPID is the process that serves the phones.
func (p *PN) ServingPID() int {
	all := p.Processes()
	return all[len(all)-1]
}

// Signal sends a signal to each process of the PN, and returns the children among them.
// It does nothing to a PN that does not run.
func (p *PN) Signal(s syscall.Signal) (children []int) {
	if p.cmd == nil {
		return nil
	}
	children = p.Processes()[1:]
	if p.cmd.Process.Signal(s) != nil {
		return nil // its process id may be another's by now
	}
	for _, pid := range children {
		_ = syscall.Kill(pid, s) // it may have ended
	}
	return children
}

// Wait returns how the last run ended.
func (p *PN) Wait() error {
	if p.cmd == nil {
		return nil
	}
	return p.wait()
}

// Stop ends the PN as a service manager does.
func (p *PN) Stop() error {
	p.Signal(syscall.SIGTERM)
	return p.Wait()
}

// Kill ends PNs at once, by SIGKILL.
func Kill(pns ...*PN) {
	var children []int
	for _, p := range pns {
		children = append(children, p.Signal(syscall.SIGKILL)...)
	}
	for _, pid := range children {
		for hasFiles(pid) {
			time.Sleep(time.Millisecond)
		}
	}
	for _, p := range pns {
		_ = p.Wait() // names the signal
	}
}

// hasFiles reports whether a killed process may still have its ports and locks.
func hasFiles(pid int) bool {
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid)) // none when it is gone
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return len(threads) > 1 || err == nil && !strings.Contains(string(stat), ") Z ")
}
