package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// The times of the samples after the end of a load of ten seconds. Timer K and Kamailio's
// wait timer (5 s) have fired before idleFrom. No timer of 32 s fires before idleUntil, and
// all have fired at cleanedUp.
const (
	idleFrom  = 6 * time.Second
	idleUntil = 16 * time.Second
	cleanedUp = 33 * time.Second
)

// result is the outcome of one run in one round.
type result struct {
	cpu     time.Duration // for each successful operation, including cleanUp
	cleanUp time.Duration // for each successful operation, after the load and above the idle cost
	idle    float64       // share of one core
	failed  int           // operations
}

// sample is the CPU time that the processes of a system had used at a moment.
type sample struct {
	at  time.Time
	cpu time.Duration
}

// trial is one run in one round, on servers of its own.
type trial struct {
	system       system
	dir          string
	pids         []int
	done, failed int
	// samples are from the start and the end of the load, and then from idleFrom, idleUntil and cleanedUp.
	samples []sample
}

// load starts the system and loads it. The caller must call stop, also after an error.
func (t *trial) load(ctx context.Context, net subnet, l load, o options) (err error) {
	if t.dir, err = os.MkdirTemp("", "bellwether-peer-"); err != nil {
		return err
	}
	if err := unpack(t.dir, net, o.children); err != nil {
		return err
	}
	jobs, subscribers := l.jobs(t.system.registers(), o.seconds()), 0
	for _, j := range jobs {
		subscribers = max(subscribers, j.first+j.phones)
	}
	if err := t.system.start(ctx, t.dir, net, users(subscribers)); err != nil {
		return err
	}
	phones := sipp{dir: t.dir, proxy: t.system.proxy}
	defer phones.end()
	for _, j := range jobs[:len(jobs)-1] {
		j.atOnce = 100 // so that a slow machine takes longer, and does not fail
		if failed, err := phones.run(ctx, j); err != nil {
			return err
		} else if failed > 0 {
			return fmt.Errorf("%d of %d failed during the warm-up:\n%s", failed, j.times, logs(t.dir))
		}
	}
	t.pids = t.system.processes()
	if err := t.sample(); err != nil {
		return err
	}
	last := jobs[len(jobs)-1]
	if t.failed, err = phones.run(ctx, last); err != nil {
		return err
	}
	if t.done = last.times - t.failed; t.done == 0 {
		return fmt.Errorf("every operation failed:\n%s", logs(t.dir))
	}
	return t.sample()
}

// awaitCleanUp samples the idle system until the transactions of the load have ended.
func (t *trial) awaitCleanUp(ctx context.Context) error {
	end := t.samples[1].at
	for _, after := range []time.Duration{idleFrom, idleUntil, cleanedUp} {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Until(end.Add(after))):
		}
		if err := t.sample(); err != nil {
			return err
		}
	}
	return nil
}

func (t *trial) stop() error { return errors.Join(t.system.stop(), os.RemoveAll(t.dir)) }

// sample reads the CPU clocks of the processes, because /proc rounds each to 10 ms.
// It fails if a process has ended.
func (t *trial) sample() error {
	s := sample{at: time.Now()}
	for _, pid := range t.pids {
		var used unix.Timespec
		clock := int32(^pid<<3 | 2) // as clock_getcpuclockid(3) computes it
		if err := unix.ClockGettime(clock, &used); err != nil {
			return fmt.Errorf("read the CPU time of process %d: %w", pid, err)
		}
		s.cpu += time.Duration(used.Nano())
	}
	t.samples = append(t.samples, s)
	return nil
}

func (t *trial) result() result {
	start, end := t.samples[0], t.samples[1]
	r := result{failed: t.failed}
	if len(t.samples) > 2 {
		from, until, last := t.samples[2], t.samples[3], t.samples[4]
		r.idle = float64(until.cpu-from.cpu) / float64(until.at.Sub(from.at))
		idle := time.Duration(r.idle * float64(last.at.Sub(end.at)))
		r.cleanUp = max(0, last.cpu-end.cpu-idle) / time.Duration(t.done)
	}
	r.cpu = (end.cpu-start.cpu)/time.Duration(t.done) + r.cleanUp
	return r
}
