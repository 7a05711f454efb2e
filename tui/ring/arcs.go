package ring

import (
	"cmp"
	"slices"

	"bellwether/controller/api"
)

// arc is the part of the circle that ends at a virtual node.
type arc struct {
	end, length float64
	pn          string
}

// arcs are those of a ring, clockwise from 0.
type arcs []arc

func isSuper(p api.PN) bool { return p.Up && p.Tier != api.OrdinaryNode }

func arcsOf(pns []api.PN) (all arcs) {
	for _, p := range pns {
		if isSuper(p) {
			for _, at := range p.Positions {
				all = append(all, arc{end: at, pn: p.Address})
			}
		}
	}
	slices.SortFunc(all, func(a, b arc) int { return cmp.Or(cmp.Compare(a.end, b.end), cmp.Compare(a.pn, b.pn)) })
	for i := range all {
		if i == 0 {
			all[i].length = 1 + all[i].end - all[len(all)-1].end
		} else {
			all[i].length = all[i].end - all[i-1].end
		}
	}
	return all
}

// successor returns the arc that holds a position, or the zero arc if there is none.
func (all arcs) successor(position float64) arc {
	if len(all) == 0 {
		return arc{}
	}
	i, _ := slices.BinarySearchFunc(all, position, func(a arc, at float64) int { return cmp.Compare(a.end, at) })
	return all[i%len(all)]
}

func find(r api.Ring, address string) (api.PN, bool) {
	i := slices.IndexFunc(r.PNs, func(p api.PN) bool { return p.Address == address })
	if i < 0 {
		return api.PN{}, false
	}
	return r.PNs[i], true
}

func filter(pns []api.PN, keep func(api.PN) bool) []api.PN {
	return slices.DeleteFunc(slices.Clone(pns), func(p api.PN) bool { return !keep(p) })
}
