package chord

import (
	"slices"
	"time"
)

// Select returns the records that match, among the keys that the peer serves.
func (n *Node) Select(now time.Time, match func(key, name string) bool) (all []Record) {
	for e := range n.store.all() {
		for _, it := range e.items {
			if match(it.Key, it.Name) && it.current(now) && n.serving(e.id) != nil {
				all = append(all, it.record(now))
			}
		}
	}
	return all
}

// Successors returns the other peers that follow a key which this peer owns, or ErrNotOwner.
// The first Replicas of them keep its records.
func (n *Node) Successors(key string) ([]Peer, error) {
	v := n.serving(Hash(key))
	if v == nil {
		return nil, ErrNotOwner
	}
	return n.others(v), nil
}

// Served returns the keys with a record whose name matches, of those that the peer serves or, as
// a keeper that is cut off, answers for. alone counts it as cut off from every owner.
func (n *Node) Served(now time.Time, alone bool, match func(name string) bool) (keys []string) {
	n.now, alone = now, alone || n.detached()
	for e := range n.store.all() {
		served := n.serving(e.id) != nil || (alone || e.cutOff) && n.keeps(e)
		if served && slices.ContainsFunc(e.items, func(it item) bool { return match(it.Name) && it.current(now) }) {
			keys = append(keys, e.items[0].Key)
		}
	}
	return keys
}
