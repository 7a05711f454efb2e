package ring

import (
	"context"
	"errors"
	"slices"

	"bellwether/controller/api"
	"bellwether/tui/draw"
)

// model is a ring with what the screens derive from it.
type model struct {
	api.Ring
	names api.PNNames
	arcs  arcs
	index map[string]int // in PNs, by address
	slots map[string]int // of letters and colours, by address
	tree  []api.PN       // with each ordinary node after its super node
}

func newModel(r api.Ring) model {
	m := model{Ring: r, names: r.Names(), arcs: arcsOf(r.PNs), index: map[string]int{}}
	for i, p := range r.PNs {
		m.index[p.Address] = i
	}
	for _, p := range r.PNs {
		if !m.isAttached(p) {
			m.tree = append(append(m.tree, p), m.attachedTo(p.Address)...)
		}
	}
	return m.withSlots(nil)
}

// withSlots keeps the slots that PNs had before, and gives each new PN the first free one.
func (m model) withSlots(before map[string]int) model {
	m.slots = map[string]int{}
	taken, free := map[int]bool{}, 0
	for _, p := range m.PNs {
		if slot, ok := before[p.Address]; ok {
			m.slots[p.Address], taken[slot] = slot, true
		}
	}
	for _, p := range m.PNs {
		if _, ok := m.slots[p.Address]; !ok {
			for taken[free] {
				free++
			}
			m.slots[p.Address], taken[free] = free, true
		}
	}
	return m
}

// readModel reads the ring, whose PNs keep their slots.
func readModel(ctx context.Context, source api.RingSource, slots map[string]int) (model, error) {
	if source == nil {
		return model{}, errors.New("this node has no ring")
	}
	r, err := source.Ring(ctx)
	return newModel(r).withSlots(slots), err
}

const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

// letter stands for a PN in the pictures, as its style does.
func (m model) letter(address string) string {
	if i, ok := m.slots[address]; ok && i < len(letters) {
		return letters[i : i+1]
	}
	return "?"
}

func (m model) style(address string) draw.Style {
	i, ok := m.index[address]
	switch {
	case !ok:
		return draw.Normal
	case !m.PNs[i].Up:
		return draw.Bad
	}
	return draw.Series(m.slots[address])
}

// name is a PN's letter, and its name or else its address.
func (m model) name(address string) string { return m.letter(address) + " " + m.names.Of(address) }

func (m model) styledName(address string) string {
	return m.style(address).In(draw.Clean(m.name(address)))
}

// isAttached reports whether a PN is an ordinary node of a super node that is up.
func (m model) isAttached(p api.PN) bool {
	i, ok := m.index[p.AttachedTo]
	return ok && p.Up && !isSuper(p) && isSuper(m.PNs[i])
}

func (m model) attachedTo(address string) []api.PN {
	return filter(m.PNs, func(p api.PN) bool { return p.AttachedTo == address && m.isAttached(p) })
}

// totals are the sums over the PNs that are up.
type totals struct{ up, supers, users int }

func (m model) totals() (t totals) {
	for _, p := range m.PNs {
		if p.Up {
			t.up++
			t.users += p.Users
		}
		if isSuper(p) {
			t.supers++
		}
	}
	return t
}

// health is the ring's state in a word or two.
func (m model) health() string {
	switch t := m.totals(); {
	case t.supers == 0:
		return draw.Bad.In("✗ no super node")
	case t.up < len(m.PNs), slices.ContainsFunc(m.Cuts, unforwarded),
		slices.ContainsFunc(m.PNs, func(p api.PN) bool { return !isSuper(p) && !m.isAttached(p) }):
		return draw.Warn.In("▲ degraded")
	}
	return draw.Good.In("● healthy")
}
