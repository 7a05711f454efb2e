package ring

import (
	"fmt"
	"math"
	"slices"

	"bellwether/controller/api"
	"bellwether/tui/draw"
)

// circle draws the identifier circle as a band, clockwise from the top. Lengths are in dots.
type circle struct {
	*draw.Canvas
	model
	plain        bool // letters in place of colours
	center       draw.Point
	inner, outer float64 // radii of the band
	margin       float64 // around the band
}

// newCircle draws the band into w columns and h lines, with the arcs of one PN marked outside.
func newCircle(m model, marked string, plain bool, w, h int) circle {
	c := circle{Canvas: draw.NewCanvas(w, h, plain), model: m, plain: plain, center: draw.Point{X: float64(w), Y: float64(2 * h)}}
	radius := min(c.center.X, c.center.Y)
	c.margin = max(4, radius/9)
	if plain { // has no room for marks finer than a cell
		c.margin, marked = 1, ""
	}
	c.outer = radius - c.margin
	c.inner = c.outer - max(4, radius/8)
	if c.inner > 0 {
		c.markArcs(marked)
		c.band()
	}
	return c
}

// at returns the point of a position at a radius.
func (c circle) at(position, radius float64) draw.Point {
	sin, cos := math.Sincos(2 * math.Pi * position)
	return draw.Point{X: c.center.X + radius*sin, Y: c.center.Y - radius*cos}
}

// polar is the inverse of at.
func (c circle) polar(p draw.Point) (position, radius float64) {
	x, y := p.X-c.center.X, c.center.Y-p.Y
	return math.Mod(math.Atan2(x, y)/(2*math.Pi)+1, 1), math.Hypot(x, y)
}

// band gives each sector to the PN that owns most of it, since most arcs are shorter than a cell.
func (c circle) band() {
	const sectorLength = 5
	owners := make([]string, 1+int(2*math.Pi*c.outer/sectorLength))
	most, owned := make([]float64, len(owners)), c.arcs.sectors(len(owners))
	for _, p := range c.PNs {
		for i, part := range owned[p.Address] {
			if part > most[i] {
				most[i], owners[i] = part, p.Address
			}
		}
	}
	within := func(radius float64) bool { return radius >= c.inner && radius < c.outer }
	for y := 0.0; y < 2*c.center.Y; y += 4 {
		for x := 0.0; x < 2*c.center.X; x += 2 {
			middle := draw.Point{X: x + 1, Y: y + 2}
			position, radius := c.polar(middle)
			owner := owners[int(position*float64(len(owners)))]
			if c.plain && within(radius) {
				c.Text(middle, c.letter(owner), c.style(owner))
			}
			if c.plain || radius < c.inner-2 || radius > c.outer+2 {
				continue
			}
			for i := range 8 {
				dot := draw.Point{X: x + float64(i%2) + 0.5, Y: y + float64(i/2) + 0.5}
				if _, radius := c.polar(dot); within(radius) {
					c.Dot(dot, c.style(owner))
				}
			}
		}
	}
}

// markArcs draws the arcs of a PN in the margin, each at least a dot long.
func (c circle) markArcs(address string) {
	step := 1 / (4 * math.Pi * c.outer)
	for _, a := range c.arcs {
		for back := 0.0; a.pn == address && back <= a.length; back += step {
			c.Line(c.at(a.end-back, c.outer+c.margin*0.7), c.at(a.end-back, c.outer+c.margin-0.6), c.style(address))
		}
	}
}

// nodeAt is where a PN is drawn within the band. That says nothing of its positions.
func (c circle) nodeAt(address string) (draw.Point, bool) {
	i := slices.IndexFunc(c.tree, func(p api.PN) bool { return p.Address == address })
	return c.at(float64(i)/float64(max(1, len(c.tree))), min(c.inner*0.75, c.inner-5)), i >= 0
}

// link draws a line between two PNs.
func (c circle) link(from, to string, style draw.Style) {
	a, knownFrom := c.nodeAt(from)
	b, knownTo := c.nodeAt(to)
	if knownFrom && knownTo {
		c.Line(a, b, style)
	}
}

// nodes draws each PN as its letter, and those in front last.
func (c circle) nodes(chosen string, front ...string) {
	const labelLength = 10
	spacious := 2*math.Pi*c.inner*0.75 >= labelLength*float64(len(c.PNs))
	node := func(p api.PN) {
		label, style := c.letter(p.Address), c.style(p.Address)
		switch {
		case !p.Up:
			label = "✗" + label
		case !spacious:
		case isSuper(p):
			label = "●" + label
		default:
			label = "○" + label
		}
		if p.Address == chosen {
			label = "[" + label + "]"
		}
		at, _ := c.nodeAt(p.Address)
		c.Text(at, label, style)
	}
	for _, p := range c.PNs {
		node(p)
	}
	for _, address := range append(front, chosen) {
		if p, ok := find(c.Ring, address); ok {
			node(p)
		}
	}
}

// overview draws the PNs, with each ordinary node linked to its super node, around the totals.
func (c circle) overview(chosen string) []string {
	for _, p := range filter(c.PNs, c.isAttached) {
		c.link(p.Address, p.AttachedTo, draw.Dim)
	}
	c.cuts(chosen)
	if t := c.totals(); c.inner >= 20 {
		c.Text(draw.Point{X: c.center.X, Y: c.center.Y - 2}, count(t.users, "user"), draw.Strong)
		c.Text(draw.Point{X: c.center.X, Y: c.center.Y + 2}, fmt.Sprintf("%d/%d up", t.up, len(c.PNs)), draw.Dim)
	}
	c.nodes(chosen)
	return c.Lines()
}

// route returns the PNs of a lookup, from the one that asked to the owner.
func route(self string, u api.RingUser) []string {
	return slices.Compact(slices.Concat([]string{self}, u.Hops, []string{u.Owner}))
}

// lookup draws the numbered hops of a lookup, and a line from the owner to the user's key.
func (c circle) lookup(u api.RingUser) []string {
	pns := route(c.Self, u)
	key := c.at(u.Position, c.inner-2)
	if owner, ok := c.nodeAt(u.Owner); ok {
		c.Line(owner, key, c.style(u.Owner))
	}
	for i, to := range pns[1:] {
		c.link(pns[i], to, draw.Strong)
		a, _ := c.nodeAt(pns[i])
		b, _ := c.nodeAt(to)
		c.Text(draw.Point{X: (a.X + b.X) / 2, Y: (a.Y + b.Y) / 2}, fmt.Sprint(i+1), draw.KeyCap)
	}
	c.nodes("", pns...)
	c.Text(key, "◆", draw.Strong)
	return c.Lines()
}

// fingers draws lines from a virtual node to the PNs of its successor and its fingers. The
// fingers themselves are too near on the circle to be told apart.
func (c circle) fingers(v api.VirtualNode) []string {
	from := c.at(position(v.ID), c.inner-2)
	targets := slices.Clone(v.Successors[:min(1, len(v.Successors))])
	for _, f := range v.Fingers {
		targets = append(targets, f.PN)
	}
	for _, pn := range targets {
		if to, ok := c.nodeAt(pn); ok {
			c.Line(from, to, c.style(pn))
		}
	}
	c.nodes("", targets...)
	c.Text(from, "◆", draw.Strong)
	return c.Lines()
}

// circleSize returns the size of the circle's panel in a room; 0, 0 if there is too little.
func circleSize(w, h int) (width, height int) {
	const minWidth, minHeight, below = 72, 14, 4
	if w < minWidth || h < minHeight {
		return 0, 0
	}
	height = min(h-below, w*21/100+1)
	return 2*height - 2, height
}
