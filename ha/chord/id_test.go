package chord

import (
	"slices"
	"testing"
	"time"
)

func small(n byte) (id ID) {
	id[len(id)-1] = n
	return id
}

// The ring of Stoica et al., figure 3, without fingers.
func TestALookupWalksTheSuccessors(t *testing.T) {
	ids := []byte{1, 8, 14, 21, 32, 38}
	at := func(i int) VNode {
		id := ids[(i+len(ids))%len(ids)]
		return VNode{ID: small(id), Peer: Peer(rune('0' + id))}
	}
	nodes := map[Peer]*Node{}
	for i := range ids {
		n := New(Config{Self: at(i).Peer, VirtualNodes: 1})
		v := n.vnodes[0]
		v.VNode, v.member, v.predecessor, v.successors = at(i), true, at(i-1), []VNode{at(i + 1)}
		nodes[v.Peer] = n
	}
	for _, key := range []byte{24, 30, 32} {
		n := nodes[at(1).Peer]
		n.Lookup(time.Time{}, small(key))
		out := n.Flush()
		for ; len(out.Messages) == 1; out = n.Flush() {
			n = nodes[out.Messages[0].To]
			n.Step(time.Time{}, out.Messages[0])
		}
		if len(out.Results) != 1 || out.Results[0].Owner != at(4) || !slices.Equal(out.Results[0].Path, []VNode{at(2), at(3), at(4)}) {
			t.Errorf("K%d: got %+v, want N32 by way of N14 and N21", key, out)
		}
	}
}

func TestALookupThatLoopsEnds(t *testing.T) {
	n := New(Config{Self: "a", VirtualNodes: 1})
	n.Found()
	v, other := n.vnodes[0], NewVNode("b", 0)
	v.predecessor, v.successors = other, []VNode{other}
	n.Lookup(time.Time{}, other.ID)
	hops := 0
	for out := n.Flush(); len(out.Messages) == 1; out = n.Flush() { // b sends every lookup back
		m := out.Messages[0]
		m.From, m.Dst = "b", v.VNode
		if n.Step(time.Time{}, m); hops > maxHops {
			t.Fatal("the lookup goes on")
		}
		hops++
	}
	var results []Result
	for range timeoutTicks + 1 {
		n.Tick(time.Time{})
		results = append(results, n.Flush().Results...)
	}
	if len(results) != 1 || results[0].Err != ErrTimeout {
		t.Errorf("got %+v, want a timeout", results)
	}
}

func TestNonsenseInASuccessorListIsLeftOut(t *testing.T) {
	n := New(Config{Self: "self", VirtualNodes: 1, Successors: 3})
	v := n.vnodes[0]
	v.ID = small(10)
	x := func(id byte, p Peer) VNode { return VNode{ID: small(id), Peer: p} }
	a, b, c := x(20, "a"), x(30, "b"), x(5, "c")
	for name, tt := range map[string]struct{ list, want []VNode }{
		"it may pass zero":       {[]VNode{a, b, c}, []VNode{a, b, c}},
		"it ends where it turns": {[]VNode{b, a, c}, []VNode{b}},
		"it ends at the node":    {[]VNode{a, x(10, "d"), b}, []VNode{a}},
		"a peer counts once":     {[]VNode{a, x(25, "a"), b}, []VNode{a, b}},
		"no such virtual node":   {[]VNode{a, {ID: small(25), Peer: "d", Index: 1}, b}, []VNode{a, b}},
		"it has r entries":       {[]VNode{a, b, x(40, "d"), c}, []VNode{a, b, x(40, "d")}},
	} {
		if n.setSuccessors(v, tt.list); !slices.Equal(v.successors, tt.want) {
			t.Errorf("%s: got %v, want %v", name, v.successors, tt.want)
		}
	}
}

func TestPlusCarriesAndWraps(t *testing.T) {
	var top ID
	for i := range top {
		top[i] = 0xff
	}
	if got := top.Plus(3); got != small(7) {
		t.Errorf("got %v, want 7", got)
	}
	if got := (ID{}).Plus(bits - 1); got != (ID{0x80}) {
		t.Errorf("got %v, want half the circle", got)
	}
}
