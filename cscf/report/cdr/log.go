package cdr

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"bellwether/ha"
)

// Remembered is how many of the last ids a log knows again.
const Remembered = 100_000

// Log appends records to the files of a directory. It is not safe for
// concurrent use; List may run beside it.
type Log struct {
	dir   string
	keep  int // days
	clock *ha.SteadyClock
	day   string
	f     *os.File
	size  int64 // of f, whole lines
	seen  map[string]bool
	ring  []string // of seen, the oldest at next
	next  int
}

// Open returns the log of a directory, which it makes if need be. Files of more
// than keep days ago are removed, now and when a day begins.
func Open(dir string, keep int, clock *ha.SteadyClock) (*Log, error) {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, fmt.Errorf("open the call records: %w", err)
	}
	l := &Log{dir: dir, keep: keep, clock: clock, seen: make(map[string]bool)}
	names, err := files(dir)
	if err != nil {
		return nil, err
	}
	if len(names) > 0 {
		if err := mend(filepath.Join(dir, names[len(names)-1])); err != nil {
			return nil, err
		}
	}
	for _, name := range names[max(0, len(names)-2):] {
		if err := each(filepath.Join(dir, name), Query{}.skips, func(r Record) { l.remember(r.ID) }); err != nil {
			return nil, err
		}
	}
	return l, nil
}

// mend cuts off what a crash left without its end: a line, or, where the power
// failed, as many zeros as a batch was long. What is left is on disk then: a
// process that was killed may not have waited for that.
func mend(path string) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return fmt.Errorf("repair the call records: %w", err)
	}
	defer f.Close()
	end, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return fmt.Errorf("repair the call records: %w", err)
	}
	whole, tail := int64(0), make([]byte, MaxLine)
	for to := end; to > 0 && whole == 0; {
		from := max(0, to-MaxLine)
		if _, err := f.ReadAt(tail[:to-from], from); err != nil {
			return fmt.Errorf("repair the call records: %w", err)
		}
		if i := bytes.LastIndexByte(tail[:to-from], '\n'); i >= 0 {
			whole = from + int64(i) + 1
		}
		to = from
	}
	if whole < end && !endMissedLine(f, whole, end) {
		err = f.Truncate(whole)
	}
	if err == nil {
		err = f.Sync()
	}
	if err != nil {
		return fmt.Errorf("repair the call records: %w", err)
	}
	return nil
}

func (l *Log) remember(id string) {
	if l.seen[id] {
		return
	}
	if len(l.ring) < Remembered {
		l.ring = append(l.ring, id)
	} else {
		delete(l.seen, l.ring[l.next])
		l.ring[l.next] = id
		l.next = (l.next + 1) % Remembered
	}
	l.seen[id] = true
}

// Append writes records that are not there yet and waits for the disk. After an
// error none of them counts as written, and the same call may be made again.
func (l *Log) Append(records []Record, now time.Time) error {
	return appendLines(l, records, func(r Record) string { return r.ID }, Record.line, now)
}

func appendLines[T any](l *Log, records []T, idOf func(T) string, lineOf func(T) ([]byte, error), now time.Time) error {
	var buf []byte
	var ids []string
	for _, r := range records {
		id := idOf(r)
		if l.seen[id] || slices.Contains(ids, id) {
			continue
		}
		line, err := lineOf(r)
		if err != nil {
			return fmt.Errorf("write call records: %w", err)
		}
		buf, ids = append(buf, line...), append(ids, id)
	}
	if len(ids) == 0 {
		return nil
	}
	if err := l.turn(now); err != nil {
		return err
	}
	_, err := l.f.WriteAt(buf, l.size)
	if err == nil {
		err = l.f.Sync()
	}
	if err != nil {
		// What was written in part is overwritten or cut off; a file whose sync
		// failed is opened anew, since its next sync may say nothing.
		err = errors.Join(err, l.f.Truncate(l.size), l.f.Close())
		l.f, l.day = nil, ""
		return fmt.Errorf("write call records: %w", err)
	}
	l.size += int64(len(buf))
	for _, id := range ids {
		l.remember(id)
	}
	return nil
}

// turn opens the file of the day.
func (l *Log) turn(now time.Time) error {
	day := now.UTC().Format(time.DateOnly)
	if l.f != nil && l.day == day {
		// A file that was moved away or edited would be neither listed nor copied.
		if info, err := os.Stat(l.f.Name()); err == nil && info.Size() == l.size {
			return nil
		}
	}
	if err := os.MkdirAll(l.dir, 0o750); err != nil {
		return fmt.Errorf("write call records: %w", err)
	}
	if l.f != nil {
		l.f.Close() // every line of it is on disk
		l.f = nil
	}
	path := filepath.Join(l.dir, day+suffix)
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o640)
	if err != nil {
		return fmt.Errorf("write call records: %w", err)
	}
	if err = mend(path); err == nil {
		l.size, err = f.Seek(0, io.SeekEnd)
	}
	if err == nil {
		err = errors.Join(syncDir(l.dir), syncDir(filepath.Dir(l.dir))) // the folder may be new, too
	}
	if err != nil {
		f.Close()
		return fmt.Errorf("write call records: %w", err)
	}
	l.f, l.day = f, day
	return l.expire(now)
}

// expire removes the files whose time is over.
func (l *Log) expire(now time.Time) error {
	names, err := files(l.dir)
	if err != nil {
		return err
	}
	cutoff := l.clock.Cutoff(now, time.Duration(l.keep)*24*time.Hour)
	for _, name := range names {
		if day, _ := dayOf(name); day.AddDate(0, 0, 1).Before(cutoff) {
			if err := os.Remove(filepath.Join(l.dir, name)); err != nil {
				return fmt.Errorf("remove old call records: %w", err)
			}
		}
	}
	return nil
}

// Close closes the file.
func (l *Log) Close() error {
	if l.f == nil {
		return nil
	}
	err := l.f.Close()
	l.f = nil
	return err
}

const suffix = ".jsonl"

// files lists the names of a directory's files, the oldest first.
func files(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list call records: %w", err)
	}
	var names []string
	for _, e := range entries { // in order of their names
		if _, ok := dayOf(e.Name()); ok && e.Type().IsRegular() {
			names = append(names, e.Name())
		}
	}
	return names, nil
}

func dayOf(name string) (time.Time, bool) {
	day, ok := strings.CutSuffix(name, suffix)
	if !ok {
		return time.Time{}, false
	}
	t, err := time.Parse(time.DateOnly, day)
	return t, err == nil
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync()
}
