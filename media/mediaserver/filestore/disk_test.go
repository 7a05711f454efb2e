package filestore

import (
	"bytes"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"bellwether/controller/machine"
	"bellwether/controller/machine/diskspace"
	"bellwether/ha"
)

// disk is one folder in memory, which loses at a power cut what was not synced.
type disk struct {
	mu             sync.Mutex
	files, durable map[string]*inode
	usage          diskspace.Usage
	garbles        bool // what is written
}

type inode struct{ data, synced []byte }

func (d *disk) with(fn func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	fn()
}

func (d *disk) powerCut() {
	d.with(func() {
		d.files = map[string]*inode{}
		for name, f := range d.durable {
			d.files[name], f.data = f, f.synced
		}
	})
}

func (d *disk) names() (names []string) {
	d.with(func() { names = slices.Sorted(maps.Keys(d.files)) })
	return names
}

// mount is a disk as one run of a node sees it. step precedes each change, and can fail it.
type mount struct {
	machine.Virtual
	ha.FileSystem
	*disk
	step func(needsSpace bool) error
}

func (m mount) change(needsSpace bool, fn func()) error {
	err := m.step(needsSpace)
	if err == nil {
		m.with(fn)
	}
	return err
}

func (m mount) DiskUsage(string) (u diskspace.Usage) {
	m.with(func() { u = m.usage })
	return u
}

func (m mount) MakeDir(string) error           { return nil }
func (m mount) Names(string) ([]string, error) { return m.names(), nil }

func (m mount) Open(name string) (f ha.File, err error) {
	err = fs.ErrNotExist
	m.with(func() {
		if i := m.files[filepath.Base(name)]; i != nil {
			f, err = handle{Reader: bytes.NewReader(slices.Clone(i.data))}, nil
		}
	})
	return f, err
}

func (m mount) Create(name string) (ha.File, error) {
	f := handle{m: m, inode: new(inode)}
	return f, m.change(true, func() { m.files[filepath.Base(name)] = f.inode })
}

func (m mount) Rename(from, to string) error {
	return m.change(true, func() {
		m.files[filepath.Base(to)] = m.files[filepath.Base(from)]
		delete(m.files, filepath.Base(from))
	})
}

func (m mount) Remove(name string) error {
	return m.change(false, func() { delete(m.files, filepath.Base(name)) })
}

func (m mount) SyncDir(string) error {
	return m.change(false, func() { m.durable = maps.Clone(m.files) })
}

type handle struct {
	io.Reader
	*inode
	m mount
}

func (h handle) Write(b []byte) (int, error) {
	return len(b), h.m.change(true, func() {
		if h.data = append(h.data, b...); h.m.garbles {
			h.data[len(h.data)-1]++
		}
	})
}

func (h handle) Sync() error        { return h.m.change(true, func() { h.synced = h.data }) }
func (handle) Truncate(int64) error { return nil }
func (handle) Close() error         { return nil }
