package chord

import (
	"bytes"
	"cmp"
	"crypto/sha1"
	"encoding/binary"
	"iter"
	"slices"
	"time"
)

// Change is a record as it is to be on disk, with its times on this peer's clock. Its
// CBOR keys are stored.
type Change struct {
	Key     string `cbor:"1,keyasint"`
	Name    string `cbor:"2,keyasint,omitzero"`
	Value   []byte `cbor:"3,keyasint,omitempty"`
	Version uint64 `cbor:"4,keyasint"`
	// In Unix nanoseconds; 0: never.
	Expires   int64 `cbor:"5,keyasint,omitzero"`
	Forgotten int64 `cbor:"6,keyasint,omitzero"`

	Removed bool `cbor:"-"` // the peer keeps the record no longer
}

// item is a record that this peer keeps.
type item struct {
	Change
	sum uint64 // of what is equal at all peers
}

func deadline(now time.Time, d time.Duration) int64 {
	const longest = 100 * 365 * 24 * time.Hour
	if d == 0 {
		return 0
	}
	return now.Add(min(d, longest)).UnixNano()
}

func passed(deadline int64, now time.Time) bool { return deadline != 0 && deadline <= now.UnixNano() }

func remaining(deadline int64, now time.Time) time.Duration {
	if deadline == 0 {
		return 0
	}
	return max(1, time.Duration(deadline-now.UnixNano()))
}

func (r Record) change(now time.Time) Change {
	return Change{Key: r.Key, Name: r.Name, Value: r.Value, Version: r.Version, Expires: deadline(now, r.TTL), Forgotten: deadline(now, r.Retain)}
}

func (c Change) record(now time.Time) Record {
	return Record{Key: c.Key, Name: c.Name, Value: c.Value, Version: c.Version, TTL: remaining(c.Expires, now), Retain: remaining(c.Forgotten, now)}
}

// current reports whether the record is neither deleted nor expired.
func (c Change) current(now time.Time) bool { return len(c.Value) > 0 && !passed(c.Expires, now) }

func (it item) large() bool { return Record{Value: it.Value}.large() }

func (it item) offer() Offer { return Offer{it.Key, it.Name, it.Version, it.sum} }

// entry is the records of one key.
type entry struct {
	id    ID
	items []item // by name
	// claimed is the tick at which this peer last owned the key, or was asked by its
	// owner to keep it.
	claimed int
	cutOff  bool // at a keeper: the owner has not answered the last comparison
}

// current returns the records that are neither deleted nor expired. e may be nil.
func (e *entry) current(now time.Time) (all []Record) {
	if e != nil {
		for _, it := range e.items {
			if it.current(now) {
				all = append(all, it.record(now))
			}
		}
	}
	return all
}

func (e *entry) find(name string) (int, bool) {
	return slices.BinarySearchFunc(e.items, name, func(it item, name string) int { return cmp.Compare(it.Name, name) })
}

// records returns those that are not forgotten, also deleted and expired ones.
func (e *entry) records(now time.Time) (all []Record) {
	for _, it := range e.items {
		if !passed(it.Forgotten, now) {
			all = append(all, it.record(now))
		}
	}
	return all
}

// size is that of those records, as it counts towards maxKey.
func (e *entry) size(now time.Time) (size int) {
	for _, it := range e.items {
		if !passed(it.Forgotten, now) {
			size += it.record(now).size() + recordOverhead
		}
	}
	return size
}

// olderDeletions returns, for the deleted and expired records beyond keptDeletions, versions that are
// forgotten at once. They outrank no version but the one that they replace.
func (e *entry) olderDeletions(now time.Time) (forgotten []Record) {
	ended := slices.DeleteFunc(slices.Clone(e.items), func(it item) bool { return it.current(now) || passed(it.Forgotten, now) })
	slices.SortStableFunc(ended, func(a, b item) int { return cmp.Compare(b.Version, a.Version) })
	size := 0
	for _, it := range ended {
		size += it.record(now).size() + recordOverhead
		if size > keptDeletions {
			forgotten = append(forgotten, Record{Key: it.Key, Name: it.Name, Version: it.Version + 1, Retain: time.Nanosecond})
		}
	}
	return forgotten
}

// contents returns the small ones of those records, or offers of the large ones, or both.
func (e *entry) contents(now time.Time, small, offer bool) (m Message) {
	for _, it := range e.items {
		switch {
		case passed(it.Forgotten, now):
		case it.large() && offer:
			m.Offers = append(m.Offers, it.offer())
		case !it.large() && small:
			m.Records = append(m.Records, it.record(now))
		}
	}
	return m
}

// store keeps entries in the order of their IDs, in buckets by the first byte so that an
// insertion moves few. The zero value is empty.
type store struct {
	buckets [][]*entry // nil until the first entry
}

func (s *store) position(id ID) (int, bool) {
	return slices.BinarySearchFunc(s.buckets[id[0]], id, func(e *entry, id ID) int { return e.id.Compare(id) })
}

func (s *store) get(id ID) *entry {
	if s.buckets != nil {
		if i, ok := s.position(id); ok {
			return s.buckets[id[0]][i]
		}
	}
	return nil
}

// item returns a record, also a forgotten one, or nil.
func (s *store) item(key, name string) *item {
	if e := s.get(Hash(key)); e != nil {
		if i, ok := e.find(name); ok {
			return &e.items[i]
		}
	}
	return nil
}

// merge keeps c if it is later than the stored version, and reports whether it was.
func (s *store) merge(c Change, now time.Time, tick int) bool {
	id := Hash(c.Key)
	if s.buckets == nil {
		s.buckets = make([][]*entry, 256)
	}
	at, ok := s.position(id)
	if !ok {
		s.buckets[id[0]] = slices.Insert(s.buckets[id[0]], at, &entry{id: id})
	}
	e := s.buckets[id[0]][at]
	e.claimed = tick
	i, ok := e.find(c.Name)
	held := ok && !passed(e.items[i].Forgotten, now)
	if held && (c.Version < e.items[i].Version || c.Version == e.items[i].Version && bytes.Equal(c.Value, e.items[i].Value)) {
		return false
	}
	sum := sha1.Sum(slices.Concat(id[:], binary.BigEndian.AppendUint64(nil, c.Version), []byte(c.Name), []byte{0}, c.Value))
	next := item{c, binary.BigEndian.Uint64(sum[:])}
	switch {
	case !ok:
		e.items = slices.Insert(e.items, i, next)
	case held && !next.offer().after(e.items[i].offer()):
		return false
	default:
		e.items[i] = next
	}
	return true
}

func (s *store) delete(id ID) {
	if i, ok := s.position(id); ok {
		s.buckets[id[0]] = slices.Delete(s.buckets[id[0]], i, i+1)
	}
}

// arc yields the entries in (start, end], in that order.
func (s *store) arc(start, end ID) iter.Seq[*entry] {
	return func(yield func(*entry) bool) {
		last := int(end[0] - start[0])
		if last == 0 && start.Compare(end) >= 0 {
			last = 256 // the first bucket once more
		}
		for i := 0; i <= last && s.buckets != nil; i++ {
			for _, e := range s.buckets[start[0]+byte(i)] {
				if (i > 0 || e.id.Compare(start) > 0) && (i < last || e.id.Compare(end) <= 0) && !yield(e) {
					return
				}
			}
		}
	}
}

func (s *store) all() iter.Seq[*entry] { return s.arc(ID{}, ID{}) }

// digests are equal at two peers if they have the same small, or large, records in an arc.
// They read no value: each record was hashed when it was stored.
func (s *store) digests(start, end ID, now time.Time) (small, large uint64) {
	for e := range s.arc(start, end) {
		for _, it := range e.items {
			switch {
			case passed(it.Forgotten, now):
			case it.large():
				large += it.sum
			default:
				small += it.sum
			}
		}
	}
	return small, large
}
