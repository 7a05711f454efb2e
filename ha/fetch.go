package ha

import (
	"slices"
	"time"

	"bellwether/ha/pair"
)

// A server fetches another node's copy by a stream in the opposite direction: it
// acknowledges as a standby would, and receives into a clone of its own records, so only
// the buckets that differ are sent.

// offerTimeout is the silence after which a fetch or an offer ends.
const offerTimeout = 3 * time.Second

// fetch is the server's side.
type fetch struct {
	from    string
	fork    fork
	lost    bool // the missing changes had been synced here, so no crash or power cut explains them
	recv    *pair.Receiver
	copy    scratch
	heard   time.Time
	ackDue  bool
	merging bool
}

// offer is the side of the standby, or of a former one.
type offer struct {
	to       string
	epoch    uint64
	send     *pair.Sender
	heard    time.Time
	declined bool // by a checkpoint without a position
	fetched  bool
}

// scratch is a copy of a group in a journal that has only a table.
type scratch struct{ held }

func newScratch(j *Journal, group uint32) scratch {
	j.mu.Lock()
	defer j.mu.Unlock()
	t := newTable()
	if g := j.table.groups[group]; g != nil {
		j.table.gen++ // both tables copy a bucket before they change it
		buckets := *g
		t.gen, t.groups[group] = j.table.gen, &buckets
	}
	return scratch{held{&Journal{table: t}, group}}
}

func (s scratch) Put(r pair.Record) error {
	s.j.table.put(newRecord(s.group, r.Key, r.Epoch, slices.Clone(r.Value), expiryTime(r.Expires)))
	return nil
}

func (s scratch) Delete(key string, _ uint64) error {
	s.j.table.remove(s.group, key)
	return nil
}

func (r *Replicated) beginFetch(now time.Time, m *member, node string, f fork, lost bool) {
	r.o.Log.Warn("another node has a later copy: fetching it", "group", m.Group, "epoch", m.Epoch, "from", node)
	m.fetch = &fetch{
		from: node, fork: f, lost: lost, heard: now, ackDue: true,
		recv: pair.NewReceiver(m.Epoch, r.session), copy: newScratch(r.j, m.Group),
	}
	r.poke()
}

// fetched takes a part of the stream of a fetch.
func (r *Replicated) fetched(m *member, d *pair.Data) {
	f := m.fetch
	if f.recv.Verified() {
		return
	}
	before, _ := f.recv.Position()
	f.ackDue = f.recv.Data(d, f.copy) || f.ackDue
	if pos, _ := f.recv.Position(); pos != before {
		f.heard = time.Now()
	}
	r.poke()
	if !f.recv.Verified() {
		return
	}
	switch changes, _ := r.missing(f); {
	case len(changes) == 0 || r.o.Outdated == nil:
		r.beginMerge(m)
	default:
		r.o.Outdated()
	}
}

// Offer lets the server of a group that has no role here take what it lacks from this copy.
// It is called until it reports that the copy is not needed, or that the server is silent.
func (r *Replicated) Offer(group uint32, epoch uint64, server string) (done bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if t, _ := r.j.timeline(group); t.Head.Epoch == 0 || r.released[group] || r.members[group] != nil {
		return true
	}
	o := r.offer(time.Now(), group, epoch, server)
	r.dropPeers()
	return o.declined || time.Since(o.heard) >= offerTimeout
}

// abandonCopy precedes the removal of a group's records. Unless they were in sync to the
// end, they may be the only ones of some changes, and are set aside.
func (r *Replicated) abandonCopy(group uint32) {
	r.reportAlone(group)
	if r.j.dropTimeline(group) && r.offers[group] != nil && !r.closed {
		c := r.j.copyOf(group)
		r.done.Go(func() { r.j.keepReplaced(r.o.Self, group, c) })
	}
	delete(r.offers, group)
	delete(r.released, group)
	r.dropPeers()
}

func (r *Replicated) offer(now time.Time, group uint32, epoch uint64, to string) *offer {
	if o := r.offers[group]; o == nil || o.to != to || o.epoch != epoch {
		r.offers[group] = &offer{to: to, epoch: epoch, heard: now, send: pair.NewSender(r.clock.Now(now), epoch, true, false, random)}
	}
	return r.offers[group]
}

// requested takes the acknowledgement of a fetch.
func (r *Replicated) requested(now time.Time, from string, a *pair.Ack) {
	o := r.offers[a.Group]
	if m := r.members[a.Group]; m != nil && m.recv != nil && m.Peer == from && m.Epoch == a.Epoch {
		o = r.offer(now, a.Group, a.Epoch, from)
	}
	if o != nil && o.to == from && o.epoch == a.Epoch {
		o.heard, o.fetched = now, true
		o.send.Ack(r.clock.Now(now), a, held{r.j, a.Group})
		r.poke()
	}
}

// composeFetches makes the messages of fetches and offers that are due.
func (r *Replicated) composeFetches(now time.Time, out []outgoing, beat bool) []outgoing {
	header := func() []byte { return pair.AppendHeader(nil, r.cluster, r.instance) }
	for _, m := range r.members {
		switch f := m.fetch; {
		case f == nil:
		case !f.recv.Verified() && now.Sub(f.heard) >= offerTimeout:
			m.fetch = nil
		case beat || f.ackDue:
			ack := f.recv.Ack(m.Group)
			ack.Fetch = true
			out, f.ackDue = append(out, outgoing{f.from, pair.AppendAck(header(), &ack)}), false
		}
	}
	for group, o := range r.offers {
		if o.declined || now.Sub(o.heard) >= offerTimeout {
			continue
		}
		if beat && r.members[group] == nil {
			out = append(out, outgoing{o.to, r.appendHeld(header(), group, o.epoch)})
		}
		o.send.Tick(r.clock.Now(now), held{r.j, group})
		for {
			d, ok := o.send.Next(r.clock.Now(now), group, pair.WindowBytes/len(r.offers))
			if !ok {
				break
			}
			out = append(out, outgoing{o.to, pair.AppendData(header(), &d)})
		}
	}
	return out
}
