package trace

import (
	"cmp"
	"slices"
	"time"

	"bellwether/cscf/sipmsg"
)

// maxSkew is how far apart the clocks of two nodes are thought to be at most.
const maxSkew = 5 * time.Second

// Merge puts what several processes hold into one order, the oldest first, and
// keeps the newest that many. The clocks of nodes differ a little: where a message
// would come before the one that brought it about, the times of its node are taken
// to be late. Message.At stays as it is.
func Merge(limit int, lists ...[]Message) (all []Message, more bool) {
	all = slices.Concat(lists...)
	late := lateness(all)
	slices.SortStableFunc(all, func(a, b Message) int {
		return cmp.Compare(a.At.Sub(b.At), late[b.Node]-late[a.Node])
	})
	n := max(len(all)-limit, 0)
	return all[n:], n > 0
}

// lateness finds out by how much the clock of each node is behind, so that nothing
// comes before its cause. Clocks that contradict nothing count as right.
func lateness(all []Message) map[string]time.Duration {
	type way struct{ from, to string } // nodes of cause and effect
	behind := map[way]time.Duration{}  // the most that the effect seems to be too early
	found, first := make([]links, len(all)), map[sign]int{}
	for i := range all {
		found[i] = linksOf(all[i].Raw)
		s := found[i].sign
		if j, known := first[s]; s != (sign{}) && (!known || all[i].At.Before(all[j].At)) {
			first[s] = i
		}
	}
	for i := range all {
		for _, cause := range found[i].causes {
			j, ok := first[cause]
			if !ok || all[j].Node == all[i].Node {
				continue
			}
			// Two times that are the same do not say what was first.
			if d := all[j].At.Sub(all[i].At) + time.Microsecond; d <= maxSkew {
				w := way{all[j].Node, all[i].Node}
				if known, ok := behind[w]; !ok || d > known {
					behind[w] = d
				}
			}
		}
	}
	late := map[string]time.Duration{}
	for range len(behind) { // enough for the longest chain, and an end where clocks were set meanwhile
		for w, d := range behind {
			late[w.to] = max(late[w.to], late[w.from]+d)
		}
	}
	return late
}

// sign is what a message has in common with the next one that it brings about: a
// branch, and what is sent on. Each of our hops adds a Via of its own.
type sign struct {
	branch, method string
	status         int // 0: a request
}

// links are the sign of a message and those of what may have brought it about.
type links struct {
	sign   sign
	causes []sign
}

func linksOf(raw []byte) (l links) {
	m, err := sipmsg.Parse(raw)
	if err != nil {
		return links{}
	}
	var branches []string // of the first two Vias
	for element := range m.Elements(sipmsg.ViaHeader) {
		v, err := sipmsg.ParseVia(element)
		if err != nil {
			return links{}
		}
		b, _ := v.Params.Value("branch")
		if branches = append(branches, b); len(branches) == 2 {
			break
		}
	}
	_, method := m.CSeq()
	switch {
	case len(branches) == 0:
	case m.IsRequest():
		l.sign = sign{branches[0], method, 0}
		if len(branches) > 1 { // whoever added the first got it with the second on top
			l.causes = []sign{{branches[1], method, 0}}
		}
	case m.Status() == 100 || method == "CANCEL": // each hop answers for itself
		l.causes = []sign{{branches[0], method, 0}}
	default:
		// It answers a request, maybe as the next hop did, whose answer had one Via more.
		l.causes = []sign{{branches[0], method, 0}, {branches[0], method, m.Status()}}
		if len(branches) > 1 {
			l.sign = sign{branches[1], method, m.Status()}
		}
	}
	return l
}
