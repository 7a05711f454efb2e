package ha

import (
	"errors"
	"fmt"
	"path/filepath"
	"time"
)

// A journal that was cut short looks like one that ended there. The watermark tells them
// apart: a file of only a header, whose seq the journal had synced. It is written after
// the journal and beside the writer, so it is never too high and delays no write.

const (
	watermarkFile  fileKind = 3
	watermarkEvery          = time.Second
)

// readWatermark returns 0 if there is none of this journal.
func readWatermark(o Options) uint64 {
	if o.Watermark == "" {
		return 0
	}
	f, err := o.fs.Open(o.Watermark)
	if err != nil {
		return 0
	}
	defer func() { _ = f.Close() }() // only read
	s, err := newSegmentReader(f)
	if err != nil || s.header.kind != watermarkFile || s.header.identity != o.Identity {
		return 0
	}
	return s.header.seq
}

// recoverTo reads a directory, which is damaged unless it reaches the watermark.
func recoverTo(watermark uint64, dir string, o Options) (*recovered, error) {
	intact, err := recoverDir(dir, o)
	if err == nil && intact.report.LastSeq < watermark {
		err = fmt.Errorf("it ends at entry %d, but had synced entry %d: %w", intact.report.LastSeq, watermark, ErrCorrupt)
	}
	if !o.Salvage || !errors.Is(err, ErrCorrupt) {
		return intact, err
	}
	rec, err := salvage(dir, o, err)
	if err != nil {
		return nil, err
	}
	if intact != nil {
		rec.table, rec.meta = intact.table, intact.meta
	} else {
		rec.markDamaged()
	}
	rec.report.LastSeq = max(rec.report.LastSeq, watermark)
	rec.meta.loss.At, rec.meta.loss.Cause = o.now(), rec.report.Damage
	return rec, nil
}

// keepWatermark raises the watermark after syncs, until stop, which raises it once more.
func (j *Journal) keepWatermark(seq uint64) (stop func()) {
	if j.o.Watermark == "" {
		return func() {}
	}
	failing := false
	raise := func() {
		stats := j.Stats()
		durable := stats.Durable
		if durable == seq || stats.Overflowed {
			return
		}
		err := j.writeWatermark(durable)
		if err == nil {
			seq = durable
		} else if !failing {
			j.o.Log.Warn("journal: write the watermark", "err", err)
		}
		failing = err != nil
	}
	stopping, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		defer raise()
		for {
			select {
			case <-stopping:
				return
			case <-time.After(watermarkEvery):
				raise()
			}
			select {
			case <-stopping:
				return
			case <-j.synced:
			}
		}
	}()
	return func() { close(stopping); <-done }
}

func (j *Journal) writeWatermark(seq uint64) error {
	f, err := publish(j.o.fs, filepath.Dir(j.o.Watermark), filepath.Base(j.o.Watermark), func(f file) error {
		_, err := f.Write(appendHeader(nil, header{watermarkFile, seq, j.o.Identity}))
		return err
	})
	if err != nil {
		return err
	}
	return f.Close()
}
