package chord

import (
	"slices"
	"time"
)

const (
	// Replicas is how many peers beside the owner have a record.
	Replicas = 2
	// longTTL is the TTL beyond which the deletion of a record is kept only for tombstoneTTL.
	longTTL      = 2 * 365 * 24 * time.Hour
	tombstoneTTL = 180 * 24 * time.Hour
)

// write is records that wait for their replicas.
type write struct {
	owner  *vnode
	store  Message // a MsgStore
	since  int
	sent   map[Peer]int // the tick of the last MsgStore
	stored []Peer
	done   func(Result)
}

// Restore takes a record from the disk, before the peer joins a ring.
func (n *Node) Restore(c Change) { n.store.merge(c, n.now, n.ticks) }

// serving returns the virtual node that serves a key, or nil.
func (n *Node) serving(key ID) *vnode {
	if _, v := n.around(key); v != nil && v.serves && key.In(v.served, v.ID) && v.owns(key) && !n.handedOver && !n.awaited(key) {
		return v
	}
	return nil
}

// Get returns the records of a key that this peer owns, by name, or ErrNotOwner.
func (n *Node) Get(now time.Time, key string) ([]Record, error) {
	id := Hash(key)
	if n.serving(id) == nil {
		return nil, ErrNotOwner
	}
	return n.store.get(id).current(now), nil
}

// Put changes records of a key that this peer owns, each given by Name, Value and TTL.
// Get shows them at once. The Result with the returned Seq says whether the replicas have
// them; after an error they may still stay. The records of a key take 256 kB at most.
func (n *Node) Put(now time.Time, key string, records ...Record) (seq uint64, err error) {
	n.now = now
	v := n.serving(Hash(key))
	if v == nil {
		return 0, ErrNotOwner
	}
	n.makeRoom(v, key)
	if records, err = n.change(key, records); err != nil {
		return 0, err
	}
	return n.replicate(v, Message{Records: records}, n.report), nil
}

// makeRoom has all peers forget the older deletions of a key that is nearly full. A peer that has
// missed a deletion would bring the record back, so until the ring is settled only expendable ones go.
func (n *Node) makeRoom(v *vnode, key string) {
	e := n.store.get(Hash(key))
	if e == nil || e.size(n.now) <= nearlyFull {
		return
	}
	forgotten := e.olderDeletions(n.now)
	if !n.Settled() {
		forgotten = slices.DeleteFunc(forgotten, func(r Record) bool { return n.cfg.Expendable == nil || !n.cfg.Expendable(r.Name) })
	}
	if len(forgotten) == 0 {
		return
	}
	n.mergeAll(forgotten) // which tells the keepers
	n.forget(e, func(it item) bool { return passed(it.Forgotten, n.now.Add(time.Nanosecond)) })
	n.replicate(v, Message{Records: forgotten}, func(Result) {}) // what a peer keeps comes back, and goes again
}

// change stores new versions of a key's records at this peer, and returns them.
func (n *Node) change(key string, records []Record) ([]Record, error) {
	records = slices.Clone(records)
	now, sizes, before := n.now, map[string]int{}, 0
	if e := n.store.get(Hash(key)); e != nil {
		for _, r := range e.records(now) {
			sizes[r.Name], before = r.size(), before+r.size()+recordOverhead
		}
	}
	for i := range records {
		if records[i].Key, records[i].Version = key, 0; !records[i].valid() {
			return nil, ErrTooLarge
		}
		sizes[records[i].Name] = records[i].size()
	}
	after := 0
	for _, size := range sizes {
		after += size + recordOverhead
	}
	if after > max(maxKey, before) {
		return nil, ErrTooLarge
	}
	for i, r := range records {
		if records[i] = supersede(n.store.item(key, r.Name), r, now, n.timeOfDay()); !records[i].valid() {
			return nil, ErrTooLarge // its version
		}
		n.mergeAll(records[i : i+1])
	}
	return records, nil
}

func (n *Node) timeOfDay() time.Time {
	if n.cfg.TimeOfDay == nil {
		return n.now
	}
	return n.cfg.TimeOfDay()
}

// supersede gives r a version above that of old, which may be nil, whatever the clocks
// say. Between versions that know nothing of each other, the clocks decide.
//
// What replaces or deletes a record without a TTL is kept for ever, like that record at a peer that is away.
func supersede(old *item, r Record, now, timeOfDay time.Time) Record {
	r.Version = uint64(max(0, timeOfDay.UnixMicro()))
	outlast, permanent := time.Duration(0), old != nil && old.Forgotten == 0
	if old != nil {
		r.Version = max(r.Version, old.Version+1)
		if outlast = remaining(old.Forgotten, now); outlast > longTTL {
			outlast = tombstoneTTL
		}
	}
	if len(r.Value) == 0 {
		r.TTL = 0
	}
	switch {
	case permanent:
		r.Retain = 0
	case len(r.Value) == 0:
		r.Retain = max(outlast, time.Minute)
	case r.TTL == 0:
		r.Retain = 0
	default:
		r.Retain = max(outlast, r.TTL)
	}
	return r
}

// mergeAll keeps the records that are later than this peer's, and reports whether one was.
func (n *Node) mergeAll(records []Record) (changed bool) {
	for _, r := range records {
		if c := r.change(n.now); n.store.merge(c, n.now, n.ticks) {
			n.out.Changes, changed = append(n.out.Changes, c), true
			if n.noteChange(r); n.Fetching() > 0 {
				n.pruneWants(Hash(r.Key))
			}
		}
	}
	return changed
}

// others returns the peers in v's successor list, without this one.
func (n *Node) others(v *vnode) (peers []Peer) {
	for _, x := range v.successors {
		if x.Peer != n.cfg.Self {
			peers = append(peers, x.Peer)
		}
	}
	return peers
}

// replicas returns the peers that keep v's arc. A peer that leaves needs one more, to
// take its own place.
func (n *Node) replicas(v *vnode) []Peer {
	peers, count := n.others(v), Replicas
	if n.leaving {
		count++
	}
	return peers[:min(len(peers), count)]
}

// replicate has v's replicas store the records and offers of m.
func (n *Node) replicate(v *vnode, m Message, done func(Result)) uint64 {
	seq := n.nextSeq()
	m = Message{Type: MsgStore, Seq: seq, Records: m.Records, Offers: m.Offers}
	n.writes[seq] = &write{owner: v, store: m, since: n.ticks, sent: map[Peer]int{}, done: done}
	n.advanceWrite(seq)
	return seq
}

// advanceWrite sends a write to those of the current replicas that lack it, or ends it.
func (n *Node) advanceWrite(seq uint64) {
	w := n.writes[seq]
	missing := slices.DeleteFunc(n.replicas(w.owner), func(p Peer) bool { return slices.Contains(w.stored, p) })
	if len(missing) == 0 || n.ticks-w.since > timeoutTicks {
		result := Result{Seq: seq}
		if len(missing) > 0 {
			result.Err = ErrTimeout
		}
		delete(n.writes, seq)
		if w.done(result); n.handedOver {
			n.finishLeaving()
		}
		return
	}
	for _, p := range missing {
		// A large record that is late is on a slow link, where a second copy would do harm.
		if last, sent := w.sent[p]; !sent || n.ticks-last >= retransmitTicks && !slices.ContainsFunc(w.store.Records, Record.large) {
			w.sent[p], w.store.To = n.ticks, p
			n.send(w.store)
		}
	}
}

// accept takes the records and offers of a message, and reports whether this peer has them all now.
func (n *Node) accept(source Peer, m Message) (complete bool) {
	for i, r := range m.Records {
		if n.mergeAll(m.Records[i : i+1]) {
			if _, v := n.around(Hash(r.Key)); v != nil && v.owns(Hash(r.Key)) {
				v.sync.due = true // the replicas may lack it
			}
		}
	}
	return n.want(source, m.Offers)
}

func (n *Node) receiveStore(m Message) {
	n.send(Message{Type: MsgStored, To: m.From, Seq: m.Seq, Incomplete: !n.accept(m.From, m), Durable: true})
}

func (n *Node) receiveStored(m Message) {
	if w := n.writes[m.Seq]; w == nil {
		n.acknowledgeBatch(m)
	} else if !m.Incomplete && !slices.Contains(w.stored, m.From) {
		w.stored = append(w.stored, m.From)
		n.advanceWrite(m.Seq)
	}
}
