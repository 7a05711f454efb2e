package localcluster

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// CPU is the CPU time, user and system, that a process has used so far.
func CPU(pid int) (time.Duration, error) {
	clock := int32(^pid<<3 | 2) // as clock_getcpuclockid(3); /proc counts in steps of 10 ms
	var used unix.Timespec
	if err := unix.ClockGettime(clock, &used); err != nil {
		return 0, fmt.Errorf("read the CPU time of process %d: %w", pid, err)
	}
	return time.Duration(used.Nano()), nil
}

// Memory is how many bytes of memory a process has; of what it shares with
// others, its part (PSS).
func Memory(pid int) (int64, error) {
	all, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
	if err != nil {
		return 0, fmt.Errorf("read the memory of a process: %w", err)
	}
	_, pss, _ := strings.Cut(string(all), "\nPss:")
	pss, _, _ = strings.Cut(pss, "kB")
	kB, err := strconv.ParseInt(strings.TrimSpace(pss), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("read the memory of a process: %w", err)
	}
	return kB << 10, nil
}

// Processes are the process ids of the node's processes of a kind, "front" or
// "worker", or of all of them but the supervisor for "". Those that have ended
// are left out, reaped or not.
func (n *Node) Processes(kind string) (pids []int) {
	if n.cmd == nil {
		return nil
	}
	if kind != "" {
		kind += "-process"
	}
	return Children(n.PID(), kind)
}

// Children are the process ids of a process's children that run a subcommand, or of all for "".
func Children(parent int, command string) []int {
	return slices.DeleteFunc(living(1, parent), func(pid int) bool {
		args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		word := strings.Split(string(args), "\x00")
		return command != "" && (len(word) < 2 || word[1] != command)
	})
}

// Group are the process ids of a process group.
func Group(id int) []int { return living(2, id) }

// living are the processes whose stat, from the state on, has that number at a
// place. Those that have ended are left out, reaped or not.
func living(place, number int) (pids []int) {
	all, err := filepath.Glob("/proc/[0-9]*/stat")
	if err != nil {
		return nil // the pattern is fine
	}
	for _, f := range all {
		b, err := os.ReadFile(f)
		if err != nil {
			continue // it ended meanwhile
		}
		// "pid (name) state ppid pgrp ..."; the name may hold anything.
		_, rest, _ := strings.Cut(string(b[max(0, bytes.LastIndexByte(b, ')')):]), ") ")
		fields := strings.Fields(rest)
		if len(fields) <= place || fields[0] == "Z" || fields[place] != strconv.Itoa(number) {
			continue
		}
		if pid, err := strconv.Atoi(filepath.Base(filepath.Dir(f))); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}
