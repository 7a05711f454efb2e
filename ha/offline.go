package ha

import (
	"errors"
	"fmt"
	"io/fs"
	"time"
)

// Contents is what can be read of a journal.
type Contents struct {
	Records []Record
	Epochs  map[uint32]uint64 // in which each group was last written; 0: not known
	Damage  string            // why records may be missing; "": none is

	seq uint64
}

// ReadJournal returns the intact records of the journal in dir, or in o.Overflow if that
// continues it. It changes nothing. Errors are ErrIdentity, ErrVersion or those of the disk.
func ReadJournal(dir string, o Options) (Contents, error) {
	o.Salvage = true
	o = o.withDefaults()
	rec, err := recoverTo(readWatermark(o), dir, o)
	if err != nil {
		return Contents{}, fmt.Errorf("read journal %s: %w", dir, err)
	}
	c := Contents{Epochs: map[uint32]uint64{}, Damage: rec.report.Damage, seq: rec.report.LastSeq}
	if later, err := recoverDir(o.Overflow, o); err == nil && later.report.LastSeq > c.seq {
		rec, c.Damage, c.seq = later, "", later.report.LastSeq
	}
	if c.Damage == "" && rec.report.Unproven && !rec.meta.loss.At.IsZero() {
		c.Damage = rec.meta.loss.Cause
	}
	for group, t := range rec.meta.timelines {
		c.Epochs[group] = t.Head.Epoch
	}
	for _, group := range rec.table.filled() {
		rec.table.freeze(group).each(o.Clock.timesOfDay(group, func(r Record) bool {
			c.Records = append(c.Records, r)
			return true
		}))
	}
	return c, nil
}

// WriteJournal makes a journal of c.Records, without their history, in a directory that has
// none. It begins far after the journal that was read, so no tail or overflow continues it.
func WriteJournal(dir string, c Contents, o Options) error {
	j := &Journal{dir: dir, o: o.withDefaults(), table: newTable()}
	if names, err := j.o.fs.Names(dir); len(names) > 0 || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("write journal %s: %w", dir, errors.Join(err, fs.ErrExist))
	}
	for _, r := range c.Records {
		r = newRecord(r.Group, r.Key, 0, r.Value, o.Clock.groupTime(r.Group, r.Expires))
		r.Seq = 1
		j.table.put(r)
	}
	if o.Clock != nil {
		j.meta.clock = o.Clock.encode(readClocks(time.Now()))
	}
	segment, _, err := j.beginIn(compaction{seq: c.seq + salvageGap<<10, view: j.freeze(), to: dir})
	if err == nil {
		err = segment.Close()
	}
	if err != nil {
		return fmt.Errorf("write journal %s: %w", dir, err)
	}
	return nil
}
