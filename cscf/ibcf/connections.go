package ibcf

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/cscf/encoding/packed"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
)

const (
	connectionPrefix   = "trunk-connection/"
	connectionVersion  = 1
	connectionLifetime = 7 * 24 * time.Hour // after its last request
	connectionRefresh  = time.Hour
	maxConnections     = 256 // the least recently stored one makes room
)

// connections are those over which trunks have sent requests, with the time of their records. They
// are stored so that the next holder of the service address can probe them.
type connections struct {
	mu     sync.Mutex
	stored map[sipmsg.Flow]time.Time
}

// Connections lists the connections that trunks may still use.
func (b *IBCF) Connections() []sipmsg.Flow {
	c := &b.connections
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.stored, func(_ sipmsg.Flow, at time.Time) bool { return time.Since(at) >= connectionLifetime })
	return slices.Collect(maps.Keys(c.stored))
}

// noteConnection stores the flow of a trunk's request, if that is a connection.
func (b *IBCF) noteConnection(flow sipmsg.Flow) {
	if flow.Conn == 0 {
		return
	}
	c, now := &b.connections, time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if now.Sub(c.stored[flow]) < connectionRefresh {
		return
	}
	flow.Node = strings.Clone(flow.Node) // it outlives the frame's buffer
	c.stored[flow] = now
	var w packed.Writer
	w.Number(connectionVersion)
	w.Flow(flow)
	b.env.Store.Put(b.env.Group.ID, connectionPrefix+flow.String(), w.Piece().Bytes(), now.Add(connectionLifetime), nil)
	if len(c.stored) > maxConnections {
		oldest := slices.MinFunc(slices.Collect(maps.Keys(c.stored)), func(x, y sipmsg.Flow) int { return c.stored[x].Compare(c.stored[y]) })
		delete(c.stored, oldest)
		b.env.Store.Delete(b.env.Group.ID, connectionPrefix+oldest.String(), nil)
	}
}

func (c *connections) load(r ha.Record) {
	in := packed.Of(r.Value).Read()
	if version, flow := in.Number(), in.Flow(); version == connectionVersion && in.Err() == nil {
		c.stored[flow] = r.Expires.Add(-connectionLifetime)
	}
}
