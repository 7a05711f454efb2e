package supervisor

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// Fields of a stat file, counted from the one after the name, and their unit of time (proc_pid_stat(5)).
const (
	stateField  = 0
	userField   = 11
	systemField = 12
	clockTick   = 10 * time.Millisecond
)

// activityOf reads what the threads of a process do, and whether they are stopped.
func activityOf(pid int) (a Activity, stopped bool) {
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid)) // the pattern is valid
	for _, file := range files {
		stat, _ := os.ReadFile(file) //nolint:gosec // of /proc; a thread that has ended has no fields
		fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
		if len(fields) <= systemField {
			continue
		}
		switch fields[stateField] {
		case "R":
			a.Runnable = true
		case "D":
			a.Blocked = true
		case "T", "t":
			stopped = true
		}
		for _, field := range fields[userField : systemField+1] {
			ticks, _ := strconv.Atoi(field) // the kernel writes a number
			a.CPU += time.Duration(ticks) * clockTick
		}
	}
	return a, stopped
}
