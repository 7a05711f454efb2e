package ha

import (
	"slices"
	"time"

	"bellwether/ha/pair"
)

// Put implements Store. The record is safe when the disk has it and, if a
// standby is in sync, that one too.
func (r *Replicated) Put(group uint32, key string, value []byte, expires time.Time, durable func(error)) {
	r.put(group, key, slices.Clone(value), expires, synced, durable)
}

// Share implements Store.
func (r *Replicated) Share(group uint32, key string, value []byte, expires time.Time, durable func(error)) {
	r.put(group, key, value, expires, synced, durable)
}

// PutVolatile is Share, but durable does not wait until the disk has synced the
// record: it is enough that a standby in sync has it, or without one that it
// outlives this process, in the tail or written.
func (r *Replicated) PutVolatile(group uint32, key string, value []byte, expires time.Time, durable func(error)) {
	r.put(group, key, value, expires, volatile, durable)
}

// PutDeferred is Share, but causes no sync and no message of its own: durable waits for
// the next regular ones.
func (r *Replicated) PutDeferred(group uint32, key string, value []byte, expires time.Time, durable func(error)) {
	r.put(group, key, value, expires, deferred, durable)
}

// writeMode says what the callback of a change waits for.
type writeMode uint8

const (
	synced   writeMode = iota // as in Put
	volatile                  // as in PutVolatile
	deferred                  // as in PutDeferred
)

func (r *Replicated) put(group uint32, key string, value []byte, expires time.Time, mode writeMode, durable func(error)) {
	if err := checkSize(key, value); err != nil {
		refuse(durable, err)
		return
	}
	r.mu.Lock()
	m, err := r.changeable(group)
	var epoch uint64
	if err == nil {
		epoch = m.Epoch
	}
	r.mu.Unlock()
	if err != nil {
		refuse(durable, err)
		return
	}
	rec := newRecord(group, key, epoch, value, r.j.o.Clock.groupTime(group, expires)) // outside of the lock, since it costs most
	r.change(putEntry, rec, mode, durable)
}

// Delete implements Store; durable as in Put.
func (r *Replicated) Delete(group uint32, key string, durable func(error)) {
	r.change(deleteEntry, Record{Group: group, Key: key}, synced, durable)
}

// DeleteVolatile is Delete; durable as in PutVolatile.
func (r *Replicated) DeleteVolatile(group uint32, key string, durable func(error)) {
	r.change(deleteEntry, Record{Group: group, Key: key}, volatile, durable)
}

// change makes a change here and puts it into the stream.
func (r *Replicated) change(kind entryType, rec Record, mode writeMode, durable func(error)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m, err := r.changeable(rec.Group)
	switch {
	case err != nil:
	case m.send.Full():
		err = ErrBacklog
	case kind != putEntry || rec.Epoch == m.Epoch:
	case rec.Epoch+1 == m.Epoch: // the same server has gone on meanwhile
		rec = newRecord(rec.Group, rec.Key, m.Epoch, rec.Value, rec.Expires)
	default:
		err = ErrNotServing
	}
	var seq uint64
	if err == nil {
		rec.Epoch = m.Epoch
		seq, err = r.j.keep(kind, rec, durable != nil && mode == synced, nil)
	}
	if err != nil {
		if err == r.j.Err() {
			r.fail(err)
		}
		if m == nil || !r.withhold(m, durable) {
			refuse(durable, err)
		}
		return
	}
	it := itemOf(kind, rec)
	awaited := durable != nil && mode != deferred
	if awaited && mode == volatile && kind == putEntry {
		it.Bucket = pair.Urgent
	}
	at := time.Now()
	now := r.clock.Now(at)
	m.send.Append(now, it)
	if durable != nil {
		m.send.Promise(now, seq, mode == volatile, durable)
		r.release(m)
	}
	switch {
	case m.Peer == "":
	case awaited && mode == volatile:
		r.sendBy(at)
	case mode == volatile && kind == deleteEntry:
		r.poke()
	default: // or sooner, with its sync: see handed
		r.sendBy(at.Add(tickEvery))
	}
}
