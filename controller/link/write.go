package link

import (
	"fmt"
	"time"

	"bellwether/controller/machine/cadence"
)

const (
	// stall is how long the peer may take none of writeChunk bytes.
	stall      = 5 * time.Second
	writeChunk = 256 << 10
)

// push sees to it that the queue is written. It is called with mu held, which it
// gives back.
func (c *Conn) push() {
	first := !c.busy && len(c.queue) > 0
	c.busy = c.busy || first
	c.mu.Unlock()
	if first {
		c.signal()
	}
}

// Flush has what is queued written, and never waits. What the stream takes at once the
// caller writes himself: to wake the writer would cost more.
func (c *Conn) Flush() {
	c.mu.Lock()
	if !c.busy && len(c.queue) > 0 {
		if n := c.nc.Offer(c.queue); n > 0 {
			c.queue = c.queue[:copy(c.queue, c.queue[n:])]
		}
	}
	c.push()
}

// How full a link is, in per cent of Options.QueueBytes.
const (
	Slow    = 25 // who can should wait
	Crowded = 50 // the rest is for what matters most
)

// Fill says how full the link is.
func (c *Conn) Fill() (percent int) { return 100 * c.Queued() / c.o.QueueBytes }

// Await waits for a link that is slow, at most for a time. After that was in vain nobody
// waits for it until it has moved: a peer that does not read holds up nobody.
func (c *Conn) Await(limit time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stuck || 100*len(c.queue) < Slow*c.o.QueueBytes {
		return
	}
	if c.taken == nil {
		c.taken = make(chan struct{})
	}
	taken := c.taken
	c.mu.Unlock()
	select {
	case <-taken:
	case <-time.After(limit):
	}
	c.mu.Lock()
	c.stuck = c.stuck || c.taken == taken
}

// swap takes the queue. mu is held.
func (c *Conn) swap() (out []byte) {
	out, c.queue, c.spare = c.queue, c.spare[:0], nil
	if c.taken != nil {
		close(c.taken)
	}
	c.taken, c.stuck = nil, false
	return out
}

// reuse returns a buffer to be used again, if it did not hold much more than SIP
// frames.
func (c *Conn) reuse(b []byte) []byte {
	if cap(b) > 2*c.o.QueueBytes {
		return nil
	}
	return b[:0]
}

func (c *Conn) signal() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// write sends whatever has gathered in the queue, as few writes as it takes, and a
// keep-alive at each interval.
func (c *Conn) write() error {
	var alive keepAlive
	for tick := cadence.After(c.o.Alive); ; {
		select {
		case <-c.wake:
			if err := c.flush(); err != nil {
				return fmt.Errorf("write link: %w", err)
			}
			if alive.idle {
				alive.wrote = time.Now()
			}
		case now := <-tick:
			frame, period := alive.tick(now, c.sip.Swap(false), c.o.MayIdle != nil && c.o.MayIdle()), c.o.Alive
			if alive.idle {
				period = idleTick
			}
			tick = cadence.After(period)
			c.mu.Lock()
			if len(c.queue) == 0 && !c.busy && cap(c.queue)+cap(c.spare) > writeChunk {
				c.queue, c.spare = nil, nil // the link is quiet: what a burst needed is let go
			}
			if frame != 0 {
				c.queue = appendHeader(c.queue, frame, 0)
			}
			c.push()
		case <-c.ctx.Done():
			return nil
		}
	}
}

// flush writes the queue until it is empty.
func (c *Conn) flush() error {
	for {
		c.mu.Lock()
		if c.busy = len(c.queue) > 0 && c.ctx.Err() == nil; !c.busy {
			c.mu.Unlock()
			return nil
		}
		out := c.swap()
		c.mu.Unlock()
		for rest := out[c.nc.Offer(out):]; len(rest) > 0; {
			n := min(len(rest), writeChunk)
			// A stream without deadlines (there is none among ours)
			// would only lose the detection of a stalled peer.
			_ = c.nc.SetWriteDeadline(time.Now().Add(stall))
			if _, err := c.nc.Write(rest[:n]); err != nil {
				return err
			}
			rest = rest[n:]
		}
		c.mu.Lock()
		c.spare = c.reuse(out)
		c.mu.Unlock()
	}
}
