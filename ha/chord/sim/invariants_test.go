package sim

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/ha/chord"
)

// Each case has the successor lists of the nodes 0, 1, 2 and so on; nil is a dead node.
func TestEachInvariantCanFail(t *testing.T) {
	for _, tt := range []struct {
		lists      [][]int
		principals int
		want       string
	}{
		{[][]int{{1, 2}, {2, 3}, {3, 0}, {0, 1}}, 4, "<nil>"},
		{[][]int{{2, 3}, {2, 3}, {3, 0}, {0, 2}}, 3, "<nil>"}, // 1 is an appendage
		{[][]int{{1, 2}, nil, nil, {0}}, 0, "I1"},
		{[][]int{{2, 3}, {2, 3}, {3, 0}, {0, 2}}, 4, "I2"},
		{[][]int{{1}, {2}, {3}, {1}}, 4, "I2"}, // skipped across zero
		{[][]int{{2, 1}, {2}, {0}}, 0, "I3"},
		{[][]int{{1, 1}, {2}, {0}}, 0, "I3"},
		{[][]int{{2}, {0}, {1}}, 0, "winds 2 times"},
		{[][]int{{2}, {3}, {0}, {1}}, 0, "does not reach"},
	} {
		c := circle{byID: map[chord.ID]*vnode{}}
		for i := range tt.lists {
			c.add(chord.VNode{ID: chord.ID{byte(i)}})
		}
		for i, list := range tt.lists {
			c.vnodes[i].member = list != nil
			for _, s := range list {
				c.vnodes[i].successors = append(c.vnodes[i].successors, c.vnodes[s])
			}
		}
		if got := fmt.Sprint(c.check(tt.principals, nil)); !strings.Contains(got, tt.want) {
			t.Errorf("%v: got %s, want %s", tt.lists, got, tt.want)
		}
	}
}
