package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"bellwether/appliance/lab/localcluster"
)

// operation is what is done again and again.
type operation string

const (
	registration operation = "registration"
	call         operation = "call"
)

// load is an operation at a rate, a second.
type load struct {
	operation
	rate int
}

func (l load) String() string { return fmt.Sprintf("%s at %d/s", l.operation, l.rate) }

const (
	lasts   = 10              // seconds
	settles = 6 * time.Second // until the servers have forgotten what is over
	talkers = 1000            // phones that call; as many are called
	warming = 200             // operations before it counts
)

// jobs are what sipp does of a load, in this order. The last one counts.
func (l load) jobs(register string) []job {
	n, caller := l.rate*lasts, "caller.xml"
	if register == digestRegister {
		caller = "digest_caller.xml"
	}
	if l.operation == registration {
		return []job{
			{scenario: register, port: callerPort, first: n, phones: warming, rate: 50, times: warming},
			{scenario: register, port: callerPort, phones: min(n, sockets), rate: l.rate, times: n},
		}
	}
	return []job{
		{scenario: register, port: callerPort, phones: talkers, rate: 200, times: talkers},
		{scenario: register, port: calleePort, first: talkers, phones: talkers, rate: 200, times: talkers},
		{scenario: "callee.xml", port: calleePort, first: talkers, phones: talkers},
		{scenario: caller, port: callerPort, phones: talkers, rate: 50, times: warming},
		{scenario: caller, port: callerPort, phones: talkers, rate: l.rate, times: n},
	}
}

// measure starts a system, loads it, and gives the CPU time that all its processes
// used for each operation that succeeded.
func measure(ctx context.Context, s system, l load) (each time.Duration, failed int, err error) {
	dir, err := os.MkdirTemp("", "bellwether-peer-")
	if err != nil {
		return 0, 0, err
	}
	defer func() { err = errors.Join(err, s.stop(), os.RemoveAll(dir)) }()
	if err := unpack(dir); err != nil {
		return 0, 0, err
	}
	jobs := l.jobs(s.registers())
	last := jobs[len(jobs)-1]
	if err := s.start(ctx, dir, users(max(last.times+warming, 2*talkers))); err != nil {
		return 0, 0, err
	}
	p := sipp{dir: dir, to: s.proxy()}
	run := p.run
	if r, ok := s.(*ring); ok && r.profile != lonePN {
		run = r.servers.registrations(dir)
	}
	defer p.end()
	for _, j := range jobs[:len(jobs)-1] {
		if failed, err = run(ctx, j); failed > 0 {
			err = fmt.Errorf("%d of %d failed before it counts:\n%s", failed, j.times, logs(dir))
		}
		if err != nil {
			return 0, 0, err
		}
	}
	before, err := used(s)
	if err != nil {
		return 0, 0, err
	}
	if failed, err = run(ctx, last); err != nil {
		return 0, 0, err
	}
	select {
	case <-ctx.Done():
		return 0, 0, ctx.Err()
	case <-time.After(settles):
	}
	after, err := used(s)
	return (after - before) / time.Duration(max(1, last.times-failed)), failed, err
}

// used is the CPU time of all processes of a system so far.
func used(s system) (sum time.Duration, err error) {
	for _, pid := range s.processes() {
		cpu, err := localcluster.CPU(pid)
		if err != nil {
			return 0, err
		}
		sum += cpu
	}
	return sum, nil
}
