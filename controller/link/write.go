package link

import (
	"fmt"
	"time"
)

const (
	// stall is how long the peer may take none of writeChunk bytes.
	stall      = 5 * time.Second
	writeChunk = 256 << 10
)

// push sees to it that the queue is written. It is called with mu held, which it
// gives back.
func (c *Conn) push() {
	first := !c.busy
	c.busy = true
	c.mu.Unlock()
	if first {
		c.signal()
	}
}

// swap takes the queue. mu is held.
func (c *Conn) swap() (out []byte) {
	out, c.queue, c.spare = c.queue, c.spare[:0], nil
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
	tick := time.NewTicker(c.o.Alive)
	defer tick.Stop()
	for {
		select {
		case <-c.wake:
			if err := c.flush(); err != nil {
				return fmt.Errorf("write link: %w", err)
			}
		case <-tick.C:
			c.mu.Lock()
			if len(c.queue) == 0 && !c.busy {
				c.queue, c.spare = nil, nil // the link is quiet: what a burst needed is let go
			}
			c.queue = appendHeader(c.queue, frameAlive, 0)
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
		for rest := out; len(rest) > 0; {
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
