package ha

import (
	"slices"
	"sync"

	"bellwether/ha/pair"
)

// loadBatch is how many entries go into the table at a time.
const loadBatch = 512 * bucketsPerGroup

// loader fills a table with one batch of entries while the caller reads the next. It fills bucket
// by bucket, so that a map stays in the processor's cache. The entries of one key keep their order.
type loader struct {
	table            *table
	count            int
	reading, filling [bucketsPerGroup][]entry
	filled           sync.WaitGroup
}

func (l *loader) add(e entry) {
	e.Value, e.sum = slices.Clone(e.Value), summand(e.Record)
	i := pair.Bucket(e.Key)
	l.reading[i] = append(l.reading[i], e)
	if l.count++; l.count%loadBatch == 0 {
		l.swap()
		l.filled.Go(l.fill)
	}
}

// finish returns when the table has all entries.
func (l *loader) finish() {
	l.swap()
	l.fill()
}

func (l *loader) swap() {
	l.filled.Wait()
	l.reading, l.filling = l.filling, l.reading
}

func (l *loader) fill() {
	for i, entries := range &l.filling {
		for _, e := range entries {
			if e.kind == deleteEntry {
				l.table.remove(e.Group, e.Key)
			} else {
				l.table.put(e.Record)
			}
		}
		l.filling[i] = entries[:0]
	}
}
