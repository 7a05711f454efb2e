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

// entry is the records of one key.
type entry struct {
	id    ID
	items []item // by name
	// claimed is the tick at which this peer last owned the key, or was asked by its
	// owner to keep it.
	claimed int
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
	if !ok {
		e.items = slices.Insert(e.items, i, item{})
	} else if old := e.items[i]; !passed(old.Forgotten, now) && cmp.Or(cmp.Compare(c.Version, old.Version), bytes.Compare(c.Value, old.Value)) <= 0 {
		return false
	}
	sum := sha1.Sum(slices.Concat(id[:], binary.BigEndian.AppendUint64(nil, c.Version), []byte(c.Name), []byte{0}, c.Value))
	e.items[i] = item{c, binary.BigEndian.Uint64(sum[:])}
	return true
}

func (s *store) delete(id ID) {
	if i, ok := s.position(id); ok {
		s.buckets[id[0]] = slices.Delete(s.buckets[id[0]], i, i+1)
	}
}

// arc yields the entries in (start, end].
func (s *store) arc(start, end ID) iter.Seq[*entry] {
	return func(yield func(*entry) bool) {
		last := int(end[0] - start[0])
		if last == 0 && start.Compare(end) >= 0 {
			last = 255
		}
		for i := 0; i <= last && s.buckets != nil; i++ {
			for _, e := range s.buckets[start[0]+byte(i)] {
				if e.id.In(start, end) && !yield(e) {
					return
				}
			}
		}
	}
}

func (s *store) all() iter.Seq[*entry] { return s.arc(ID{}, ID{}) }

// digest is equal at two peers if they have the same records in an arc, and 0 for none.
func (s *store) digest(start, end ID, now time.Time) (sum uint64) {
	for e := range s.arc(start, end) {
		for _, it := range e.items {
			if !passed(it.Forgotten, now) {
				sum += it.sum
			}
		}
	}
	return sum
}
