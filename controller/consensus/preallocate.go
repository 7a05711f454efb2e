package consensus

import (
	"encoding/binary"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"
)

// logReserve is how many bytes are allocated beyond the last page of the log. Unlike the space
// of a deleted ballast file, nothing else can take them.
const logReserve = 4 << 20

// preallocate tries to have reserve bytes allocated beyond the last page of the log, and
// returns how many are. It changes neither the content nor the size of the file.
func preallocate(dir string, reserve int64) int64 {
	fd, err := unix.Open(filepath.Join(dir, "raft.db"), unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0
	}
	defer func() { _ = unix.Close(fd) }() // nothing was written
	// The file is sparse. bbolt's first meta page has the page size and the number of pages.
	var meta [64]byte
	var file unix.Stat_t
	if n, _ := unix.Pread(fd, meta[:], 0); n < len(meta) || unix.Fstat(fd, &file) != nil {
		return 0
	}
	used := int64(min(uint64(binary.NativeEndian.Uint32(meta[24:]))*binary.NativeEndian.Uint64(meta[56:]), uint64(file.Size)))
	have := max(file.Blocks*512-used, 0)
	if have < reserve*3/4 && unix.Fallocate(fd, unix.FALLOC_FL_KEEP_SIZE, used, reserve) == nil {
		return reserve
	}
	return have
}

// openSnapshots opens the snapshots of a member. Raft creates a file as a test, for
// which an inode is kept in reserve.
func openSnapshots(dir string, log *slog.Logger) (*raft.FileSnapshotStore, error) {
	spare := filepath.Join(dir, "spare-inode")
	_ = os.Remove(spare) // these two matter only where no other inode is free
	defer func() { _ = os.WriteFile(spare, nil, 0o600) }()
	return raft.NewFileSnapshotStoreWithLogger(dir, keptSnapshots, raftLogger(log))
}

const spareOwnerFile = "spare-block"

// reserveOwner keeps a block for editOwner, so that a takeover can be recorded on a full disk.
func reserveOwner(dir string) {
	if f, err := os.OpenFile(filepath.Join(dir, spareOwnerFile), os.O_WRONLY|os.O_CREATE|unix.O_NOFOLLOW, 0o600); err == nil {
		_, _ = f.Write(make([]byte, 4096))
		_ = f.Close()
	}
}
