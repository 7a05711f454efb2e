package link

import (
	"bytes"
	"crypto/rand"
	"sync"
	"sync/atomic"
)

// direct is the short way between the ends of a link that are in one process. It is
// taken while the peer has handled everything that went by the stream, so nothing
// overtakes anything.
type direct struct {
	id      string // in the hello; "": nobody is to find this end
	peer    atomic.Pointer[Conn]
	sent    uint64        // frames by the stream
	handled atomic.Uint64 // of those of the peer
}

var (
	endsMu sync.Mutex
	ends   = map[string]*Conn{} // of this process, by id
)

// meetable makes this end one that its peer finds, if that is wanted, and returns its
// id.
func (c *Conn) meetable() string {
	if !c.o.Direct {
		return ""
	}
	c.direct.id = rand.Text()
	endsMu.Lock()
	defer endsMu.Unlock()
	ends[c.direct.id] = c
	return c.direct.id
}

// meet looks for the end with an id in this process.
func (c *Conn) meet(id string) {
	if !c.o.Direct || id == "" {
		return
	}
	endsMu.Lock()
	defer endsMu.Unlock()
	c.direct.peer.Store(ends[id])
}

func (c *Conn) part() {
	if c.direct.id == "" {
		return
	}
	c.direct.peer.Store(nil)
	endsMu.Lock()
	defer endsMu.Unlock()
	delete(ends, c.direct.id)
}

// hand gives a frame to the peer's handler, if it can be done here and now.
func (c *Conn) hand(f *SIP) bool {
	peer := c.direct.peer.Load()
	if peer == nil || peer.ctx.Err() != nil {
		return false
	}
	c.mu.Lock()
	behind := c.direct.sent != peer.direct.handled.Load()
	c.mu.Unlock()
	if behind {
		return false
	}
	g := *f
	g.Raw = bytes.Clone(f.Raw)
	peer.h.SIP(peer, &g)
	return true
}
