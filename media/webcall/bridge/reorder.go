package bridge

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"bellwether/media/stream/reception"
	"bellwether/media/stream/secure"
)

const (
	reorderTimeout = 20 * time.Millisecond  // for a missing packet, if its source takes no NACKs
	repairTimeout  = 400 * time.Millisecond // if it does
	nackInterval   = 40 * time.Millisecond  // between two NACKs for one packet

	maxWaiting = secure.RetransmitWindow // sequence numbers, from the first that is missing
)

// reorderBuffer puts the video of one source in order, because many phones discard a late packet.
// Only the packets behind a gap wait.
type reorderBuffer struct {
	next     uint16          // the sequence number that is due
	waiting  []waitingPacket // in order
	repaired int             // packets that came after a NACK for them
}

type waitingPacket struct {
	packet
	route  route
	since  time.Time // when the gap before it was seen
	nacked time.Time // when that was last asked for
}

// push reports whether p is to be forwarded at once. Otherwise it keeps a copy, or drops a duplicate.
func (o *reorderBuffer) push(p packet, r route, now time.Time) bool {
	if p.seq == o.next && len(o.waiting) == 0 {
		o.next++
		return true
	}
	// A Receiver drops duplicates, but takes very late ones for a new source.
	if behind := o.next - p.seq; behind > 0 && behind <= 2*maxWaiting {
		return behind < reception.MaxMisorder
	}
	i, found := slices.BinarySearchFunc(o.waiting, p.seq, func(w waitingPacket, seq uint16) int { return cmp.Compare(w.seq-o.next, seq-o.next) })
	if found {
		return false
	}
	w := waitingPacket{packet: p, route: r, since: now}
	if w.payload = bytes.Clone(p.payload); i < len(o.waiting) {
		w.since, w.nacked = o.waiting[i].since, o.waiting[i].nacked
	}
	if !w.nacked.IsZero() {
		o.repaired++
	}
	o.waiting = slices.Insert(o.waiting, i, w)
	return false
}

// due reports whether there is a packet for pop.
func (o *reorderBuffer) due(timeout time.Duration, now time.Time) bool {
	n := len(o.waiting)
	return n > 0 && (o.waiting[0].seq == o.next || now.Sub(o.waiting[0].since) >= timeout || o.waiting[n-1].seq-o.next >= maxWaiting)
}

// pop removes the first packet. lost says that packets before it are given up.
func (o *reorderBuffer) pop() (w waitingPacket, lost bool) {
	w, lost = o.waiting[0], o.waiting[0].seq != o.next
	o.waiting, o.next = slices.Delete(o.waiting, 0, 1), w.seq+1
	return w, lost
}

// missing returns the sequence numbers for which a NACK is due.
func (o *reorderBuffer) missing(now time.Time) (numbers []uint16) {
	seq := o.next
	for i := range o.waiting {
		w := &o.waiting[i]
		if now.Sub(w.nacked) >= nackInterval {
			for w.nacked = now; seq != w.seq; seq++ {
				numbers = append(numbers, seq)
			}
		}
		seq = w.seq + 1
	}
	return numbers
}
