package virtual

import (
	"io"
	"maps"
	"path/filepath"
	"slices"
	"syscall"

	"bellwether/ha"
)

var _ ha.FileSystem = (*Process)(nil)

// MakeDir implements ha.FileSystem. Every directory exists.
func (p *Process) MakeDir(string) error { return nil }

// Lock implements ha.FileSystem.
func (p *Process) Lock(dir string) (io.Closer, error) {
	return lock{p, dir}, p.read(func(d *disk) error {
		if holder := d.locks[dir]; holder != nil && !holder.ended {
			return ha.ErrLocked
		}
		d.locks[dir] = p
		return nil
	})
}

type lock struct {
	p   *Process
	dir string
}

func (l lock) Close() error {
	return l.p.read(func(d *disk) error {
		delete(d.locks, l.dir)
		return nil
	})
}

// Names implements ha.FileSystem.
func (p *Process) Names(dir string) (names []string, err error) {
	err = p.read(func(d *disk) error {
		for name := range d.files {
			if filepath.Dir(name) == dir {
				names = append(names, filepath.Base(name))
			}
		}
		return nil
	})
	slices.Sort(names)
	return names, err
}

// Open implements ha.FileSystem.
func (p *Process) Open(name string) (f ha.File, err error) {
	err = p.read(func(d *disk) error {
		if d.files[name] == nil {
			return syscall.ENOENT
		}
		f = &file{inode: d.files[name], p: p, dir: filepath.Dir(name)}
		return nil
	})
	return f, err
}

// Append implements ha.FileSystem.
func (p *Process) Append(name string) (ha.File, error) { return p.Open(name) }

// Create implements ha.FileSystem.
func (p *Process) Create(name string) (ha.File, error) {
	err := p.write(filepath.Dir(name), func(d *disk) error {
		d.files[name] = new(inode)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return p.Open(name)
}

// Rename implements ha.FileSystem.
func (p *Process) Rename(from, to string) error {
	return p.write(filepath.Dir(from), func(d *disk) error {
		if d.files[from] == nil {
			return syscall.ENOENT
		}
		d.files[to] = d.files[from]
		delete(d.files, from)
		return nil
	})
}

// Remove implements ha.FileSystem.
func (p *Process) Remove(name string) error {
	return p.write(filepath.Dir(name), func(d *disk) error {
		if d.files[name] == nil {
			return syscall.ENOENT
		}
		delete(d.files, name)
		return nil
	})
}

// SyncDir implements ha.FileSystem.
func (p *Process) SyncDir(dir string) error {
	return p.sync(dir, func(d *disk) error {
		maps.DeleteFunc(d.durable, func(name string, _ *inode) bool { return filepath.Dir(name) == dir })
		for name, f := range d.files {
			if filepath.Dir(name) == dir {
				d.durable[name] = f
			}
		}
		return nil
	})
}

// Free implements ha.FileSystem.
func (p *Process) Free(dir string) (free int64, err error) {
	err = p.read(func(d *disk) error {
		if !d.faults[dir].Full {
			free = 1 << 40
		}
		return nil
	})
	return free, err
}

type file struct {
	*inode
	p      *Process
	dir    string
	offset int // of Read
}

func (f *file) Read(b []byte) (n int, err error) {
	err = f.p.read(func(*disk) error {
		if f.offset >= len(f.data) {
			return io.EOF
		}
		n = copy(b, f.data[f.offset:])
		f.offset += n
		return nil
	})
	return n, err
}

// Write writes half of b to a full disk.
func (f *file) Write(b []byte) (n int, err error) {
	err = f.p.write(f.dir, func(d *disk) error {
		if n = len(b); d.faults[f.dir].Full {
			n /= 2
		}
		f.data = append(f.data, b[:n]...)
		return d.room(f.dir)
	})
	return n, err
}

func (f *file) Truncate(size int64) error {
	return f.p.write(f.dir, func(*disk) error {
		f.data, f.synced = f.data[:size], min(f.synced, int(size))
		return nil
	})
}

// Sync makes durable what was written before the call.
func (f *file) Sync() error {
	f.p.net.mu.Lock()
	size := len(f.data)
	f.p.net.mu.Unlock()
	return f.p.sync(f.dir, func(*disk) error {
		f.synced = min(max(f.synced, size), len(f.data))
		return nil
	})
}

func (f *file) Close() error { return nil }
