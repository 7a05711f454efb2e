package replica

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"bellwether/cscf/report/cdr"
)

// The folders in a node's data directory.
const (
	OwnDir    = "cdr"
	MissedDir = "missed"
	CopiesDir = "cdr-copies" // of both
)

const suffix = ".jsonl"

// Store is the files of one node. It is safe for concurrent use, also beside a cdr.Log.
type Store struct {
	node, own, missed, copies string

	mu sync.Mutex // held while a copy changes
}

// NewStore returns the store in a node's data directory. It creates nothing yet.
func NewStore(dataDir, node string) *Store {
	return &Store{node: node, own: filepath.Join(dataDir, OwnDir), missed: filepath.Join(dataDir, MissedDir), copies: filepath.Join(dataDir, CopiesDir)}
}

func (s *Store) path(f File) string {
	if f.Own && f.Missed() {
		return filepath.Join(s.missed, dayOf(f.Name)+suffix)
	}
	if f.Own {
		return filepath.Join(s.own, dayOf(f.Name)+suffix)
	}
	return filepath.Join(s.copies, f.Name+suffix)
}

// stat fills in size and checksum, and the name of an own file, of which it needs only day and series.
// A file that does not exist has the size 0.
func (s *Store) stat(f File) (File, error) {
	in, err := os.Open(s.path(f))
	if errors.Is(err, fs.ErrNotExist) {
		return f, nil
	} else if err != nil {
		return f, err
	}
	defer func() { _ = in.Close() }()
	if f.Own {
		line, err := firstLine(in)
		if line == nil {
			return f, err
		}
		f.Name = dayOf(f.Name) + "." + s.node + "." + hashOf(line) + f.series()
	}
	if f.Size, err = in.Seek(0, io.SeekEnd); err == nil {
		f.Sum, err = sumAt(in, f.Size)
	}
	return f, err
}

// find returns the original of a name if that is here, or else the copy.
func (s *Store) find(name string) (File, error) {
	if err := checkName(name); err != nil {
		return File{}, err
	}
	if day := dayOf(name); strings.HasPrefix(name, day+"."+s.node+".") {
		if f, err := s.stat(File{Name: name, Own: true}); err != nil || f.Name == name && f.Size > 0 {
			return f, err
		}
	}
	return s.stat(File{Name: name})
}

// scan returns the own files and the copies, by name.
func (s *Store) scan(onlyMissed bool) (map[string]File, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	files := map[string]File{}
	for _, dir := range []string{s.own, s.missed, s.copies} {
		entries, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, e := range entries {
			name, ok := strings.CutSuffix(e.Name(), suffix)
			if _, err = time.Parse(time.DateOnly, name); dir == s.copies {
				err = checkName(name)
			}
			f := File{Name: name, Own: dir != s.copies}
			if dir == s.missed {
				f.Name += missedSuffix
			}
			if !ok || err != nil || !e.Type().IsRegular() || onlyMissed && !f.Missed() {
				continue
			}
			f, err := s.stat(f)
			if original, twice := files[f.Name]; twice && original.Own && err == nil {
				f, err = s.giveWay(f, original)
			}
			if err != nil {
				return nil, err
			}
			if f.Size > 0 {
				files[f.Name] = f
			}
		}
	}
	return files, nil
}

// giveWay deletes a copy whose original has come back, or renames it if it has other lines.
func (s *Store) giveWay(f, original File) (File, error) {
	if s.beginsWith(original, f) {
		return File{}, os.Remove(s.path(f))
	}
	return s.rename(f, f.divergedName())
}

// beginsWith reports whether start, which may be another node's, is the beginning of f.
func (s *Store) beginsWith(f, start File) bool {
	if start.Size == 0 {
		return true
	}
	_, sum, err := s.read(f, start.Size, 0)
	return err == nil && sum == start.Sum
}

// read returns n bytes at an offset, and the checksum of the file before them.
func (s *Store) read(f File, offset, n int64) (data []byte, sum uint32, err error) {
	if offset < 0 || n < 0 || n > f.Size-offset {
		return nil, 0, fmt.Errorf("%s has only %d bytes", s.path(f), f.Size)
	}
	in, err := os.Open(s.path(f))
	if err != nil {
		return nil, 0, err
	}
	defer func() { _ = in.Close() }()
	data = make([]byte, n)
	if _, err = in.ReadAt(data, offset); err == nil {
		sum, err = sumAt(in, offset)
	}
	return data, sum, err
}

func (s *Store) rename(f File, name string) (File, error) {
	from := s.path(f)
	f.Name = name
	return f, cmp.Or(os.Rename(from, s.path(f)), s.syncDirs())
}

// setAside renames a copy that has diverged, if there is one.
func (s *Store) setAside(name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	f, err := s.find(name)
	if err == nil && !f.Own && f.Size > 0 {
		_, err = s.rename(f, f.divergedName())
	}
	return err
}

// append adds data to a copy if that is exactly at, and waits for the disk. In any case it
// returns the file as it is then.
func (s *Store) append(at File, data []byte) (File, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f, err := s.find(at.Name)
	if err != nil || f.Own || f != at {
		return f, err
	}
	out, err := s.create(f, 0)
	if err != nil {
		return f, err
	}
	defer func() { _ = out.Close() }()
	if _, err = out.WriteAt(data, f.Size); err == nil {
		err = out.Sync()
	}
	if err == nil && f.Size == 0 {
		err = s.syncDirs()
	}
	if err != nil {
		_ = out.Truncate(f.Size)
		return f, err
	}
	f.Size += int64(len(data))
	f.Sum, err = sumAt(out, f.Size)
	return f, err
}

func (s *Store) create(f File, flag int) (*os.File, error) {
	if err := os.MkdirAll(s.copies, 0o750); err != nil {
		return nil, err
	}
	return os.OpenFile(s.path(f), os.O_CREATE|os.O_RDWR|flag, 0o640)
}

func (s *Store) syncDirs() error {
	for _, name := range []string{s.copies, filepath.Dir(s.copies)} {
		dir, err := os.Open(name)
		if err == nil {
			err = cmp.Or(dir.Sync(), dir.Close())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// list is cdr.List of the own files and the named copies.
func (s *Store) list(q cdr.Query, copies []string) ([]cdr.Record, bool, error) {
	var paths []string
	for _, name := range copies {
		if err := checkName(name); err != nil {
			return nil, false, err
		}
		paths = append(paths, s.path(File{Name: name}))
	}
	return cdr.List(s.own, q, paths...)
}

// Restore adds a file of a Catalog to the copies of a stopped node, unless the node has all
// of it. It loses no line that the node has, and may be repeated.
func (s *Store) Restore(name string, content io.Reader) error {
	if err := s.restore(name, content); err != nil {
		return fmt.Errorf("restore call records: %w", err)
	}
	return nil
}

func (s *Store) restore(name string, content io.Reader) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	have, err := s.find(name)
	if err != nil {
		return err
	}
	f := File{Name: ".restoring"}
	discard := func() { _ = os.Remove(s.path(f)) }
	discard()
	defer discard()
	out, err := s.create(f, os.O_EXCL) // root must not follow a link of the service's user
	if err != nil {
		return err
	}
	if f.Size, err = io.Copy(out, content); err == nil {
		f.Sum, err = sumAt(out, f.Size)
	}
	if err = cmp.Or(err, out.Sync(), out.Close()); err != nil || s.beginsWith(have, f) {
		return err
	}
	if have.Own || !s.beginsWith(f, have) {
		name = File{Name: name, Size: f.Size, Sum: f.Sum}.divergedName()
	}
	_, err = s.rename(f, name)
	return err
}
