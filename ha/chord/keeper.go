package chord

import (
	"slices"
	"strings"
	"time"
)

// A keeper is a peer of either tier that has a copy of a key's records, wherever the key lies on
// the circle. A record of the key names it, so the next owner knows it too. The owner sends it each
// change. The keeper compares its copy with the owner's after the ring has changed, and
// periodically; then each gets what it lacks.
const (
	keeperPrefix = "keeper/"
	// maxComparisons bounds the copies that are being compared.
	maxComparisons = 32
	// Each copiesPerPeriod copies lengthen the time between comparisons by RepublishTicks.
	copiesPerPeriod = 500
)

// Keeper returns the record that has a peer keep a copy of its key for a time; 0: for ever.
// Each Put of it sends the peer all records of the key.
func Keeper(p Peer, ttl time.Duration) Record {
	return Record{Name: keeperPrefix + string(p), Value: []byte{1}, TTL: ttl}
}

// IsKeeper reports whether a record's name is that of a Keeper.
func IsKeeper(name string) bool { return strings.HasPrefix(name, keeperPrefix) }

// Copy is what a peer has of a key, which it need not own.
type Copy struct {
	Records []Record
	Kept    bool // the peer is a keeper of the key
	CutOff  bool // the owner has not answered the last comparison, or there is no way to it
}

// copies is the state of the comparisons.
type copies struct {
	queue   []ID
	pending int
	count   int // at the last pass
	since   int // the tick at which that began
	ring    ringState
	totals  totals
	changed []Record // of keys that this peer serves, for their keepers
}

// ringState differs after an event that may have lost changes, or moved a key.
type ringState struct {
	changed, down int
	super         Peer
}

func (n *Node) keeps(e *entry) bool { return e != nil && e.names(n.keeperName, n.now) }

// names reports whether a key has the current record of a keeper.
func (e *entry) names(keeper string, now time.Time) bool {
	i, ok := e.find(keeper)
	return ok && e.items[i].current(now)
}

func (n *Node) detached() bool { return n.ordinary && n.Super() == "" }

// Copy returns the records of a key that this peer has.
func (n *Node) Copy(now time.Time, key string) Copy {
	n.now = now
	c, e := Copy{CutOff: n.detached()}, n.store.get(Hash(key))
	if e != nil {
		c.Records, c.Kept = e.current(now), n.keeps(e)
		c.CutOff = c.CutOff || c.Kept && e.cutOff
	}
	return c
}

// Kept returns the keys of which this peer is a keeper.
func (n *Node) Kept(now time.Time) (keys []string) {
	n.now = now
	for e := range n.store.all() {
		if n.keeps(e) {
			keys = append(keys, e.items[0].Key)
		}
	}
	return keys
}

// PutCopy is Put at this peer alone, for a key whose owner it cannot reach. The owner gets the
// records when it answers.
func (n *Node) PutCopy(now time.Time, key string, records ...Record) error {
	n.now = now
	_, err := n.change(key, records)
	if id := Hash(key); err == nil && !slices.Contains(n.copies.queue, id) {
		n.copies.queue = slices.Insert(n.copies.queue, 0, id)
	}
	return err
}

// noteChange follows the merge of a later record.
func (n *Node) noteChange(r Record) {
	id := Hash(r.Key)
	e := n.store.get(id)
	if n.keeps(e) || r.Name == n.keeperName {
		if last := len(n.out.Copies) - 1; last < 0 || n.out.Copies[last] != r.Key {
			n.out.Copies = append(n.out.Copies, r.Key)
		}
	}
	if n.serving(id) != nil {
		n.copies.changed = append(n.copies.changed, r)
	}
}

// sendChanges also tells a former keeper, which must learn that it is none.
func (n *Node) sendChanges() {
	for rest := n.copies.changed; len(rest) > 0; {
		count := 1
		for count < len(rest) && rest[count].Key == rest[0].Key {
			count++
		}
		changed, e := rest[:count], n.store.get(Hash(rest[0].Key))
		if rest = rest[count:]; e == nil {
			continue
		}
		for _, it := range e.items {
			name, isKeeper := strings.CutPrefix(it.Name, keeperPrefix)
			if !isKeeper || it.Name == n.keeperName || passed(it.Forgotten, n.now) || n.IsDown(Peer(name)) {
				continue
			}
			m := Message{Type: MsgCopy, To: Peer(name), Records: changed}
			if slices.ContainsFunc(changed, func(r Record) bool { return r.Name == it.Name }) {
				m.Records = e.records(n.now)
			}
			n.send(m)
		}
	}
	n.copies.changed = nil
}

func (n *Node) receiveCopy(m Message) {
	if len(m.Records) == 0 || slices.ContainsFunc(m.Records, func(r Record) bool { return r.Key != m.Records[0].Key }) {
		return
	}
	id, claimed := Hash(m.Records[0].Key), n.ticks-strayTicks // a copy is no replica
	e := n.store.get(id)
	if e != nil {
		claimed = e.claimed
	} else if !slices.ContainsFunc(m.Records, func(r Record) bool { return r.Name == n.keeperName && len(r.Value) > 0 }) {
		return
	}
	n.accept(m.From, Message{Records: m.Records})
	e = n.store.get(id)
	e.claimed, e.cutOff = claimed, false
}

// tickCopies begins a pass over the copies if one is due.
func (n *Node) tickCopies() {
	c := &n.copies
	ring := ringState{n.changed, len(n.DownPeers()) + len(n.unreachable), n.Super()}
	waited := n.ticks - c.since
	each := ring != c.ring && waited >= RoundTicks/2 || c.totals.failed(waited)
	if len(c.queue) == 0 && (each || waited >= RepublishTicks*(1+c.count/copiesPerPeriod)) {
		for e := range n.store.all() {
			if n.keeps(e) || n.ordinary {
				c.queue = append(c.queue, e.id)
			}
		}
		c.count, c.since, c.ring, c.totals = len(c.queue), n.ticks, ring, totals{}
		if !each {
			c.queue = n.askTotals(c.queue)
		}
	}
	n.compareCopies()
}

func (n *Node) compareCopies() {
	if v, _ := n.around(ID{}); v == nil && n.Super() == "" || n.handedOver {
		return
	}
	for c := &n.copies; len(c.queue) > 0 && c.pending < maxComparisons; {
		e := n.store.get(c.queue[0])
		if c.queue = c.queue[1:]; e == nil {
			continue
		}
		if n.serving(e.id) != nil {
			e.cutOff = false
			continue
		}
		c.pending++
		n.request(Message{Type: MsgLookup, Key: e.id, Digest: e.digest(n.now)}, func(r Result) { n.compared(e, r) })
	}
}

// answerComparison sends a keeper what this owner has, unless that is the same, and returns its digest.
func (n *Node) answerComparison(m Message) uint64 {
	e := n.store.get(m.Key)
	digest := e.digest(n.now)
	if e != nil && digest != m.Digest {
		n.send(Message{Type: MsgCopy, To: m.Origin, Records: e.records(n.now)})
	}
	return digest
}

// compared has the owner store what it still lacks after its own records have come.
func (n *Node) compared(e *entry, r Result) {
	end := func(r Result) {
		if n.copies.pending--; r.Err != nil {
			n.copies.ring = ringState{changed: -1} // try again
			return
		}
		if n.ordinary && !n.keeps(e) && n.store.get(e.id) == e && r.digest == e.digest(n.now) {
			n.forget(e, func(item) bool { return true })
		}
		n.compareCopies()
	}
	e.cutOff = r.Err != nil
	if digest := e.digest(n.now); r.Err != nil || r.digest == digest {
		end(r)
	} else {
		n.request(Message{Type: MsgHandOver, Key: e.id, Records: e.records(n.now)}, func(r Result) {
			r.digest = digest
			end(r)
		})
	}
}

// digest is equal at two peers that have the same records of a key. It is never 0.
func (e *entry) digest(now time.Time) (sum uint64) {
	if e != nil {
		for _, it := range e.items {
			if !passed(it.Forgotten, now) {
				sum += it.sum
			}
		}
	}
	return sum | 1
}
