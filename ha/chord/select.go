package chord

import "time"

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
