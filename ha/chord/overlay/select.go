package overlay

import (
	"net"
	"time"

	"bellwether/ha/chord"
)

// Select is chord.Node.Select. match is called with a lock held.
func (o *Overlay) Select(match func(key, name string) bool) (records []chord.Record) {
	o.step(func(time.Time) { records = o.node.Select(o.cfg.Clock.Now(), match) })
	return records
}

// Successors is chord.Node.Successors.
func (o *Overlay) Successors(key string) (peers []chord.Peer, err error) {
	err = net.ErrClosed
	o.step(func(time.Time) { peers, err = o.node.Successors(key) })
	return peers, err
}

// Members returns Peers, Down and Attached of Status, without the cost of counting users.
func (o *Overlay) Members() (up, down, attached []chord.Peer) {
	o.step(func(time.Time) { up, down, attached = o.node.Peers(), o.node.DownPeers(), o.node.Attached() })
	return up, down, attached
}

// Served is chord.Node.Served, with Copy's rule for being cut off. match is called with a lock held.
func (o *Overlay) Served(match func(name string) bool) (keys []string) {
	o.step(func(time.Time) { keys = o.node.Served(o.cfg.Clock.Now(), !o.joined, match) })
	return keys
}
