package consensus

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
)

// ErrDamaged means that a log cannot be read, or is not as it was written.
var ErrDamaged = errors.New("the log of this controller is damaged")

// errAltered is ErrDamaged where only the content of entries is.
var errAltered = fmt.Errorf("%w: an entry is corrupt", ErrDamaged)

// errInUse means that a process has the log open.
var errInUse = errors.New("another process uses it")

// makeLog opens the log of a data directory, or begins one. One that is damaged
// ends the process: see examine.
func makeLog(dir string) (*raftboltdb.BoltStore, error) { return openFile(dir, false) }

func openFile(dir string, readOnly bool) (*raftboltdb.BoltStore, error) {
	path := filepath.Join(dir, "raft.db")
	db, err := raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: &bbolt.Options{
		// Without these, each append rewrites the list of free pages, which
		// after a burst and a truncation is long.
		NoFreelistSync: true, FreelistType: bbolt.FreelistMapType,
		Timeout: time.Second, ReadOnly: readOnly,
	}})
	var file *fs.PathError
	var system syscall.Errno
	switch {
	case err == nil:
		return db, nil
	case errors.Is(err, bbolt.ErrTimeout):
		return nil, fmt.Errorf("open %s: %w", path, errInUse)
	case errors.As(err, &file), errors.As(err, &system): // no right to it, no memory for it
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	return nil, fmt.Errorf("open %s: %w: %w", path, ErrDamaged, err)
}

// summed keeps a sum with each entry of a log. Raft and bbolt have none: an entry
// that the disk gives back altered would be applied, and this copy of the state
// would differ from the others from then on, and nobody would know.
type summed struct{ raft.LogStore }

const sumLen = 8

func sumOf(l *raft.Log) []byte {
	h := sha256.New()
	var head [17]byte
	binary.BigEndian.PutUint64(head[:], l.Index)
	binary.BigEndian.PutUint64(head[8:], l.Term)
	head[16] = byte(l.Type)
	h.Write(head[:])
	h.Write(l.Data)
	return h.Sum(nil)[:sumLen]
}

// StoreLog implements raft.LogStore.
func (s summed) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore.
func (s summed) StoreLogs(all []*raft.Log) error {
	out := make([]*raft.Log, len(all))
	for i, l := range all {
		c := *l // raft goes on with its own
		c.Extensions = sumOf(l)
		out[i] = &c
	}
	return s.LogStore.StoreLogs(out)
}

// GetLog implements raft.LogStore. Entries of earlier versions have no sum.
func (s summed) GetLog(index uint64, l *raft.Log) error {
	if err := s.LogStore.GetLog(index, l); errors.Is(err, raft.ErrLogNotFound) {
		return err
	} else if err != nil {
		return fmt.Errorf("%w: %d: %w", errAltered, index, err)
	}
	if l.Index != index || len(l.Extensions) > 0 && !bytes.Equal(l.Extensions, sumOf(l)) {
		return fmt.Errorf("%w: %d", errAltered, index)
	}
	l.Extensions = nil
	return nil
}

// examine reads the whole log of a data directory. What bbolt or raft would find
// out later ends the process, at each start again: they panic, or read beyond the
// end of a file that is mapped, some of it in goroutines of their own. Opened to be
// read only, bbolt has none. Who is alone needs no entry that a snapshot covers.
func examine(dir string, alone bool) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if recover() != nil {
			err = errors.Join(err, fmt.Errorf("read %s: %w: raft.db is cut short or overwritten", dir, ErrDamaged))
		}
	}()
	covered, err := snapshotted(dir)
	if err != nil {
		return fmt.Errorf("read %s: %w", dir, err)
	}
	file, err := os.Stat(filepath.Join(dir, "raft.db"))
	if errors.Is(err, fs.ErrNotExist) || err == nil && file.Size() == 0 {
		if covered > 0 {
			return fmt.Errorf("read %s: %w: there is a snapshot, but no log", dir, ErrDamaged)
		}
		return nil
	}
	if err != nil {
		return err
	}
	if bare, err := unwritten(dir); err != nil || bare && covered == 0 {
		return err
	}
	db, err := openFile(dir, true)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	first, err := db.FirstIndex()
	if err != nil {
		return fmt.Errorf("read %s: %w: %w", dir, ErrDamaged, err)
	}
	last, err := db.LastIndex()
	if err != nil {
		return fmt.Errorf("read %s: %w: %w", dir, ErrDamaged, err)
	}
	var altered error
	for i := first; i <= last && last > 0; i++ {
		err := summed{db}.GetLog(i, new(raft.Log))
		switch {
		case errors.Is(err, raft.ErrLogNotFound) && i <= covered:
			i = covered // a snapshot of another member took the place of what is missing
		case errors.Is(err, errAltered) && alone && i <= covered:
		case errors.Is(err, errAltered):
			altered = cmp.Or(altered, err)
		case err != nil:
			return fmt.Errorf("read %s: %w: entry %d: %w", dir, ErrDamaged, i, err)
		}
	}
	if first > covered+1 {
		return fmt.Errorf("read %s: %w: the entries from %d to %d are missing", dir, ErrDamaged, covered+1, first-1)
	}
	// Who has a snapshot has voted, and remembers in which term.
	term, err := db.GetUint64([]byte("CurrentTerm"))
	if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return fmt.Errorf("read %s: %w: %w", dir, ErrDamaged, err)
	}
	if term == 0 && covered > 0 {
		return fmt.Errorf("read %s: %w: there is a snapshot, but no vote", dir, ErrDamaged)
	}
	if altered != nil {
		return fmt.Errorf("read %s: %w", dir, altered)
	}
	return nil
}

// unwritten reports whether whoever made the log ended before anything was in it.
func unwritten(dir string) (bare bool, err error) {
	db, err := bbolt.Open(filepath.Join(dir, "raft.db"), 0o600, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	if err != nil {
		return false, nil // openFile says why
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	err = db.View(func(tx *bbolt.Tx) error {
		first, _ := tx.Cursor().First()
		bare = first == nil
		return nil
	})
	return bare, err
}

// spared reads a log without the entries that are altered, for who has no other one.
type spared struct {
	summed
	term uint64 // of the entry before
	out  int    // entries that were left out
}

// GetLog implements raft.LogStore.
func (s *spared) GetLog(index uint64, l *raft.Log) error {
	err := s.summed.GetLog(index, l)
	if errors.Is(err, errAltered) {
		*l, err = raft.Log{Index: index, Term: s.term, Type: raft.LogNoop}, nil
		s.out++
	}
	s.term = l.Term
	return err
}

// snapshotted is the index of the newest snapshot that can be read, 0 if there
// never was one.
func snapshotted(dir string) (uint64, error) {
	there, err := filepath.Glob(filepath.Join(dir, "snapshots", "*-*-*[0-9]")) // those that are being written end in .tmp
	if err != nil || len(there) == 0 {
		return 0, err
	}
	store, err := openSnapshots(dir, slog.New(slog.DiscardHandler))
	if err != nil {
		return 0, err
	}
	list, err := store.List()
	if err != nil {
		return 0, err
	}
	for _, s := range list {
		if _, in, err := store.Open(s.ID); err == nil { // it checks the sum
			return s.Index, in.Close()
		}
	}
	return 0, fmt.Errorf("%w: none of its snapshots can be read", ErrDamaged)
}

// setAside moves a data directory that is damaged out of the way. Its member comes
// back like one that lost its disk: without a vote until it has caught up. Of
// those of an earlier time nothing is kept.
func setAside(dir string) (aside string, err error) {
	earlier, err := filepath.Glob(dir + ".damaged-*")
	for _, old := range earlier {
		err = errors.Join(err, os.RemoveAll(old))
	}
	if err != nil {
		return "", fmt.Errorf("remove an earlier damaged log: %w", err)
	}
	aside = fmt.Sprintf("%s.damaged-%s", dir, time.Now().UTC().Format("20060102T150405.000"))
	if err := os.Rename(dir, aside); err != nil {
		return "", fmt.Errorf("set a damaged log aside: %w", err)
	}
	return aside, syncDir(filepath.Dir(dir))
}
