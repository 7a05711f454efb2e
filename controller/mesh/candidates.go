package mesh

import (
	"maps"
	"slices"
	"time"
)

const (
	// maxCandidates is through how many relays at a time a silent node is probed.
	maxCandidates = SmallCluster - 2
	// rotateAfter is how long the candidates have to reach the node, before others are tried.
	rotateAfter = 3 * time.Second
)

// candidates chooses the relays to probe through, from the sorted names of the third nodes.
// The relay in use comes first and suspect nodes last. Each node starts after its own name,
// which spreads the handshakes, and each attempt continues where the last one ended.
func candidates(third []string, self, inUse string, attempt int, suspect func(string) bool) []string {
	start, _ := slices.BinarySearch(third, self)
	var first, good, last []string
	for i := range third {
		switch node := third[(start+attempt*(maxCandidates-1)+i)%len(third)]; {
		case node == inUse:
			first = append(first, node)
		case suspect(node):
			last = append(last, node)
		default:
			good = append(good, node)
		}
	}
	return slices.Concat(first, good, last)[:min(len(third), maxCandidates)]
}

// relays returns the nodes to probe through now. It is called with mu held.
func (w *way) relays(now time.Duration) []string {
	if !w.choice.doubtful(now) {
		w.attempt, w.attempted = 0, now
		return nil
	}
	if w.choice.relayed(now) {
		w.attempted = now
	} else if now-w.attempted > rotateAfter {
		w.attempt, w.attempted = w.attempt+1, now
	}
	ways := w.m.ways()
	third := slices.DeleteFunc(slices.Sorted(maps.Keys(ways)), func(node string) bool { return node == w.node })
	return candidates(third, w.m.cfg.NodeName, w.choice.via, w.attempt, func(node string) bool { return ways[node].suspect.Load() })
}
