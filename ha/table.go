package ha

import (
	"maps"
	"slices"
	"unsafe"

	"bellwether/ha/pair"
)

// bucketsPerGroup bounds what one write after a freeze has to copy.
const bucketsPerGroup = pair.Buckets

// recordOverhead is what a record is taken to cost beside key and value.
const recordOverhead = 128

// table holds records by group and key. A view of it costs nothing to take:
// its buckets are shared until the table next writes to them. The owner
// guards it.
type table struct {
	gen    uint64 // buckets of an older generation are shared with a view
	groups map[uint32]*[bucketsPerGroup]bucket
	count  int
	bytes  int64 // of all records, overhead included
}

type bucket struct {
	gen     uint64
	digest  uint64 // sum over the records but that of unsummed; with it, the same on every node
	records records

	unsummed string // key of the one record whose summand is put off, if any
}

// records are those of a bucket, by key.
type records map[string]*kept

// kept is what the table has of a Record beside its group and key. It never changes.
type kept struct {
	epoch, seq uint64
	expires    int64  // as in a file
	sum        uint64 // 0: put off
	value      string // shares the memory of Record.Value; a slice would take more
}

func (k *kept) bytes() []byte { return unsafe.Slice(unsafe.StringData(k.value), len(k.value)) }

func (k *kept) record(group uint32, key string) Record {
	return Record{Group: group, Key: key, Epoch: k.epoch, Seq: k.seq, Expires: expiryTime(k.expires), Value: k.bytes(), sum: k.sum}
}

// view is the content of some groups at one moment; it never changes.
type view []part

// part is a bucket of a view.
type part struct {
	group   uint32
	records records
}

func newTable() *table {
	return &table{groups: make(map[uint32]*[bucketsPerGroup]bucket)}
}

func cost(key string, value int) int64 {
	return int64(len(key)) + int64(value) + recordOverhead
}

// bucket returns the bucket of a key, nil if the group is not there.
func (t *table) bucket(group uint32, key string) *bucket {
	g := t.groups[group]
	if g == nil {
		return nil
	}
	return &g[pair.Bucket(key)]
}

// own makes the bucket's records safe to change.
func (t *table) own(b *bucket) {
	if b.gen != t.gen {
		b.records = maps.Clone(b.records)
		b.gen = t.gen
	}
	if b.records == nil {
		b.records = make(records)
	}
}

func (t *table) record(group uint32, key string) (Record, bool) {
	b := t.bucket(group, key)
	if b == nil {
		return Record{}, false
	}
	k, ok := b.records[key]
	if !ok {
		return Record{}, false
	}
	return k.record(group, key), true
}

// growth returns by how much putting r changes bytes.
func (t *table) growth(r Record) int64 {
	n := cost(r.Key, len(r.Value))
	if old, ok := t.record(r.Group, r.Key); ok {
		n -= cost(old.Key, len(old.Value))
	}
	return n
}

func (t *table) put(r Record) {
	if t.groups[r.Group] == nil {
		t.groups[r.Group] = new([bucketsPerGroup]bucket)
	}
	b := t.bucket(r.Group, r.Key)
	t.own(b)
	t.bytes += cost(r.Key, len(r.Value))
	b.forgetUnsummed(r.Key)
	switch {
	case r.sum != 0:
	case summedLate(r):
		b.putOff(r.Key)
	default:
		r.sum = summand(r)
	}
	if old := b.records[r.Key]; old != nil {
		b.digest -= old.sum
		t.bytes -= cost(r.Key, len(old.value))
		t.count--
	}
	b.digest += r.sum
	t.count++
	b.records[r.Key] = &kept{r.Epoch, r.Seq, expiryNanos(r.Expires), r.sum, unsafe.String(unsafe.SliceData(r.Value), len(r.Value))}
}

func (t *table) remove(group uint32, key string) {
	b := t.bucket(group, key)
	if b == nil {
		return
	}
	old, ok := b.records[key]
	if !ok {
		return
	}
	t.own(b)
	delete(b.records, key)
	b.forgetUnsummed(key)
	b.digest -= old.sum
	t.bytes -= cost(key, len(old.value))
	t.count--
}

// summand is what a record adds to its bucket's digest.
func summand(r Record) uint64 {
	return pair.Sum(r.Key, r.Epoch, expiryNanos(r.Expires), r.Value)
}

// digests returns those of a group.
func (t *table) digests(group uint32) *pair.Digests {
	d := new(pair.Digests)
	if g := t.groups[group]; g != nil {
		for i := range g {
			d[i] = g[i].wholeDigest()
		}
	}
	return d
}

// part returns the records of one bucket, which are not to be changed.
func (t *table) part(group uint32, bucket uint8) records {
	if g := t.groups[group]; g != nil {
		return g[bucket].records
	}
	return nil
}

// filled returns the groups that have records.
func (t *table) filled() []uint32 {
	var out []uint32
	for id, g := range t.groups {
		if slices.ContainsFunc(g[:], func(b bucket) bool { return len(b.records) > 0 }) {
			out = append(out, id)
		}
	}
	return out
}

// freeze returns the content of one group as it is now.
func (t *table) freeze(group uint32) view {
	g := t.groups[group]
	if g == nil {
		return nil
	}
	t.gen++
	return appendBuckets(nil, group, g)
}

// freezeAll returns the content of all groups as it is now.
func (t *table) freezeAll() view {
	t.gen++
	var v view
	for id, g := range t.groups {
		v = appendBuckets(v, id, g)
	}
	return v
}

func appendBuckets(v view, group uint32, g *[bucketsPerGroup]bucket) view {
	for i := range g {
		if len(g[i].records) > 0 {
			v = append(v, part{group, g[i].records})
		}
	}
	return v
}

// each calls fn for every record until it returns false.
func (v view) each(fn func(Record) bool) {
	for _, p := range v {
		for key, k := range p.records {
			if !fn(k.record(p.group, key)) {
				return
			}
		}
	}
}

// expired returns the records of the view that have ended.
func (v view) expired(ended func(Record) bool) []Record {
	var out []Record
	v.each(func(r Record) bool {
		if ended(r) {
			out = append(out, r)
		}
		return true
	})
	return out
}
