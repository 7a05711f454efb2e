// Package diskspace measures the free bytes and inodes of a file system, and judges them.
//
// It writes nothing, and does not see a quota: only a failed write does (Exhausted).
//
// A level begins at one threshold and ends at a higher one, so it does not flap. What
// cannot be measured counts as free.
package diskspace

import (
	"errors"
	"fmt"
	"strings"
	"syscall"

	"bellwether/controller/machine"
)

// Usage is the state of a file system. A total of 0 means that it has no such limit.
type Usage struct {
	Bytes, FreeBytes   uint64
	Inodes, FreeInodes uint64
}

// Of measures the file system of dir, as an unprivileged process sees it.
func Of(m machine.Machine, dir string) Usage {
	if v, ok := m.Virtual.(interface{ DiskUsage(dir string) Usage }); ok {
		return v.DiskUsage(dir)
	}
	var fs syscall.Statfs_t
	if syscall.Statfs(dir, &fs) != nil {
		return Usage{}
	}
	return Usage{fs.Blocks * uint64(fs.Frsize), fs.Bavail * uint64(fs.Frsize), fs.Files, fs.Ffree}
}

// Exhausted reports whether a write failed for lack of space, inodes or quota.
func Exhausted(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) ||
		err != nil && strings.HasSuffix(err.Error(), syscall.ENOSPC.Error()) // bbolt does not wrap every error
}

// Level is how short of space a file system is.
type Level uint8

// The levels.
const (
	OK Level = iota
	Low
	Full
)

// Level returns the level that follows before.
func (u Usage) Level(before Level) Level {
	bytes, inodes := u.low()
	switch {
	case u.below(1<<20, 4), before == Full && u.below(4<<20, 16):
		return Full
	case u.below(bytes, inodes), before != OK && u.below(bytes+bytes/4, inodes+inodes/4):
		return Low
	}
	return OK
}

// low returns the thresholds of Low: a quarter of a small disk, 1 GiB, or 0.5 % of a large one.
func (u Usage) low() (bytes, inodes uint64) {
	return max(min(u.Bytes/4, 1<<30), u.Bytes/200), max(min(u.Inodes/4, 10_000), u.Inodes/200)
}

func (u Usage) below(bytes, inodes uint64) bool {
	return u.Bytes > 0 && u.FreeBytes < bytes || u.Inodes > 0 && u.FreeInodes < inodes
}

// String names what is left of the scarcer one of bytes and inodes.
func (u Usage) String() string {
	if bytes, inodes := u.low(); float64(u.FreeInodes)*float64(bytes) < float64(u.FreeBytes)*float64(inodes) {
		return fmt.Sprintf("%d of %d inodes free", u.FreeInodes, u.Inodes)
	}
	return fmt.Sprintf("%d of %d MB free", u.FreeBytes>>20, u.Bytes>>20)
}
