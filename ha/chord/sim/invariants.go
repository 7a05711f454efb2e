package sim

import (
	"fmt"
	"slices"

	"bellwether/ha/chord"
)

// vnode is what the checks know of a virtual node, also of a dead one.
type vnode struct {
	chord.VNode
	rank       int // on the circle
	member     bool
	list       []chord.VNode
	successors []*vnode // of list
}

// best returns the first successor that is a member; v itself in a ring of one.
func (v *vnode) best() *vnode {
	if len(v.successors) == 0 {
		return v
	}
	for _, s := range v.successors {
		if s.member {
			return s
		}
	}
	return nil
}

// circle is all virtual nodes that there ever were, by ID.
type circle struct {
	vnodes []*vnode
	byID   map[chord.ID]*vnode
}

func (c *circle) search(id chord.ID) int {
	i, _ := slices.BinarySearchFunc(c.vnodes, id, func(v *vnode, id chord.ID) int { return v.ID.Compare(id) })
	return i
}

func (c *circle) add(x chord.VNode) *vnode {
	if c.byID[x.ID] == nil {
		at := c.search(x.ID)
		c.byID[x.ID] = &vnode{VNode: x}
		c.vnodes = slices.Insert(c.vnodes, at, c.byID[x.ID])
		for i, v := range c.vnodes[at:] {
			v.rank = at + i
		}
	}
	return c.byID[x.ID]
}

// observe copies a peer's pointers, and reports whether they have changed.
func (c *circle) observe(p *Peer) (changed bool) {
	for i, now := range p.VNodes() {
		if v := p.vnodes[i]; v.member != now.Member || !slices.Equal(v.list, now.Successors) {
			v.member, v.list, v.successors, changed = now.Member, now.Successors, nil, true
			for _, x := range v.list {
				v.successors = append(v.successors, c.byID[x.ID])
			}
		}
	}
	return changed
}

// refresh brings the circle up to date where Flush has not.
func (w *Network) refresh() {
	if w.watch == nil {
		for _, p := range w.live {
			w.circle.observe(p)
		}
	}
}

// distance counts the places from a to b, a whole turn if they are the same.
func (c *circle) distance(a, b *vnode) int { return (b.rank-a.rank+len(c.vnodes)-1)%len(c.vnodes) + 1 }

// Watch has Zave's invariants checked after each step that changes a member or its
// successors, and report called with the first that does not hold, or nil; without report
// it ends that. I2 is checked if the ring has more than r peers now, with one virtual node
// each: a list leaves out a peer's later virtual nodes.
func (w *Network) Watch(report func(error)) {
	w.refresh()
	w.watch, w.principals = report, 0
	if w.cfg.VirtualNodes == 1 && len(w.live) > w.cfg.Successors {
		w.principals = w.cfg.Successors + 1
	}
}

// check counts the lists of answers as if they had been adopted, too.
func (c *circle) check(principals int, answers []chord.Message) error {
	members, skips := 0, make([]int, len(c.vnodes)+1) // skips has the differences of how many lists skip a place
	skip := func(from, to *vnode) {
		skips[from.rank+1]++
		if skips[to.rank]--; to.rank <= from.rank {
			skips[0]++
		}
	}
	var last *vnode
	for _, v := range c.vnodes {
		if !v.member {
			continue
		}
		if members, last = members+1, v; v.best() == nil {
			return fmt.Errorf("I1: %v has no live successor in %v", v.VNode, v.list)
		}
		before := v
		for _, s := range v.successors {
			if s == v || before != v && c.distance(v, s) <= c.distance(v, before) {
				return fmt.Errorf("I3: the successors %v of %v are out of order", v.list, v.VNode)
			}
			skip(before, s)
			before = s
		}
	}
	for _, m := range answers {
		before := c.byID[m.Dst.ID]
		for _, x := range slices.Concat([]chord.VNode{m.Src}, m.List[:min(len(m.List), max(0, principals-2))]) {
			skip(before, c.byID[x.ID])
			before = c.byID[x.ID]
		}
	}
	found, skipping := 0, 0
	for i, v := range c.vnodes {
		if skipping += skips[i]; skipping == 0 && v.member {
			found++
		}
	}
	if found < principals {
		return fmt.Errorf("I2: %d of %d members are principals, want %d", found, members, principals)
	}
	if last == nil {
		return nil
	}
	return c.checkRing(last, members)
}

// checkRing follows the best successors from a member.
func (c *circle) checkRing(start *vnode, members int) error {
	for range members {
		start = start.best() // onto the ring
	}
	reaches, length := make([]bool, len(c.vnodes)), 0
	for v := start; !reaches[v.rank]; v = v.best() {
		reaches[v.rank], length = true, length+c.distance(v, v.best())
	}
	if length != len(c.vnodes) {
		return fmt.Errorf("I4: the ring through %v winds %d times", start.VNode, length/len(c.vnodes))
	}
	for _, v := range c.vnodes {
		for x, hops := v, 0; v.member && !reaches[x.rank]; x, hops = x.best(), hops+1 {
			if hops > members {
				return fmt.Errorf("I4, I5: %v does not reach the ring through %v", v.VNode, start.VNode)
			}
		}
		reaches[v.rank] = v.member
	}
	return nil
}

// Survivable reports whether the invariants would hold right after the death of peers.
// Chord is correct only for such failures. A step of stabilization takes effect when its
// answer is sent, so the answers under way count.
func (w *Network) Survivable(peers ...*Peer) bool {
	w.refresh()
	var members []*vnode
	for _, p := range peers {
		for _, v := range p.vnodes {
			if v.member {
				v.member, members = false, append(members, v)
			}
		}
	}
	var answers []chord.Message
	for _, l := range w.busy {
		for _, m := range l.queue {
			if m.Type == chord.MsgState {
				answers = append(answers, m)
			}
		}
	}
	err := w.circle.check(w.principals, answers)
	for _, v := range members {
		v.member = true
	}
	return err == nil && len(peers) < len(w.live)
}

// Owner returns the first virtual node of a live peer at or after a key.
func (w *Network) Owner(key chord.ID) chord.VNode { return w.liveFrom(w.circle.search(key), 1).VNode }

// liveFrom returns the first virtual node of a live peer from a rank on, in a direction.
func (w *Network) liveFrom(rank, direction int) *vnode {
	for all := w.circle.vnodes; ; rank += direction {
		if v := all[(rank%len(all)+len(all))%len(all)]; !w.byName[v.Peer].dead && !w.byName[v.Peer].Ordinary() {
			return v
		}
	}
}

// Ideal returns the first pointer that is not as in a ring of all live peers (I6).
func (w *Network) Ideal() error {
	for _, p := range w.live {
		for i, v := range p.VNodes() {
			self := p.vnodes[i]
			var want []chord.VNode
			for s := w.liveFrom(self.rank+1, 1); s != self && len(want) < min(w.cfg.Successors, len(w.live)); s = w.liveFrom(s.rank+1, 1) {
				if !slices.ContainsFunc(want, func(x chord.VNode) bool { return x.Peer == s.Peer }) {
					want = append(want, s.VNode)
				}
			}
			if predecessor := w.liveFrom(self.rank-1, -1); !v.Serving || v.Predecessor != predecessor.VNode || !slices.Equal(v.Successors, want) {
				return fmt.Errorf("I6: %v (serving: %v) has %v and %v, want %v and %v", v.VNode, v.Serving, v.Predecessor, v.Successors, predecessor.VNode, want)
			}
			for _, f := range v.Fingers {
				if want := w.Owner(v.ID.Plus(f.Exponent)); f.Node != want {
					return fmt.Errorf("I6: finger %d of %v is %v, want %v", f.Exponent, v.VNode, f.Node, want)
				}
			}
		}
	}
	return nil
}

// Settle lets rounds pass until the ring is ideal, and returns their number.
func (w *Network) Settle(limit int) (rounds int, err error) {
	w.Drain()
	for err = w.Ideal(); err != nil && rounds < limit; err = w.Ideal() {
		w.Run(chord.RoundTicks)
		rounds++
	}
	return rounds, err
}
