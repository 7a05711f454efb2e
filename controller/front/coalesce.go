package front

import (
	"bytes"
	"slices"
	"sync"
	"time"

	"bellwether/controller/cadence"
	"bellwether/controller/guard"
	"bellwether/controller/wire"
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
type coalescer struct {
	mu       sync.Mutex // held while a batch is handled, so that a source's datagrams keep their order
	since    time.Time  // start of the window
	count    int        // REGISTERs in the window, or while active in the period
	active   bool       // a timer is set for the end of the period
	queue    []queuedDatagram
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
		if slices.ContainsFunc(c.queue, func(d queuedDatagram) bool { return d.flow.Remote == flow.Remote }) {
			c.handle()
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
	if c.queue = append(c.queue, queuedDatagram{bytes.Clone(raw), flow, r.from}); len(c.queue) == wire.Batch {
		c.handle()
	}
	return true
}

func (c *coalescer) beginPeriod() {
	c.active, c.count = true, 0
	time.AfterFunc(time.Until(cadence.Next(time.Now(), c.receiver.cluster.State().RegisterPeriod())), c.endPeriod)
}

func (c *coalescer) endPeriod() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.handle()
	if c.active = c.count >= smallestBatch; c.active {
		c.beginPeriod()
	}
}

func (c *coalescer) handle() {
	r := &c.receiver
	r.refresh()
	cause, takes := r.takes()
	r.Begin()
	defer r.End()
	for _, d := range c.queue {
		if r.from, r.socket = d.from, r.at.toward(d.flow.Remote); takes {
			r.parse(d.raw, d.flow)
		} else {
			r.count.drop(cause)
		}
	}
	clear(c.queue)
	c.queue = c.queue[:0]
}
