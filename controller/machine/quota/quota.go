// Package quota holds processes to a part of a core, by a cgroup of either version. Benchmarks
// and tests use it to imitate slow machines.
//
// It needs root, and starts no process. Its caller removes the cgroup's directory when the
// processes have ended.
package quota

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

// New makes a cgroup whose processes together get so many cores in each period, and returns
// its directory.
func New(cores float64, period time.Duration) (dir string, err error) {
	each, allowed := period.Microseconds(), int64(cores*float64(period.Microseconds()))
	parent, files := "/sys/fs/cgroup/cpu", [][2]string{{"cpu.cfs_period_us", fmt.Sprint(each)}, {"cpu.cfs_quota_us", fmt.Sprint(allowed)}}
	if _, err = os.Stat(filepath.Join(parent, files[0][0])); err != nil { // version 2
		parent, files = "/sys/fs/cgroup", [][2]string{{"cpu.max", fmt.Sprint(allowed, each)}}
		err = os.WriteFile(filepath.Join(parent, "cgroup.subtree_control"), []byte("+cpu"), 0)
	}
	if err == nil {
		dir, err = os.MkdirTemp(parent, "bellwether-")
	}
	if err != nil {
		return "", fmt.Errorf("limit the CPU by a cgroup, which needs root: %w", err)
	}
	for _, f := range files {
		if err := os.WriteFile(filepath.Join(dir, f[0]), []byte(f[1]), 0); err != nil {
			return "", errors.Join(fmt.Errorf("limit the CPU: %w", err), os.Remove(dir))
		}
	}
	return dir, nil
}

// Add moves a process, with its threads, into a cgroup.
func Add(dir string, pid int) error {
	if err := os.WriteFile(filepath.Join(dir, "cgroup.procs"), []byte(strconv.Itoa(pid)), 0); err != nil {
		return fmt.Errorf("limit the CPU of process %d: %w", pid, err)
	}
	return nil
}
