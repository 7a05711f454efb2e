package admission

import (
	"sync/atomic"
	"time"

	"bellwether/cscf/eventrouter"
	"bellwether/cscf/sipmsg"
)

// RepeatedFor is for how long a request is repeated at most: 64·T1 (RFC 3261
// §17.1.1.2).
const RepeatedFor = 32 * time.Second

// Recent knows which requests were let in lately, by Call-ID and CSeq number, in 4 MB.
// The zero value knows none. It is safe for concurrent use.
type Recent [1 << 16][8]atomic.Uint64

// The parts of a place in it, above the 32 bits of the second in which it was written.
const (
	shared = 1 << 32           // it stands for others, too, of which nothing is known
	marks  = 1<<64 - (1 << 33) // of the request's hash
)

// Entry is a request that asks to be let in. It keeps nothing of the message.
type Entry struct {
	// Known says that it was let in, or that the INVITE of this ACK or CANCEL was.
	Known bool
	// Repeat says that it may be under way already: it must not be answered 503.
	Repeat bool

	place *atomic.Uint64
	value uint64
}

// Look says what is known of a request.
func (r *Recent) Look(m *sipmsg.Message, now time.Time) Entry {
	call, second := eventrouter.Key(m.CallID()), uint32(now.Unix())
	number, _ := m.CSeq()
	place, mark, held, doubt := r.find(call, number, second)
	if held != 0 && held&marks == mark {
		return Entry{Known: true, Repeat: true} // and is not known for longer by that
	}
	e := Entry{place: place, value: mark | uint64(second), Repeat: doubt}
	if held != 0 {
		e.value |= shared
	}
	return e
}

// find returns the mark of a request, its place in its row or else a free one or else the
// first, and what is there; 0 if that is old. There is doubt if the row has run over lately.
func (r *Recent) find(call uint64, number, second uint32) (place *atomic.Uint64, mark, held uint64, doubt bool) {
	hash := call + uint64(number)*0x9e3779b97f4a7c15 // odd, so each number has another row
	row, mark := &r[hash%uint64(len(r))], hash&marks
	for i := range row {
		v := row[i].Load()
		if age := time.Duration(int32(second-uint32(v))) * time.Second; age.Abs() > RepeatedFor {
			v = 0
		}
		if v != 0 && v&marks == mark {
			return &row[i], mark, v, false
		}
		if doubt = doubt || v&shared != 0; i == 0 || v == 0 {
			place, held = &row[i], v
		}
	}
	return place, mark, held, doubt
}

// Admit notes that the request was let in. The zero Entry notes nothing.
func (e Entry) Admit() {
	if e.place != nil {
		e.place.Store(e.value)
	}
}
