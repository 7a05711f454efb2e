package pair

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
)

// A message is a header and sections, all numbers big endian:
//
//	header   version:1 cluster:8 instance:8
//	section  type:1 length:4 body
//	data     group:4 epoch:8 stream:8 for.instance:8 for.count:4 prev:8 last:8 item...
//	item     kind:1 bucket:1 epoch:8 expires:8 len(key):2 len(value):4 key value
//	ack      group:4 epoch:8 stream:8 instance:8 count:4 pos:8 checked:8 flags:1 differ[32]
//	refusal  group:4 epoch:8
//	checkpoint  group:4 epoch:8 stream:8 number:8 head durable, both: epoch:8 since:8 count:8
//	time     group:4 now:8 wall:8
//
// What follows the known fields of an ack or a refusal, and sections of an
// unknown type, are skipped: they belong to a newer minor version.
const (
	version = 1

	headerSize  = 1 + 8 + 8
	sectionSize = 1 + 4
	dataFixed   = 4 + 8 + 8 + 8 + 4 + 8 + 8
	itemFixed   = 1 + 1 + 8 + 8 + 2 + 4
	ackFixed    = 4 + 8 + 8 + 8 + 4 + 8 + 8 + 1 + Buckets/8
	refusedSize = 4 + 8

	dataSection    = 1
	ackSection     = 2
	refusalSection = 3

	checkpointSection = 4
	timeSection       = 5

	gapFlag     = 1
	refusedFlag = 2

	_            = 4 // version 0.3.0 sets it
	countingFlag = 8
	fetchFlag    = 16
)

// Limits of one item, in bytes.
const (
	MaxKey   = 4 << 10
	MaxValue = 1 << 20
)

// Errors of Decode.
var (
	ErrVersion = errors.New("pair message of an unknown protocol version")
	ErrCluster = errors.New("pair message of another cluster")
	ErrMessage = errors.New("malformed pair message")
)

// Message is what one process says to another.
type Message struct {
	Instance uint64 // of the process that sent it
	Data     []Data
	Acks     []Ack
	Refusals []Refusal

	Checkpoints []Checkpoint
	Times       []Time
}

// Tag returns the mark of a cluster in messages.
func Tag(cluster string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(cluster))
	return h.Sum64()
}

// AppendHeader begins a message.
func AppendHeader(b []byte, cluster, instance uint64) []byte {
	b = append(b, version)
	b = binary.BigEndian.AppendUint64(b, cluster)
	return binary.BigEndian.AppendUint64(b, instance)
}

func beginSection(b []byte, typ byte) ([]byte, int) {
	return append(b, typ, 0, 0, 0, 0), len(b) + sectionSize
}

func endSection(b []byte, from int) []byte {
	binary.BigEndian.PutUint32(b[from-4:], uint32(len(b)-from))
	return b
}

// AppendData adds a part of a stream.
func AppendData(b []byte, d *Data) []byte {
	size := sectionSize + dataFixed
	for i := range d.Items {
		size += d.Items[i].size()
	}
	b = slices.Grow(b, size)
	b, from := beginSection(b, dataSection)
	b = binary.BigEndian.AppendUint32(b, d.Group)
	for _, n := range [...]uint64{d.Epoch, d.Stream, d.For.Instance} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	b = binary.BigEndian.AppendUint32(b, d.For.Count)
	b = binary.BigEndian.AppendUint64(b, d.Prev)
	b = binary.BigEndian.AppendUint64(b, d.Last)
	for i := range d.Items {
		it := &d.Items[i]
		b = append(b, byte(it.Kind), it.Bucket)
		b = binary.BigEndian.AppendUint64(b, it.Epoch)
		b = binary.BigEndian.AppendUint64(b, uint64(it.Expires))
		b = binary.BigEndian.AppendUint16(b, uint16(len(it.Key)))
		b = binary.BigEndian.AppendUint32(b, uint32(len(it.Value)))
		b = append(b, it.Key...)
		b = append(b, it.Value...)
	}
	return endSection(b, from)
}

// AppendAck adds an acknowledgement.
func AppendAck(b []byte, a *Ack) []byte {
	b, from := beginSection(b, ackSection)
	b = binary.BigEndian.AppendUint32(b, a.Group)
	for _, n := range [...]uint64{a.Epoch, a.Stream, a.Session.Instance} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	b = binary.BigEndian.AppendUint32(b, a.Session.Count)
	b = binary.BigEndian.AppendUint64(b, a.Pos)
	b = binary.BigEndian.AppendUint64(b, a.Checked)
	var flags byte
	if a.Gap {
		flags |= gapFlag
	}
	if a.Refused {
		flags |= refusedFlag
	}
	if a.Counting {
		flags |= countingFlag
	}
	if a.Fetch {
		flags |= fetchFlag
	}
	b = append(b, flags)
	for _, n := range a.Differ {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return endSection(b, from)
}

// AppendRefusal adds a refusal.
func AppendRefusal(b []byte, r Refusal) []byte {
	b, from := beginSection(b, refusalSection)
	b = binary.BigEndian.AppendUint32(b, r.Group)
	b = binary.BigEndian.AppendUint64(b, r.Epoch)
	return endSection(b, from)
}

// reader takes fields from a message. Beyond its end all are zero.
type reader struct {
	b   []byte
	bad bool
}

func (r *reader) bytes(n int) []byte {
	if n > len(r.b) {
		r.bad, r.b = true, nil
		return nil
	}
	out := r.b[:n:n]
	r.b = r.b[n:]
	return out
}

func (r *reader) u8() byte {
	if b := r.bytes(1); b != nil {
		return b[0]
	}
	return 0
}

func (r *reader) u16() uint16 {
	if b := r.bytes(2); b != nil {
		return binary.BigEndian.Uint16(b)
	}
	return 0
}

func (r *reader) u32() uint32 {
	if b := r.bytes(4); b != nil {
		return binary.BigEndian.Uint32(b)
	}
	return 0
}

func (r *reader) u64() uint64 {
	if b := r.bytes(8); b != nil {
		return binary.BigEndian.Uint64(b)
	}
	return 0
}

// Decode reads a message of a cluster. Values of items are views of b. Errors
// are ErrVersion, ErrCluster and ErrMessage.
func Decode(b []byte, cluster uint64) (*Message, error) {
	r := reader{b: b}
	if v := r.u8(); r.bad || v != version {
		return nil, fmt.Errorf("version %d, known is %d: %w", v, version, ErrVersion)
	}
	if tag := r.u64(); !r.bad && tag != cluster {
		return nil, ErrCluster
	}
	m := &Message{Instance: r.u64()}
	for len(r.b) > 0 && !r.bad {
		typ, n := r.u8(), r.u32()
		s := reader{b: r.bytes(int(n))}
		if r.bad {
			break
		}
		switch typ {
		case dataSection:
			d, err := s.data()
			if err != nil {
				return nil, err
			}
			m.Data = append(m.Data, d)
		case ackSection:
			m.Acks = append(m.Acks, s.ack())
		case checkpointSection:
			m.Checkpoints = append(m.Checkpoints, s.checkpoint())
		case timeSection:
			m.Times = append(m.Times, Time{s.u32(), int64(s.u64()), int64(s.u64())})
		case refusalSection:
			m.Refusals = append(m.Refusals, Refusal{s.u32(), s.u64()})
		}
		r.bad = r.bad || s.bad
	}
	if r.bad {
		return nil, fmt.Errorf("it ends early: %w", ErrMessage)
	}
	return m, nil
}

func (r *reader) data() (Data, error) {
	d := Data{Group: r.u32(), Epoch: r.u64(), Stream: r.u64()}
	d.For = Session{r.u64(), r.u32()}
	d.Prev, d.Last = r.u64(), r.u64()
	for len(r.b) > 0 && !r.bad {
		it := Item{Kind: Kind(r.u8()), Bucket: r.u8(), Epoch: r.u64(), Expires: int64(r.u64())}
		key, value := int(r.u16()), int(r.u32())
		it.Key, it.Value = string(r.bytes(key)), r.bytes(value)
		switch {
		case r.bad:
		case key > MaxKey || value > MaxValue || it.Expires < 0:
			return Data{}, fmt.Errorf("item beyond its limits: %w", ErrMessage)
		case it.Kind < Put || it.Kind > Check:
			return Data{}, fmt.Errorf("item of kind %d: %w", it.Kind, ErrMessage)
		case it.Kind == Check && value != Buckets*8:
			return Data{}, fmt.Errorf("check of %d bytes: %w", value, ErrMessage)
		}
		d.Items = append(d.Items, it)
	}
	if d.Prev > d.Last || uint64(len(d.Items)) > d.Last-d.Prev || len(d.Items) > 0 && d.Stream == 0 {
		return Data{}, fmt.Errorf("items %d to %d of %d: %w", d.Prev+1, d.Prev+uint64(len(d.Items)), d.Last, ErrMessage)
	}
	return d, nil
}

func (r *reader) ack() Ack {
	a := Ack{Group: r.u32(), Epoch: r.u64(), Stream: r.u64()}
	a.Session = Session{r.u64(), r.u32()}
	a.Pos, a.Checked = r.u64(), r.u64()
	flags := r.u8()
	a.Gap, a.Refused = flags&gapFlag != 0, flags&refusedFlag != 0
	a.Counting, a.Fetch = flags&countingFlag != 0, flags&fetchFlag != 0
	for i := range a.Differ {
		a.Differ[i] = r.u64()
	}
	return a
}

// size is what an item takes in a message.
func (it *Item) size() int { return itemFixed + len(it.Key) + len(it.Value) }

func appendDigests(b []byte, d *Digests) []byte {
	for _, n := range d {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return b
}

func parseDigests(b []byte) *Digests {
	d := new(Digests)
	for i := range d {
		d[i] = binary.BigEndian.Uint64(b[8*i:])
	}
	return d
}
