package hostaddr

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// hookEvent is the first argument of the hook.
type hookEvent string

const (
	take hookEvent = "take"
	drop hookEvent = "drop"
)

const (
	hookTimeout   = 30 * time.Second
	minRetryDelay = time.Second
	maxRetryDelay = 16 * time.Second
	maxHookJobs   = 2 * maxClaims

	// statusPrefix and an address name a file beside the leases. The file exists from the
	// first take until a drop succeeds, and holds the error of the last run.
	statusPrefix = "hook-"
)

var errHookTimeout = fmt.Errorf("killed after %v", hookTimeout)

// hookRunner runs the hook in the background until the latest event of each address has
// succeeded. The runs of one address never overlap.
type hookRunner struct {
	ctx       context.Context
	dir       string
	installed func() bool
	run       func(context.Context, hookEvent, netip.Addr) error
	warn      func(error)
	wg        sync.WaitGroup

	mu   sync.Mutex
	jobs map[netip.Addr]*hookJob // each address here has a goroutine
}

// hookJob is an event that has not succeeded yet.
type hookJob struct {
	event  hookEvent
	ctx    context.Context // ends at the next event of the address
	cancel context.CancelFunc
	failed bool // at least once; guarded by hookRunner.mu
}

// submit replaces the pending event of an address. It never waits for the hook.
func (r *hookRunner) submit(event hookEvent, a netip.Addr) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch old := r.jobs[a]; {
	case old != nil:
		old.cancel()
	case len(r.jobs) == maxHookJobs:
		r.warn(fmt.Errorf("hook %s %s: skipped, as %d addresses are pending; fix the hook", event, a, maxHookJobs))
		return
	default:
		r.wg.Go(func() {
			for job := r.next(a, nil); job != nil; job = r.next(a, job) {
				r.retry(a, job)
			}
		})
	}
	ctx, cancel := context.WithCancel(r.ctx)
	r.jobs[a] = &hookJob{event: event, ctx: ctx, cancel: cancel}
}

// next returns the job that has replaced done, or nil.
func (r *hookRunner) next(a netip.Addr, done *hookJob) *hookJob {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.jobs[a] == done {
		done.cancel()
		delete(r.jobs, a)
	}
	return r.jobs[a]
}

// retry runs a job until it succeeds, is replaced, or the hook is uninstalled.
func (r *hookRunner) retry(a netip.Addr, job *hookJob) {
	status := filepath.Join(r.dir, statusPrefix+a.String())
	reported := ""
	for delay := minRetryDelay; job.ctx.Err() == nil; delay = min(2*delay, maxRetryDelay) {
		if !r.installed() {
			_ = os.Remove(status) // usually there is none
			return
		}
		if _, err := os.Lstat(status); err != nil {
			r.writeStatus(status, "")
		}
		switch err := r.attempt(a, job); {
		case job.ctx.Err() != nil:
			return
		case err == nil && job.event == drop:
			_ = os.Remove(status) // else the next helper repeats the drop
			return
		case err == nil:
			r.writeStatus(status, "")
			return
		case err.Error() != reported:
			reported = err.Error()
			r.warn(fmt.Errorf("%w (retrying)", err))
			r.writeStatus(status, reported)
		}
		r.mu.Lock()
		job.failed = true
		r.mu.Unlock()
		select {
		case <-job.ctx.Done():
		case <-time.After(delay):
		}
	}
}

// attempt runs the hook once. A take is killed when the address is dropped, because it
// would draw the traffic away from the next holder. A drop runs to its end.
func (r *hookRunner) attempt(a netip.Addr, job *hookJob) error {
	ctx := r.ctx
	if job.event == take {
		ctx = job.ctx
	}
	ctx, cancel := context.WithTimeoutCause(ctx, hookTimeout, errHookTimeout)
	defer cancel()
	if err := r.run(ctx, job.event, a); err != nil {
		return fmt.Errorf("hook %s %s: %w", job.event, a, err)
	}
	return nil
}

// dropping reports whether a drop has not finished its first run.
func (r *hookRunner) dropping() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, job := range r.jobs {
		if job.event == drop && !job.failed {
			return true
		}
	}
	return false
}

// writeStatus opens no existing file, since the node can put links into the folder.
func (r *hookRunner) writeStatus(path, text string) {
	f, err := os.CreateTemp(r.dir, "status")
	if err == nil {
		_, err = f.WriteString(text)
		if err = errors.Join(err, f.Close(), os.Rename(f.Name(), path)); err != nil {
			_ = os.Remove(f.Name())
		}
	}
	if err != nil {
		r.warn(fmt.Errorf("write the hook's status: %w", err))
	}
}

// hookAddresses lists the addresses that have a status file in dir.
func hookAddresses(dir string) (all []netip.Addr) {
	files, _ := os.ReadDir(dir) // then there are none
	for _, file := range files {
		name, ok := strings.CutPrefix(file.Name(), statusPrefix)
		if a, err := netip.ParseAddr(name); ok && err == nil && claimable(a) {
			all = append(all, a)
		}
	}
	return all
}

// HookFailure returns why the hook of this process's helper is failing, or "".
func HookFailure() string {
	dir := os.Getenv(LeasesVariable)
	if dir == "" {
		return ""
	}
	for _, a := range hookAddresses(dir) {
		if text, _ := os.ReadFile(filepath.Join(dir, statusPrefix+a.String())); len(text) > 0 {
			return string(text)
		}
	}
	return ""
}
