package consensus

import (
	"slices"
	"sync"
	"time"
)

// comparisons is what a member has found out about the copies of the others. It has no clock and
// no effects.
type comparisons struct {
	mu       sync.Mutex
	peers    map[string]*comparison
	reported []string // the nodes whose states differ, according to the leader
}

// comparison is about one other node.
type comparison struct {
	last  copyMsg   // that was heard, without its lists; zero: none yet
	heard time.Time // when
	found bool      // this member has found that the state of its run differs
	told  bool      // that run has found so
	twins twins
}

func (p *comparison) differs() bool { return p.found || p.told }

// of is called with mu held.
func (cs *comparisons) of(node string) *comparison {
	if cs.peers == nil {
		cs.peers = map[string]*comparison{}
	}
	if cs.peers[node] == nil {
		cs.peers[node] = new(comparison)
	}
	return cs.peers[node]
}

// hear takes a node's message, and whether it contradicts this member's state. A difference lasts
// until the node restarts or the two have different histories, which keeps them apart by itself.
func (cs *comparisons) hear(node string, msg copyMsg, sameHistory, contradicts bool, now time.Time) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	p := cs.of(node)
	if msg.Run == p.twins.clone {
		return
	}
	stays := p.found && (p.last.Run == msg.Run || p.last.Run == 0)
	p.found, p.told = sameHistory && (stays || contradicts), sameHistory && msg.Differs
	msg.Audit, msg.Differing, msg.Runs = nil, nil, nil
	p.last, p.heard = msg, now
}

// find notes that a node's log would replace a committed entry.
func (cs *comparisons) find(node string, now time.Time) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	p := cs.of(node)
	p.found, p.heard = true, now
}

// with calls fn for the comparison with a node.
func (cs *comparisons) with(node string, fn func(*comparison)) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	fn(cs.of(node))
}

func (cs *comparisons) differs(node string) bool {
	return slices.Contains(cs.nodes((*comparison).differs), node)
}

// nodes returns the sorted names of those for which ok holds.
func (cs *comparisons) nodes(ok func(*comparison) bool) (names []string) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for name, p := range cs.peers {
		if ok(p) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// recent returns the last message of each node that was heard since a time.
func (cs *comparisons) recent(since time.Time) map[string]copyMsg {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	messages := map[string]copyMsg{}
	for name, p := range cs.peers {
		if !p.heard.Before(since) {
			messages[name] = p.last
		}
	}
	return messages
}

// forget drops the nodes for which gone holds, unless they were heard lately.
func (cs *comparisons) forget(gone func(node string) bool, now time.Time) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for name, p := range cs.peers {
		if gone(name) && now.Sub(p.heard) > heardGood {
			delete(cs.peers, name)
		}
	}
}

func (cs *comparisons) report(nodes []string) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.reported = nodes
}

// all returns the nodes that differ from this member or from its leader.
func (cs *comparisons) all() []string {
	names := cs.nodes((*comparison).differs)
	cs.mu.Lock()
	defer cs.mu.Unlock()
	names = append(names, cs.reported...)
	slices.Sort(names)
	return slices.Compact(names)
}
