// Package shm maps a file as memory that outlives the process.
//
// It syncs nothing: the file belongs on a tmpfs, and its content does not outlive the
// machine. The file's blocks are allocated first, so a full file system is an error of
// Map and not a fault at a later access.
package shm

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// Map maps size bytes of a file, which it creates if necessary. The memory must not be
// used after unmap.
func Map(path string, size int) (memory []byte, unmap func(), err error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = f.Close() }() // nothing was written, and the mapping stays
	if err := unix.Fallocate(int(f.Fd()), 0, 0, int64(size)); err != nil {
		return nil, nil, fmt.Errorf("allocate %s: %w", path, err)
	}
	memory, err = unix.Mmap(int(f.Fd()), 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return nil, nil, fmt.Errorf("map %s: %w", path, err)
	}
	return memory, func() { _ = unix.Munmap(memory) }, nil // fails only for a wrong range
}
