package front

import (
	"bytes"
	"slices"
	"sync"
	"time"

	"bellwether/controller/front/guard"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/machine/wire"
	"bellwether/cscf/sipmsg"
)

// Coalescing begins when coalesceAfter REGISTERs arrive within coalesceWindow, and ends with
// a state.RegisterPeriod that brings fewer than smallestBatch.
const (
	coalesceAfter  = 32
	coalesceWindow = 200 * time.Millisecond
	smallestBatch  = 2
	// maxCoalesced is the most REGISTERs of a period. The readers handle a flood in parallel.
	maxCoalesced = 256
)

// coalescer has the REGISTERs of a busy entry handled in batches, at the same instants on all
// nodes. A batch shares its wake-ups, its request to the leader and its disk syncs.
//
// REGISTERs without and with credentials take turns. The former need the leader and the latter
// the disks, so each is needed only every second period. A phone that responds to its challenge
// within a period finds that the next turn is its own. REGISTERs of different turns may
// overtake each other; a phone sends one at a time (RFC 3261 §10.2).
type coalescer struct {
	mu       sync.Mutex          // held while a batch is handled, so that no other method overtakes a source's REGISTER
	since    time.Time           // start of the window
	count    int                 // REGISTERs in the window, or while active in the period
	active   bool                // a timer is set for the end of the period
	queues   [2][]queuedDatagram // by turn
	receiver receiver
}

type queuedDatagram struct {
	raw  []byte
	flow sipmsg.Flow
	from guard.Source
}

// coalesce reports whether a datagram waits for its batch, and copies the datagram if so.
func (r *receiver) coalesce(raw []byte, flow sipmsg.Flow) bool {
	c := &r.at.registers
	c.mu.Lock()
	defer c.mu.Unlock()
	if !bytes.HasPrefix(raw, []byte("REGISTER ")) || c.count >= maxCoalesced {
		for turn, queue := range c.queues {
			if slices.ContainsFunc(queue, func(d queuedDatagram) bool { return d.flow.Remote == flow.Remote }) {
				c.handle(turn)
			}
		}
		return false
	}
	if !c.active {
		if r.now.Sub(c.since) > coalesceWindow {
			c.since, c.count = r.now, 0
		}
		if c.count++; c.count <= coalesceAfter {
			return false
		}
		c.receiver.Front, c.receiver.at = r.Front, r.at
		c.beginPeriod()
	}
	c.count++
	turn := turnOf(raw)
	if c.queues[turn] = append(c.queues[turn], queuedDatagram{bytes.Clone(raw), flow, r.from}); len(c.queues[turn]) == wire.Batch {
		c.handle(turn)
	}
	return true
}

// turnOf is 1 for a REGISTER with a digest response, else 0. It does not parse: a wrong
// result only picks the other batch.
func turnOf(raw []byte) int {
	if _, value, _ := bytes.Cut(raw, []byte(`response="`)); len(value) > 0 && value[0] != '"' {
		return 1
	}
	return 0
}

func (c *coalescer) beginPeriod() {
	c.active, c.count = true, 0
	period := c.receiver.cluster.State().RegisterPeriod()
	end := cadence.Next(time.Now(), period)
	time.AfterFunc(time.Until(end), func() { c.endPeriod(int(end.UnixNano() / int64(period) & 1)) })
}

func (c *coalescer) endPeriod(turn int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.handle(turn)
	if c.active = c.count >= smallestBatch; c.active {
		c.beginPeriod()
	} else {
		c.handle(1 - turn)
	}
}

func (c *coalescer) handle(turn int) {
	r := &c.receiver
	r.refresh()
	cause, takes := r.takes()
	r.Begin()
	defer r.End()
	for _, d := range c.queues[turn] {
		if r.from, r.socket = d.from, r.at.toward(d.flow.Remote); takes {
			r.parse(d.raw, d.flow)
		} else {
			r.count.drop(cause)
		}
	}
	clear(c.queues[turn])
	c.queues[turn] = c.queues[turn][:0]
}
