package webhook

import (
	"cmp"
	"errors"
	"slices"
)

// batchBytes ends a batch, which shares a link with SIP.
const batchBytes = 32 << 10

// HandOver passes events to adopt, in batches, and removes those for which adopt returns nil. To keep
// their order, the events of a call stay while it is in progress or one of them is being sent.
func (q *Queue) HandOver(inProgress map[string]bool, adopt func([]Record) error) error {
	for {
		batch, records := q.batch(inProgress)
		if len(batch) == 0 {
			return nil
		}
		err := adopt(records)
		q.mu.Lock()
		for _, e := range batch {
			if e.busy = false; err == nil {
				q.remove(e)
			}
		}
		q.mu.Unlock()
		if q.signal(); err != nil {
			return err
		}
	}
}

func (q *Queue) batch(inProgress map[string]bool) (batch []*entry, records []Record) {
	q.mu.Lock()
	defer q.mu.Unlock()
	size := 0
	for call, events := range q.calls {
		if inProgress[call] || slices.ContainsFunc(events, func(e *entry) bool { return e.busy }) {
			continue
		}
		for i, e := range events {
			if size >= batchBytes && (i == 0 || size >= 2*batchBytes) { // a page can give many calls one id
				return batch, records
			}
			e.busy = true
			batch, records, size = append(batch, e), append(records, e.Record), size+len(e.Body)
		}
	}
	return batch, records
}

// Adopt takes the events of another group, and returns when they are on disk and replicated.
func (q *Queue) Adopt(records []Record) (err error) {
	stored := make(chan error, len(records))
	q.mu.Lock()
	size := q.bytes
	for _, r := range records {
		size += len(r.Body)
	}
	if len(q.pending)+len(records) > maxEvents || size > maxBytes {
		q.mu.Unlock()
		return errors.New("the queue of " + q.what + "s is full")
	}
	for _, r := range records {
		q.store(r, func(err error) { stored <- err })
	}
	q.mu.Unlock()
	for range records {
		err = cmp.Or(err, <-stored)
	}
	return err
}
