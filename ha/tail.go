package ha

import (
	"slices"
	"time"
)

// TailSize is the size of Options.Tail that suits a worker process, in bytes.
const TailSize = 4 << 20

// tailSyncWithin replaces syncWithin in a journal with a tail. It leaves 10 ms of the
// documented 100 ms for the sync itself.
const tailSyncWithin = 90 * time.Millisecond

// tailGather is the longest wait for other callers before a sync; see gather.
const tailGather = 10 * time.Millisecond

// tail holds the entries that are not yet written, in memory that outlives the process.
// The pending group is built in the first half while the writer writes the second one.
// A half contains entries in the format of a segment, followed by a length of zero.
// The zero value holds nothing.
type tail [2][]byte

const terminator = 4 // bytes

func newTail(memory []byte) tail {
	half := len(memory) / 2
	return tail{memory[:half:half], memory[half : 2*half : 2*half]}
}

// flip swaps the halves, and returns the empty buffer of the next group.
func (t *tail) flip() []byte {
	t[0], t[1] = t[1], t[0]
	return t[0][:0]
}

// extend reports whether the pending group can grow to size bytes, and terminates it there.
// Otherwise the rest of an old value, which a phone chose, could pass for an entry.
func (t *tail) extend(size int) bool {
	if size+terminator > len(t[0]) {
		return false
	}
	clear(t[0][size:][:terminator])
	return true
}

// unused reports whether the memory never held an entry, of which reset clears only the length.
func (t tail) unused() bool {
	return !slices.ContainsFunc(t[:], func(half []byte) bool {
		return slices.ContainsFunc(half[:min(len(half), entryPrefix+entryFixed)], func(b byte) bool { return b != 0 })
	})
}

func (t *tail) reset() {
	for _, half := range t {
		clear(half[:min(len(half), terminator)])
	}
}

// after returns copies of the entries that follow seq without a gap.
func (t *tail) after(seq uint64) (found []entry) {
	for _, b := range [][]byte{t[0], t[1], t[0]} { // either half may be the older one
		for len(b) >= entryPrefix {
			n, err := entryLength(b)
			if err != nil || n+terminator > len(b) {
				break
			}
			e, err := parseEntry(b[:n])
			if err != nil || e.kind == endEntry {
				break
			}
			if b = b[n:]; e.Seq == seq+1 {
				e.Value = slices.Clone(e.Value)
				found, seq = append(found, e), e.Seq
			}
		}
	}
	return found
}

// replayTail appends the entries that the last process left in the tail, syncs them, and
// empties the tail. A new or salvaged journal is not the one that these entries continue.
func (j *Journal) replayTail() error {
	j.tail = newTail(j.o.Tail)
	g := group{first: j.seq + 1, urgent: true}
	if j.seq > 0 && j.recovery.Damage == "" {
		for _, e := range j.tail.after(j.seq) {
			e.back = uint32(g.count)
			g.bytes, j.seq = appendEntry(g.bytes, e), e.Seq
			g.count++
			if j.meta.apply(&e, segmentFile) {
				applyTo(j.table, e)
			}
		}
	}
	if g.count > 0 {
		if err := j.commit(g); err != nil {
			return err
		}
		j.recovery.LastSeq, j.recovery.Records = j.seq, j.table.count
	}
	j.tail.reset()
	j.pending.bytes = j.tail.flip()
	j.kept.Store(j.seq)
	return nil
}

// writable reports whether the pending group has to be written now: for a sync, or
// because the tail does not hold the group, or soon will not. mu is held.
func (j *Journal) writable() bool {
	return j.pending.urgent || len(j.pending.bytes) > len(j.tail[0])/2
}
