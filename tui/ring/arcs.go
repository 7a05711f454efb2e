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
				if at >= 0 && at <= 1 {
					all = append(all, arc{end: at, pn: p.Address})
				}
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

// sectors cuts the circle into n equal sectors, and returns for each PN the part of each
// sector that it owns.
func (all arcs) sectors(n int) map[string][]float64 {
	owned := map[string][]float64{}
	for _, a := range all {
		if owned[a.pn] == nil {
			owned[a.pn] = make([]float64, max(n, 0))
		}
		from, to := (a.end-a.length+1)*float64(n), (a.end+1)*float64(n) // a turn ahead, so that none is negative
		for i := int(from); float64(i) < to; i++ {
			owned[a.pn][i%n] += min(to, float64(i+1)) - max(from, float64(i))
		}
	}
	return owned
}
