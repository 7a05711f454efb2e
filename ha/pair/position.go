package pair

import (
	"cmp"
	"encoding/binary"
)

// Position is a place in the history of a group. Unlike the numbers of a stream, it is
// stored with each copy. The zero value is before the first change.
type Position struct {
	Epoch uint64 `json:"epoch"`
	Since int64  `json:"since"` // Unix nanoseconds at which a process began to serve in that epoch
	Count uint64 `json:"count"` // changes since then
}

// Before reports whether p is earlier than o.
func (p Position) Before(o Position) bool {
	return cmp.Or(cmp.Compare(p.Epoch, o.Epoch), cmp.Compare(p.Since, o.Since), cmp.Compare(p.Count, o.Count)) < 0
}

// Checkpoint gives the position of its sender's copy of a group.
type Checkpoint struct {
	Group   uint32
	Epoch   uint64
	Stream  uint64 // of a server: Head is the position after
	Number  uint64 // this item of this stream
	Head    Position
	Durable Position // a copy that ends before it has lost writes
}

// AppendCheckpoint adds a checkpoint.
func AppendCheckpoint(b []byte, c Checkpoint) []byte {
	b, from := beginSection(b, checkpointSection)
	b = binary.BigEndian.AppendUint32(b, c.Group)
	for _, n := range [...]uint64{
		c.Epoch, c.Stream, c.Number,
		c.Head.Epoch, uint64(c.Head.Since), c.Head.Count,
		c.Durable.Epoch, uint64(c.Durable.Since), c.Durable.Count,
	} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return endSection(b, from)
}

func (r *reader) checkpoint() Checkpoint {
	return Checkpoint{r.u32(), r.u64(), r.u64(), r.u64(), r.position(), r.position()}
}

func (r *reader) position() Position { return Position{r.u64(), int64(r.u64()), r.u64()} }
