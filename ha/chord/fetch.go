package chord

import (
	"slices"
)

// A large record is not sent with its arc but offered, and fetched afterwards from one peer
// at a time. So the other keys of the arc are served without waiting for it, and it crosses
// the network once however many peers have it.
const (
	// fetchRecords is how many records one MsgFetch asks for.
	fetchRecords = 8
	// maxWanted bounds the keys with records to fetch. A later comparison offers the others again.
	maxWanted = 1 << 17
)

// want is a large record that this peer lacks.
type want struct {
	Offer
	sources []Peer // not empty
}

// fetchState is the records to fetch, and the pending MsgFetch.
type fetchState struct {
	wanted map[ID][]*want
	queue  []ID // of wanted, and of keys that no longer are

	from  Peer // "": none is pending
	seq   uint64
	asked []*want
	heard int // the tick of the last progress
}

// Fetching returns the number of keys with large records that the peer has yet to copy.
// Get and Put of such a key fail with ErrNotOwner, and have it copied next.
func (n *Node) Fetching() int { return len(n.fetch.wanted) }

func (n *Node) lacks(o Offer) bool {
	it := n.store.item(o.Key, o.Name)
	return it == nil || passed(it.Forgotten, n.now) || o.after(it.offer())
}

// want notes the offers of a peer, and reports whether this peer has all their records.
func (n *Node) want(from Peer, offers []Offer) (complete bool) {
	f, complete := &n.fetch, true
	for _, o := range offers {
		if !n.lacks(o) {
			continue
		}
		complete = false
		id := Hash(o.Key)
		wants := f.wanted[id]
		if len(wants) == 0 {
			if len(f.wanted) >= maxWanted {
				continue
			}
			f.queue = append(f.queue, id)
		}
		if i := slices.IndexFunc(wants, func(w *want) bool { return w.Offer == o }); i < 0 {
			f.wanted[id] = append(wants, &want{o, []Peer{from}})
		} else if !slices.Contains(wants[i].sources, from) {
			wants[i].sources = append(wants[i].sources, from)
		}
	}
	return complete
}

// pruneWants forgets the wants of a key that are met or have no source.
func (n *Node) pruneWants(id ID) {
	f := &n.fetch
	if wants := slices.DeleteFunc(f.wanted[id], func(w *want) bool { return len(w.sources) == 0 || !n.lacks(w.Offer) }); len(wants) > 0 {
		f.wanted[id] = wants
	} else {
		delete(f.wanted, id)
	}
}

// awaited reports whether records of a key are missing, and then has them fetched next.
func (n *Node) awaited(id ID) bool {
	f := &n.fetch
	if len(f.wanted[id]) == 0 {
		return false
	}
	f.queue = slices.Insert(slices.DeleteFunc(f.queue, func(x ID) bool { return x == id }), 0, id)
	return true
}

func (n *Node) fetchesIn(start, end ID) bool {
	for id := range n.fetch.wanted {
		if id.In(start, end) {
			return true
		}
	}
	return false
}

// fetchNext asks a source of the first wanted record for that one and some more.
func (n *Node) fetchNext() {
	f := &n.fetch
	for len(f.queue) > 0 && len(f.wanted[f.queue[0]]) == 0 {
		f.queue = f.queue[1:]
	}
	if f.from != "" || len(f.queue) == 0 {
		return
	}
	f.seq = n.nextSeq()
	sources := f.wanted[f.queue[0]][0].sources
	f.from, f.asked, f.heard = sources[f.seq%uint64(len(sources))], nil, n.ticks
	m := Message{Type: MsgFetch, To: f.from, Seq: f.seq}
	for _, id := range f.queue[:min(len(f.queue), 8*fetchRecords)] {
		for _, w := range f.wanted[id] {
			if len(f.asked) < fetchRecords && slices.Contains(w.sources, f.from) && !slices.Contains(f.asked, w) {
				f.asked, m.Offers = append(f.asked, w), append(m.Offers, w.Offer)
			}
		}
	}
	n.send(m)
}

func (n *Node) receiveFetch(m Message) {
	n.startTransfer(m.From, &transfer{purpose: toFetch, fetched: m.Offers, last: Message{Type: MsgFetched, To: m.From, Seq: m.Seq}})
}

func (n *Node) receiveFetched(m Message) {
	if f := &n.fetch; m.From == f.from && m.Seq == f.seq {
		f.from = ""
		n.dropSource(m.From, f.asked) // what has not come, it has no longer
		n.fetchNext()
	}
}

func (n *Node) dropSource(p Peer, wants []*want) {
	for _, w := range slices.Clone(wants) {
		w.sources = slices.DeleteFunc(w.sources, func(q Peer) bool { return q == p })
		n.pruneWants(Hash(w.Key))
	}
}

// abandonFetch stops counting on a peer that is down.
func (n *Node) abandonFetch(p Peer) {
	for _, wants := range n.fetch.wanted {
		n.dropSource(p, wants)
	}
	if n.fetch.from == p {
		n.fetch.from = ""
	}
}

func (n *Node) tickFetch() {
	if n.ticks-n.fetch.heard > RepublishTicks {
		n.fetch.from = ""
	}
	n.fetchNext()
}
