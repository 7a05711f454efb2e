package front

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"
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
//
// Nothing else overtakes a source's REGISTER. A reader waits for a batch only for that reason,
// or if it has filled the next one.
type coalescer struct {
	unhandled atomic.Int32 // datagrams in queues and inHand

	handling sync.Mutex // held while a batch is handled; taken before mu
	receiver receiver

	mu     sync.Mutex
	since  time.Time           // start of the window
	count  int                 // REGISTERs in the window, or while active in the period
	active bool                // a timer is set for the end of the period
	queues [2][]queuedDatagram // by turn
	inHand []queuedDatagram    // the batch that is being handled; changes under both locks
	turn   int                 // of inHand
}

type queuedDatagram struct {
	raw  []byte
	flow sipmsg.Flow
	from guard.Source
}

// coalesce reports whether a datagram waits for its batch, and copies the datagram if so.
func (r *receiver) coalesce(raw []byte, flow sipmsg.Flow) bool {
	c := &r.at.registers
	register := bytes.HasPrefix(raw, []byte("REGISTER "))
	if !register && c.unhandled.Load() == 0 {
		return false
	}
	var due [2]bool // by turn
	c.mu.Lock()
	waits := register && c.admit(r)
	if waits {
		turn := turnOf(raw)
		c.unhandled.Add(1)
		c.queues[turn] = append(c.queues[turn], queuedDatagram{bytes.Clone(raw), flow, r.from})
		due[turn] = len(c.queues[turn]) == wire.Batch
	} else {
		earlier := func(d queuedDatagram) bool { return d.flow.Remote == flow.Remote }
		for turn, queue := range c.queues {
			due[turn] = slices.ContainsFunc(queue, earlier) || turn == c.turn && slices.ContainsFunc(c.inHand, earlier)
		}
	}
	c.mu.Unlock()
	for turn := range due {
		if due[turn] {
			c.handle(r.Front, r.at, turn)
		}
	}
	return waits
}

// admit counts a REGISTER, and reports whether it is for a batch. The caller holds mu.
func (c *coalescer) admit(r *receiver) bool {
	if c.count >= maxCoalesced {
		return false
	}
	if !c.active {
		if r.now.Sub(c.since) > coalesceWindow {
			c.since, c.count = r.now, 0
		}
		if c.count++; c.count <= coalesceAfter {
			return false
		}
		c.beginPeriod(r.Front, r.at)
	}
	c.count++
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

func (c *coalescer) beginPeriod(f *Front, at *listener) {
	c.active, c.count = true, 0
	period := f.cluster.State().RegisterPeriod()
	end := cadence.Next(time.Now(), period)
	time.AfterFunc(time.Until(end), func() { c.endPeriod(f, at, int(end.UnixNano()/int64(period)&1)) })
}

func (c *coalescer) endPeriod(f *Front, at *listener, turn int) {
	c.mu.Lock()
	active := c.count >= smallestBatch
	if c.active = active; active {
		c.beginPeriod(f, at)
	}
	c.mu.Unlock()
	if c.handle(f, at, turn); !active {
		c.handle(f, at, 1-turn)
	}
}

// handle returns when all that was queued for a turn has been handled.
func (c *coalescer) handle(f *Front, at *listener, turn int) {
	c.handling.Lock()
	defer c.handling.Unlock()
	c.mu.Lock()
	c.inHand, c.queues[turn], c.turn = c.queues[turn], c.inHand, turn
	c.mu.Unlock()

	r := &c.receiver
	r.Front, r.at = f, at
	r.refresh()
	cause, takes := r.takes()
	r.Begin()
	for _, d := range c.inHand {
		if r.from, r.socket = d.from, r.at.toward(d.flow.Remote); takes {
			r.parse(d.raw, d.flow)
		} else {
			r.count.drop(cause)
		}
	}
	r.End()
	r.state = nil // an idle listener must not keep it in memory

	c.mu.Lock()
	defer c.mu.Unlock()
	c.unhandled.Add(-int32(len(c.inHand)))
	c.inHand = slices.Delete(c.inHand, 0, len(c.inHand))
}
