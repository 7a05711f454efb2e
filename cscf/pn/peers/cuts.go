package peers

import (
	"cmp"
	"maps"
	"slices"

	"bellwether/controller/api"
	"bellwether/ha/chord"
)

// LinkReport is how a PN reaches the others. Its CBOR keys are on the wire.
type LinkReport struct {
	Via  map[chord.Peer]chord.Peer `cbor:"1,keyasint,omitempty"` // of each PN with a link; "": directly
	Down []chord.Peer              `cbor:"2,keyasint,omitempty"`
}

func (p *Peers) Reach() LinkReport {
	r := LinkReport{Via: map[chord.Peer]chord.Peer{}}
	for peer, route := range p.Ring.Routes() {
		r.Via[peer] = route.Via
	}
	up, down, _ := p.Ring.Members()
	r.Down = slices.DeleteFunc(append(up, down...), func(peer chord.Peer) bool {
		_, linked := r.Via[peer]
		return linked || !p.Ring.IsDown(peer)
	})
	return r
}

// CutsOf returns the pairs without a direct link, by what the PNs that are up report. A PN that
// one takes for down makes a pair if it has reported itself, or if a third has a link to it.
func CutsOf(reports map[chord.Peer]LinkReport) []api.RingCut {
	up, cuts := map[chord.Peer]bool{}, map[[2]chord.Peer]api.RingCut{}
	add := func(a, b, via chord.Peer) {
		if pair := [2]chord.Peer{min(a, b), max(a, b)}; cuts[pair].Via == "" {
			cuts[pair] = api.RingCut{One: string(pair[0]), Other: string(pair[1]), Via: string(via)}
		}
	}
	for _, pn := range slices.Sorted(maps.Keys(reports)) {
		up[pn] = true
		for peer, via := range reports[pn].Via {
			if up[peer] = true; via != "" {
				add(pn, peer, via)
			}
		}
	}
	for pn, r := range reports {
		for _, peer := range r.Down {
			if up[peer] {
				add(pn, peer, "")
			}
		}
	}
	return slices.SortedFunc(maps.Values(cuts), func(a, b api.RingCut) int {
		return cmp.Or(cmp.Compare(a.One, b.One), cmp.Compare(a.Other, b.Other))
	})
}
