package ha

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
)

// damagedPrefix begins the names of files that were set aside; those of an
// earlier time go.
const damagedPrefix = "damaged-"

// unprovenName is a file that says that the journal may lack what was promised:
// it began empty, or what was damaged is gone.
const unprovenName = "unproven"

// salvageGap is left between the newest seq that can be read and the next one,
// for those that cannot.
const salvageGap = 1 << 20

// salvage reads what can be read of a directory that is damaged. Nothing is
// changed yet.
func salvage(dir string, o Options, damage error) (*recovered, error) {
	fs, identity := o.fs, o.Identity
	names, err := fs.Names(dir)
	if err != nil {
		return nil, err
	}
	rec := &recovered{table: newTable()}
	rec.report.Damage, rec.report.Unproven = damage.Error(), true
	type source struct {
		name string
		kind fileKind
		seq  uint64
	}
	var sources []source
	for _, name := range names {
		if kind, seq, ok := parseName(name); ok {
			sources = append(sources, source{name, kind, seq})
			rec.aside = append(rec.aside, name)
			rec.report.LastSeq = max(rec.report.LastSeq, seq)
		} else if _, _, ours := parseName(strings.TrimSuffix(name, tempSuffix)); ours {
			rec.remove = append(rec.remove, name)
		}
	}
	// A snapshot comes after the segments that it covers, as long as they are there.
	slices.SortFunc(sources, func(a, b source) int {
		if a.seq != b.seq {
			if a.seq < b.seq {
				return -1
			}
			return 1
		}
		return int(a.kind) - int(b.kind)
	})
	for _, s := range sources {
		if err := rec.salvageFile(fs, filepath.Join(dir, s.name), identity, s.kind); err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
	}
	rec.expire(o.expiredAtStart(rec.meta.clock))
	rec.report.LastSeq += salvageGap
	return rec, nil
}

// salvageFile applies the entries of a file whose checksums hold, up to where
// none can be found any more.
func (rec *recovered) salvageFile(fs fileSystem, path, identity string, kind fileKind) error {
	f, err := fs.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	s, err := newSegmentReader(f)
	switch {
	case errors.Is(err, ErrCorrupt):
		return nil
	case err != nil:
		return err
	case s.header.identity != identity:
		return fmt.Errorf("it belongs to %q, not to %q: %w", s.header.identity, identity, ErrIdentity)
	}
	into := rec.table
	if kind == snapshotFile {
		into = newTable()
	}
	whole := false
	for damaged := false; ; {
		e, err := s.next()
		if bad := (*badEntry)(nil); errors.As(err, &bad) && !bad.last() {
			damaged = true
			continue
		} else if err == io.EOF || bad != nil || errors.Is(err, ErrCorrupt) {
			break
		} else if err != nil {
			return err
		}
		rec.report.LastSeq = max(rec.report.LastSeq, e.Seq)
		if e.kind == endEntry {
			whole = !damaged
			break
		}
		if rec.meta.apply(&e, kind) {
			applyTo(into, e)
			if e.kind == deleteEntry {
				rec.deleted.timeline(e.Group).addTombstone(e.Key, e.Seq)
			}
		}
	}
	switch {
	case kind == segmentFile:
	case whole:
		rec.table = into
	default:
		into.freezeAll().each(func(r Record) bool { rec.table.put(r); return true })
	}
	return nil
}

// markDamaged lets any other copy add the records that are missing and not known to be deleted.
func (rec *recovered) markDamaged() {
	for _, group := range rec.table.filled() {
		rec.meta.timeline(group) // the damage may have taken it
	}
	for group, t := range rec.meta.timelines {
		t.Forks = append([]fork{{}}, t.Forks[:min(len(t.Forks), maxForks-1)]...)
		for key, seq := range rec.deleted.timeline(group).tombstones {
			if len(t.tombstones) < maxTombstones/2 { // the rest is for deletions to come
				t.addTombstone(key, seq)
			}
		}
	}
}

// replace writes what was salvaged as a snapshot, so that the damaged files
// are not needed any more, and marks the journal.
func (j *Journal) replace() error {
	if err := j.setProven(false); err != nil {
		return err
	}
	c := compaction{seq: j.seq, view: j.freeze()}
	f, err := publish(j.o.fs, j.dir, fileName(snapshotFile, c.seq), func(f file) error {
		return j.writeSnapshot(f, c, func(Record) bool { return true })
	})
	if err != nil {
		return err
	}
	return f.Close()
}

// setAside renames the damaged files.
func (j *Journal) setAside(names []string) error {
	there, err := j.o.fs.Names(j.dir)
	if err != nil {
		return err
	}
	for _, name := range there {
		if strings.HasPrefix(name, damagedPrefix) {
			if err := j.o.fs.Remove(filepath.Join(j.dir, name)); err != nil {
				return err
			}
		}
	}
	for _, name := range names {
		if err := j.o.fs.Rename(filepath.Join(j.dir, name), filepath.Join(j.dir, damagedPrefix+name)); err != nil {
			return err
		}
	}
	return j.o.fs.SyncDir(j.dir)
}

// setProven notes, durably, whether the journal can be trusted to hold what
// was promised.
func (j *Journal) setProven(proven bool) error {
	path := filepath.Join(j.dir, unprovenName)
	if proven {
		return errors.Join(j.o.fs.Remove(path), j.o.fs.SyncDir(j.dir))
	}
	f, err := j.o.fs.Create(path)
	if err == nil {
		err = errors.Join(f.Close(), j.o.fs.SyncDir(j.dir))
	}
	return err
}
