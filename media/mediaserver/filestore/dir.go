package filestore

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"bellwether/controller/machine"
	"bellwether/controller/machine/diskspace"
	"bellwether/ha"
	"bellwether/media/mediaserver/kv"
)

// Folder is the name of a Dir in the data directory of a node or a PN.
const Folder = "voicemail"

var errDamaged = errors.New("the checksum does not match")

// A file is named ID.SIZE. It has the SHA-256 of its name and the audio, and then the audio.

func nameOf(b kv.Blob) string { return b.ID + "." + strconv.Itoa(b.Size) }

func parseName(name string) (kv.Blob, bool) {
	id, digits, _ := strings.Cut(name, ".")
	size, _ := strconv.Atoi(digits)
	b := kv.Blob{ID: id, Size: size}
	return b, b.Check() == nil && nameOf(b) == name
}

func fileSize(b kv.Blob) int { return sha256.Size + b.Size }

func checksum(b kv.Blob, audio []byte) []byte {
	h := sha256.New()
	h.Write([]byte(nameOf(b)))
	h.Write(audio)
	return h.Sum(nil)
}

func seal(b kv.Blob, audio []byte) (file []byte) { return append(checksum(b, audio), audio...) }

func audioOf(file []byte) []byte { return file[sha256.Size:] }

func intact(b kv.Blob, file []byte) bool {
	return len(file) == fileSize(b) && bytes.HasPrefix(file, checksum(b, audioOf(file)))
}

// Dir is a folder of audio files. It is safe for concurrent use, and leaves other files alone.
type Dir struct {
	machine machine.Machine
	fs      ha.FileSystem
	path    string
	opened  time.Time
	locks   [64]chan struct{} // of the files, by a hash; held while the disk is waited for

	mu         sync.Mutex
	files      map[kv.Blob]fileState
	bytes      int64  // of the files that are no orphans
	generation uint64 // changes when a file is found damaged or gone
}

// fileState has its times since Dir.opened, so that a step of the clock deletes nothing.
type fileState struct {
	written  time.Duration
	checked  time.Duration // when its owner last claimed it, or was asked
	orphaned time.Duration // since when it has no entry; 0: it has one
	damaged  bool
}

// OpenDir lists a folder, which need not exist. It changes nothing.
func OpenDir(m machine.Machine, path string) *Dir {
	d := &Dir{machine: m, fs: ha.Disk(), path: path, opened: time.Now(), files: map[kv.Blob]fileState{}, generation: rand.Uint64()}
	if virtual, ok := m.Virtual.(ha.FileSystem); ok {
		d.fs = virtual
	}
	for i := range d.locks {
		d.locks[i] = make(chan struct{}, 1)
	}
	names, _ := d.fs.Names(path) // rescan tries again, and reports the error
	for _, name := range names {
		if b, ok := parseName(name); ok {
			d.set(b, &fileState{})
		}
	}
	return d
}

// Read returns the audio of a file.
func (d *Dir) Read(b kv.Blob) ([]byte, error) {
	file, err := d.load(b)
	if err != nil {
		return nil, err
	}
	return audioOf(file), nil
}

// Has reports whether a file is listed. It does not read the file.
func (d *Dir) Has(b kv.Blob) bool { return d.has(b) }

// Write returns when the file is on disk.
func (d *Dir) Write(id string, audio []byte) error {
	b := kv.Blob{ID: id, Size: len(audio)}
	return d.save(b, seal(b, audio))
}

func (d *Dir) now() time.Duration { return time.Since(d.opened) }

func (d *Dir) pathOf(b kv.Blob) string { return filepath.Join(d.path, nameOf(b)) }

func (d *Dir) lock(b kv.Blob) (unlock func()) {
	l := d.locks[crc32.ChecksumIEEE([]byte(b.ID))%uint32(len(d.locks))]
	l <- struct{}{}
	return func() { <-l }
}

// load reads and checks a file, and notes what it finds.
func (d *Dir) load(b kv.Blob) ([]byte, error) {
	if err := b.Check(); err != nil {
		return nil, err
	}
	defer d.lock(b)()
	return d.loadLocked(b)
}

func (d *Dir) loadLocked(b kv.Blob) ([]byte, error) {
	file, err := d.readAt(b, 0, fileSize(b))
	if err == nil && !intact(b, file) {
		err = errDamaged
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	f, known := d.files[b]
	if known && !f.damaged && err != nil {
		d.generation++
	}
	if f.damaged = err != nil; errors.Is(err, fs.ErrNotExist) {
		d.set(b, nil)
	} else if known || err == nil {
		d.set(b, &f)
	}
	return file, err
}

func (d *Dir) readAt(b kv.Blob, offset, size int) ([]byte, error) {
	f, err := d.fs.Open(d.pathOf(b))
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	if s, ok := f.(io.Seeker); ok {
		_, err = s.Seek(int64(offset), io.SeekStart)
	} else {
		_, err = io.CopyN(io.Discard, f, int64(offset))
	}
	part := make([]byte, size)
	if err == nil {
		_, err = io.ReadFull(f, part)
	}
	return part, err
}

// save writes a file, unless an intact one is there.
func (d *Dir) save(b kv.Blob, file []byte) error {
	if err := b.Check(); err != nil {
		return err
	}
	defer d.lock(b)()
	_, err := d.loadLocked(b)
	if err == nil {
		err = d.fs.SyncDir(d.path) // its writer may have been killed before that
	} else if _, room := d.room(); room < int64(len(file)) {
		err = kv.ErrDiskFull
	} else if err = d.fs.MakeDir(d.path); err == nil {
		err = ha.WriteFile(d.fs, d.path, nameOf(b), file)
	}
	if diskspace.Exhausted(err) {
		return kv.ErrDiskFull
	} else if inPath, ok := errors.AsType[*fs.PathError](err); ok { // the same text for every file
		return fmt.Errorf("write to %s: %w", d.path, inPath.Err)
	} else if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.set(b, &fileState{written: d.now(), checked: d.now()})
	return nil
}

// room returns how many more bytes the disk takes until no recording may begin, and until no
// file is written. The rest is for journals and the Raft log.
func (d *Dir) room() (toBegin, toWrite int64) {
	u := diskspace.Of(d.machine, d.path)
	if u == (diskspace.Usage{}) { // the folder is made by the first write
		u = diskspace.Of(d.machine, filepath.Dir(d.path))
	}
	switch {
	case u.FreeInodes < min(u.Inodes/8, 1000):
		return 0, 0
	case u.Bytes == 0:
		return math.MaxInt64 / 1024, math.MaxInt64 / 1024
	}
	free, reserve := int64(u.FreeBytes), int64(min(u.Bytes/8, 512<<20))
	return max(0, free-reserve), max(0, free-reserve/2)
}

// remove deletes a file that was not written within a time. If that fails, it stays listed.
func (d *Dir) remove(b kv.Blob, age time.Duration) {
	defer d.lock(b)()
	if f, known := d.state(b); !known || d.now()-f.written < age {
		return
	}
	if err := d.fs.Remove(d.pathOf(b)); err == nil || errors.Is(err, fs.ErrNotExist) {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.set(b, nil)
	}
}

// rescan notices the files that somebody has added or deleted, and removes unfinished ones.
func (d *Dir) rescan() error {
	names, err := d.fs.Names(d.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	found := make(map[kv.Blob]bool, len(names))
	for _, name := range names {
		name, unfinished := strings.CutSuffix(name, ha.TempSuffix)
		if b, ok := parseName(name); ok && unfinished {
			unlock := d.lock(b)
			_ = d.fs.Remove(d.pathOf(b) + ha.TempSuffix) // it may have been finished meanwhile
			unlock()
		} else if ok {
			if found[b] = true; !d.has(b) {
				_, _ = d.load(b)
			}
		}
	}
	for _, b := range d.list(func(b kv.Blob, _ fileState) bool { return !found[b] }) {
		_, _ = d.load(b)
	}
	return nil
}

// set changes the index; nil deletes. The caller holds mu.
func (d *Dir) set(b kv.Blob, f *fileState) {
	if old, known := d.files[b]; known && old.orphaned == 0 {
		d.bytes -= int64(b.Size)
	}
	if f == nil {
		delete(d.files, b)
	} else if d.files[b] = *f; f.orphaned == 0 {
		d.bytes += int64(b.Size)
	}
}

func (d *Dir) state(b kv.Blob) (fileState, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f, known := d.files[b]
	return f, known
}

func (d *Dir) has(b kv.Blob) bool {
	f, known := d.state(b)
	return known && !f.damaged
}

// checked notes whether a file's owner has an entry for it, and returns for how long it has had none.
func (d *Dir) checked(b kv.Blob, hasEntry bool) (orphan time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f, known := d.files[b]
	switch f.checked = d.now(); {
	case !known:
		return 0
	case hasEntry:
		f.orphaned = 0
	case f.orphaned == 0:
		f.orphaned = f.checked
	default:
		orphan = f.checked - f.orphaned
	}
	d.set(b, &f)
	return orphan
}

// list returns the files that match, or with nil all, in a random order.
func (d *Dir) list(match func(kv.Blob, fileState) bool) (blobs []kv.Blob) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for b, f := range d.files {
		if match == nil || match(b, f) {
			blobs = append(blobs, b)
		}
	}
	return blobs
}

func (d *Dir) totals() (files int, bytes int64, generation uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.files), d.bytes, d.generation
}
