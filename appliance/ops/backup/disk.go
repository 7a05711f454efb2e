package backup

import (
	"context"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"syscall"

	"bellwether/controller/machine"
	"bellwether/controller/machine/diskspace"
)

const (
	reserve = 64 << 20 // bytes that are left to the node, or an eighth of a small disk
	// syncEvery bounds the unwritten bytes, behind which a sync of the node's journal may wait.
	syncEvery = 4 << 20
)

// Disk measures the file system of a folder. nil is the disk of this machine.
type Disk func(dir string) diskspace.Usage

// room returns how many bytes may be written in a folder.
func (d Disk) room(dir string) int64 {
	if d == nil {
		d = func(dir string) diskspace.Usage { return diskspace.Of(machine.Machine{}, dir) }
	}
	u := d(dir)
	if u.Bytes == 0 {
		return math.MaxInt64 / 2
	}
	return max(0, int64(min(u.FreeBytes, math.MaxInt64/2))-int64(min(u.Bytes/8, reserve)))
}

// check returns syscall.ENOSPC unless there is room for size bytes.
func (d Disk) check(dir string, size int64) error {
	if room := d.room(dir); size > room {
		return fmt.Errorf("%s needs at least %d MB more: %w", dir, megabytes(size-room), syscall.ENOSPC)
	}
	return nil
}

func megabytes(n int64) int64 { return (n + 1<<20 - 1) >> 20 }

// diskWriter appends to a file until ctx ends, and never takes the reserve.
type diskWriter struct {
	ctx                    context.Context
	file                   *os.File
	disk                   Disk
	size, synced, measured int64
}

// expect returns an error unless size more bytes fit.
func (w *diskWriter) expect(size int64) error { return w.disk.check(filepath.Dir(w.file.Name()), size) }

func (w *diskWriter) Write(p []byte) (int, error) {
	if w.size-w.synced >= syncEvery {
		if err := w.file.Sync(); err != nil {
			return 0, err
		}
		w.synced = w.size
	}
	if w.size+int64(len(p)) > w.measured {
		w.measured = w.size + max(int64(len(p)), 256<<10)
		if err := w.expect(w.measured - w.size); err != nil {
			return 0, err
		}
	}
	if err := w.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := w.file.Write(p)
	w.size += int64(n)
	return n, err
}

// Copy copies a backup, and leaves the disk as much room as Create does.
func Copy(ctx context.Context, to, from *os.File, progress Progress) error {
	info, err := from.Stat()
	if err == nil {
		_, err = io.Copy(&diskWriter{ctx: ctx, file: to}, io.TeeReader(from, progress.begin(ctx, "copied", info.Size())))
	}
	return err
}
