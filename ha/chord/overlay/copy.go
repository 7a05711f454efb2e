package overlay

import (
	"net"
	"time"

	"bellwether/ha/chord"
)

// Copy is chord.Node.Copy. A peer that is still entering the ring counts as cut off.
func (o *Overlay) Copy(key string) chord.Copy {
	o.mu.Lock()
	defer o.mu.Unlock()
	c := o.node.Copy(o.cfg.Clock.Now(), key)
	c.CutOff = c.CutOff || !o.joined
	return c
}

// Settled is chord.Node.Settled, for a peer that has entered the ring.
func (o *Overlay) Settled() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.joined && o.node.Settled()
}

// LikelyOwner is chord.Node.LikelyOwner, and "" while the peer enters the ring.
func (o *Overlay) LikelyOwner(key string) chord.Peer {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.joined {
		return ""
	}
	return o.node.LikelyOwner(chord.Hash(key))
}

// Kept is chord.Node.Kept.
func (o *Overlay) Kept() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.node.Kept(o.cfg.Clock.Now())
}

// PutCopy is chord.Node.PutCopy. done is called once, perhaps before PutCopy returns, and
// without an error only when the records are in the journal.
func (o *Overlay) PutCopy(key string, records []chord.Record, done func(error)) {
	err := net.ErrClosed
	o.step(func(time.Time) { err = o.node.PutCopy(o.cfg.Clock.Now(), key, records...) })
	if err != nil {
		done(err)
	} else if !o.step(func(time.Time) { o.journal.afterWrite(done) }) {
		done(net.ErrClosed)
	}
}
