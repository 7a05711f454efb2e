// Package size scales default limits to the machine.
//
// A limit is written for a machine of two cores, and is never lower than that. Until Measure
// is called every machine counts as such a one, so that tests behave alike everywhere.
// Memory that cannot be determined counts as little.
package size

import (
	"os"
	"runtime"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	baseCores = 2
	// maxCores is where a node's one journal becomes the limit.
	maxCores = 16
	// memoryPerCore is 1 GB, less what the kernel keeps of it.
	memoryPerCore = 900 << 20
)

var cores = baseCores

// Measure looks at the machine, or at the container. It is called before any goroutine starts.
func Measure() { Assume(runtime.GOMAXPROCS(0), memory()) }

// Assume is Measure for a machine with so many processors and bytes of memory.
func Assume(processors int, memory int64) {
	cores = max(baseCores, min(processors, int(memory/memoryPerCore), maxCores))
}

// Scale returns this machine's value of a limit that is written for two cores.
func Scale(limit int) int { return limit * cores / baseCores }

func memory() int64 {
	var s unix.Sysinfo_t
	if unix.Sysinfo(&s) != nil {
		return 0
	}
	total := int64(s.Totalram) * int64(s.Unit)
	text, _ := os.ReadFile("/sys/fs/cgroup/memory.max") // exists only in a container
	if limit, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil {
		return min(total, limit)
	}
	return total
}
