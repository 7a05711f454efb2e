package sim

import "bellwether/ha/chord"

// Ordinary returns the ordinary nodes that run. The slice is not to be modified.
func (w *Network) Ordinary() []*Peer { return w.ordinary }

// AddOrdinary starts an ordinary node with a new address, which attaches by way of bootstrap.
func (w *Network) AddOrdinary(bootstrap *Peer) *Peer { return w.StartOrdinary(w.newName(), bootstrap) }

// StartOrdinary is AddOrdinary with the address of a dead peer or a new one.
func (w *Network) StartOrdinary(name chord.Peer, bootstrap *Peer) *Peer {
	p := w.newPeer(name)
	p.Side, w.ordinary = bootstrap.Side, append(w.ordinary, p)
	p.Attach(bootstrap.Name)
	w.Flush(p)
	return p
}

// Promote has an ordinary node join the circle.
func (w *Network) Promote(p *Peer) {
	if p.Ordinary() {
		w.ordinary = without(w.ordinary, p)
		w.place(p)
		p.Promote()
		w.Flush(p)
	}
}
