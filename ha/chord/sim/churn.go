package sim

import (
	"slices"

	"bellwether/ha/chord"
)

// Grow adds peers one after the other until so many run.
func (w *Network) Grow(peers int) {
	if len(w.live) == 0 {
		w.Add(nil)
	}
	for len(w.live) < peers {
		p := w.Add(w.Any())
		for w.Drain(); !p.Joined(); {
			w.Run(1)
		}
	}
}

// Churn takes random steps: mostly a message is delivered, and now and then time passes,
// a peer joins up to a number of peers, or one dies whose death is Survivable.
func (w *Network) Churn(steps, peers int) {
	for range steps {
		switch dice, p := w.Rand.IntN(200), w.Any(); {
		case dice < 2 && len(w.live) < peers:
			w.Add(w.anyMember())
		case dice < 4:
			if w.Survivable(p) && (!p.member() || len(w.members()) > 1) {
				w.Kill(p)
			}
		case dice == 4 && !p.member():
			p.Join(w.anyMember().Name) // its bootstrap peer may have died
			w.Flush(p)
		case !w.Step():
			w.Tick()
		}
	}
	for _, p := range w.live {
		p.Join(w.anyMember().Name)
		w.Flush(p)
	}
}

// member reports whether all the peer's virtual nodes are in the ring.
func (p *Peer) member() bool {
	return !slices.ContainsFunc(p.VNodes(), func(v chord.VNodeStatus) bool { return !v.Member })
}

func (w *Network) members() []*Peer {
	return slices.DeleteFunc(slices.Clone(w.live), func(p *Peer) bool { return !p.member() })
}

func (w *Network) anyMember() *Peer {
	members := w.members()
	return members[w.Rand.IntN(len(members))]
}
