package pair

import "iter"

// Holder is where a standby keeps a group's records.
type Holder interface {
	// Put and Delete take a change or say why not; then the stream waits.
	Put(Record) error
	Delete(key string, epoch uint64) error
	// Sum returns the summand of the record under key, if there is one.
	Sum(key string) (uint64, bool)
	// Keys are those in a bucket now; they may be deleted meanwhile.
	Keys(bucket uint8) iter.Seq[string]
	Digests() *Digests
}

// Receiver is a standby's side of the stream of one group, while one epoch of
// it lasts.
type Receiver struct {
	epoch   uint64
	next    func() Session
	session Session

	stream  uint64
	pos     uint64
	last    uint64 // newest number of the server
	checked uint64
	differ  Set
	gap     bool
	refused error

	filling bool // within a bucket
	bucket  uint8
	seen    map[string]struct{} // keys of it so far

	replaced, removed int // by buckets, in this stream
}

// NewReceiver returns a receiver without a stream. next returns a session
// that was never used before.
func NewReceiver(epoch uint64, next func() Session) *Receiver {
	return &Receiver{epoch: epoch, next: next, session: next()}
}

// Data applies what is new in a part of a stream and reports whether that is to
// be acknowledged at once: it had items, something before it is missing, or the
// stream is not the present one. Else the next heartbeat is soon enough.
func (r *Receiver) Data(d *Data, h Holder) bool {
	if d.Epoch != r.epoch {
		return false
	}
	r.gap = false
	if d.Stream != r.stream {
		// Anything but its very beginning, made for this session, is of an
		// earlier stream or came too soon.
		if d.Stream == 0 || d.For != r.session || d.Prev != 0 || len(d.Items) == 0 {
			return true
		}
		r.adopt(d.Stream)
	}
	r.last = max(r.last, d.Last)
	if d.Prev > r.pos {
		r.gap = true
		return true
	}
	known := r.pos - d.Prev
	if known >= uint64(len(d.Items)) {
		return len(d.Items) > 0 || d.Stream == 0
	}
	for i := range d.Items[known:] {
		if r.refused = r.apply(&d.Items[known+uint64(i)], h); r.refused != nil {
			return true
		}
		r.pos++
	}
	return true
}

func (r *Receiver) adopt(stream uint64) {
	*r = Receiver{epoch: r.epoch, next: r.next, session: r.next(), stream: stream, replaced: r.replaced, removed: r.removed}
}

func (r *Receiver) apply(it *Item, h Holder) error {
	switch it.Kind {
	case Put:
		if r.filling {
			return r.fill(it, h)
		}
		return h.Put(it.record())
	case Delete: // also without a record, since it counts for the Position
		return h.Delete(it.Key, it.Epoch)
	case Begin:
		r.filling, r.bucket, r.seen = true, it.Bucket, map[string]struct{}{}
	case End:
		if r.filling && r.bucket == it.Bucket {
			return r.endBucket(it.Epoch, h)
		}
	case Check:
		r.checked = r.pos + 1
		r.differ = parseDigests(it.Value).Differ(h.Digests())
	}
	return nil
}

// fill takes one record of a bucket. What is there already costs no write.
func (r *Receiver) fill(it *Item, h Holder) error {
	have, ok := h.Sum(it.Key)
	if !ok || have != Sum(it.Key, it.Epoch, it.Expires, it.Value) {
		if err := h.Put(it.record()); err != nil {
			return err
		}
		if ok {
			r.replaced++
		}
	}
	r.seen[it.Key] = struct{}{}
	return nil
}

// endBucket deletes what the server does not have.
func (r *Receiver) endBucket(epoch uint64, h Holder) error {
	for key := range h.Keys(r.bucket) {
		if _, ok := r.seen[key]; ok {
			continue
		}
		if err := h.Delete(key, epoch); err != nil {
			return err
		}
		r.removed++
	}
	r.filling, r.seen = false, nil
	return nil
}

func (it *Item) record() Record { return Record{it.Key, it.Epoch, it.Expires, it.Value} }

// Ack returns where the receiver is.
func (r *Receiver) Ack(group uint32) Ack {
	return Ack{
		Group: group, Epoch: r.epoch, Stream: r.stream, Session: r.session, Pos: r.pos,
		Checked: r.checked, Differ: r.differ, Gap: r.gap, Refused: r.refused != nil,
	}
}

// Verified reports whether the last check of the present stream found
// everything equal.
func (r *Receiver) Verified() bool { return r.checked > 0 && r.differ.empty() }

// Check returns the number of the last check of the present stream, and
// whether everything was equal.
func (r *Receiver) Check() (number uint64, equal bool) { return r.checked, r.Verified() }

// Position returns what is applied, and what the server is known to have.
func (r *Receiver) Position() (pos, last uint64) { return r.pos, r.last }

// Divergence returns how many records of the buckets that were sent were here
// in another version, and how many were not the server's at all, and counts
// anew.
func (r *Receiver) Divergence() (replaced, removed int) {
	replaced, removed = r.replaced, r.removed
	r.replaced, r.removed = 0, 0
	return replaced, removed
}

// Err returns why the store took no more, or nil.
func (r *Receiver) Err() error { return r.refused }
