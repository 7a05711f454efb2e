package ha

import (
	"time"

	"bellwether/ha/pair"
)

// Server and standby tell each other their positions. A standby that holds the server's
// records adopts its position, and counts along. A server with a fork sends no stream until it
// knows the standby's position, and has merged what it lacks.

// durableEvery is how often timeline.Durable is stored.
const durableEvery = time.Second

// positions is the part of a member that keeps track of positions.
type positions struct {
	durable pair.Position // up to here the server's disk has synced
	stored  time.Time     // when timeline.Durable was

	// Of a server.
	syncing    pair.Position // is durable once the journal
	syncingSeq uint64        // has synced this seq
	sent       pair.Position // is acknowledged once the standby
	sentNumber uint64        // has this item
	comparing  bool          // the standby's copy may have more than this one
	waitFrom   time.Time     // Ready waits for that comparison until standbyTimeout later
	uncounted  bool          // the standby needs a checkpoint
	fetch      *fetch

	// Of a standby.
	counted  uint64 // the stream whose changes it counts; 0: none
	asking   bool   // the server has no stream, and may be waiting for a checkpoint
	examined bool   // whether its copy has to be set aside
	saving   bool   // that is under way
}

// current reports whether this process knows that its copy has all acknowledged writes.
func (r *Replicated) current(m *member) bool {
	return m != nil && (m.send != nil || m.recv != nil && (m.recv.Verified() || m.Synced && m.Process == r.instance))
}

// beginTimeline begins the changes of a new sender. before is the group's last role here.
func (r *Replicated) beginTimeline(now time.Time, m, before *member) {
	current := r.current(before)
	r.j.updateTimeline(m.Group, func(t *timeline) {
		switch {
		case !current:
			f := fork{From: t.Head, Seq: r.j.seq, At: now.UnixNano(), Peer: m.Peer}
			switch {
			case f.From.Epoch != 0:
			case len(t.Forks) > 0: // damage took the position, so no record is known to be the older one
				f.Seq = 0
			default: // an earlier release wrote the records
				r.j.table.freeze(m.Group).each(func(rec Record) bool { f.From.Epoch = max(f.From.Epoch, rec.Epoch); return true })
			}
			t.addFork(f)
		case before.recv != nil:
			t.compared(before.Peer, true)
		}
		t.serve(m.Epoch, now)
		m.comparing = t.awaits(m.Peer)
	})
	// A standby that is known to be down is waited for only when the node restarts.
	p := r.peers[m.Peer]
	expected := m.Synced || before == nil && !r.j.crashed && r.j.recovery.LastSeq > 0 || p != nil && now.Sub(p.heard) < pair.Missed
	if !current && m.Peer != "" && expected {
		m.waitFrom = m.begun
	}
	if !current && r.suspect && !r.j.Loss().At.IsZero() {
		r.j.updateLoss(func(l *Loss) { l.Served = now })
	}
}

// appendServed adds the checkpoint of a server.
func (r *Replicated) appendServed(now time.Time, b []byte, m *member) []byte {
	if now.Sub(m.stored) >= durableEvery { // by now the standby has synced what it acknowledged
		r.storeAcknowledged(m)
		r.noteSent(m)
		m.stored = now
	}
	t, seq := r.j.timeline(m.Group)
	switch {
	case seq <= r.durable:
		m.durable, m.syncing = t.Head, t.Head
	case m.syncingSeq <= r.durable:
		m.durable, m.syncing, m.syncingSeq = m.syncing, t.Head, seq
	}
	d := m.send.Probe(m.Group)
	return pair.AppendCheckpoint(b, pair.Checkpoint{Group: m.Group, Epoch: m.Epoch, Stream: d.Stream, Number: d.Last, Head: t.Head, Durable: m.durable})
}

func (r *Replicated) noteSent(m *member) {
	t, _ := r.j.timeline(m.Group)
	m.sent = t.Head
	m.sentNumber, _ = m.send.Position()
}

// storeAcknowledged stores what noteSent has noted, unless that is still on its way to the standby.
func (r *Replicated) storeAcknowledged(m *member) {
	if t, _ := r.j.timeline(m.Group); t.Durable.Before(m.sent) && m.send.Acknowledged(m.sentNumber) {
		r.j.updateTimeline(m.Group, func(t *timeline) { t.Durable = m.sent })
	}
}

// appendHeld adds the checkpoint of a copy that is not served.
func (r *Replicated) appendHeld(b []byte, group uint32, epoch uint64) []byte {
	t, _ := r.j.timeline(group)
	if m := r.members[group]; m != nil && m.counted != 0 {
		t.Durable = m.durable
	}
	head, durable := t.complete()
	return pair.AppendCheckpoint(b, pair.Checkpoint{Group: group, Epoch: epoch, Head: head, Durable: durable})
}

// checkpoint takes one of another node.
func (r *Replicated) checkpoint(now time.Time, from string, c pair.Checkpoint) {
	switch m := r.members[c.Group]; {
	case m == nil:
		if o := r.offers[c.Group]; o != nil && o.to == from && o.epoch == c.Epoch && c.Head.Epoch == 0 {
			o.declined = true
		}
	case m.Epoch < c.Epoch:
		m.waitFrom = time.Time{} // the next state is on its way
	case m.Epoch > c.Epoch:
	case m.send != nil:
		r.compare(now, m, from, c)
	case m.recv != nil && m.Peer == from:
		r.adopt(now, m, c)
	}
}

// adopt takes the server's position, if the standby holds exactly what it stands for.
func (r *Replicated) adopt(now time.Time, m *member, c pair.Checkpoint) {
	m.asking = c.Stream == 0
	if at := m.recv.Ack(m.Group); !m.recv.Verified() || at.Stream != c.Stream || at.Pos != c.Number {
		return
	}
	m.durable = c.Durable
	t, _ := r.j.timeline(m.Group)
	if m.counted == c.Stream && t.Head == c.Head && (t.Durable == c.Durable || now.Sub(m.stored) < durableEvery) {
		return
	}
	m.counted, m.stored = c.Stream, now
	r.j.updateTimeline(m.Group, func(t *timeline) {
		t.Head, t.Durable, t.Counting, t.Active = c.Head, c.Durable, true, false
		t.compared(m.Peer, true)
	})
}

// storeDurable stores what adopt and appendServed have put off.
func (r *Replicated) storeDurable() {
	for _, m := range r.members {
		if m.send != nil {
			r.noteSent(m)
			r.storeAcknowledged(m)
		}
		if t, _ := r.j.timeline(m.Group); m.counted != 0 && t.Durable != m.durable {
			r.j.updateTimeline(m.Group, func(t *timeline) { t.Durable = m.durable })
		}
	}
}

// admit prepares a standby's copy for a part of a stream; false: it has to be sent again.
func (r *Replicated) admit(m *member, d *pair.Data) bool {
	if len(d.Items) == 0 || d.Epoch != m.Epoch {
		return true
	}
	if m.counted != 0 && m.recv.Verified() && (d.Stream == m.counted || d.For != m.recv.Ack(m.Group).Session) {
		return true // changes, or a stream that the receiver ignores
	}
	t, _ := r.j.timeline(m.Group)
	r.reportAlone(m.Group)
	delete(r.offers, m.Group)
	if m.counted = 0; t.Counting {
		r.j.updateTimeline(m.Group, (*timeline).resync)
	}
	if !m.examined && !r.closed && (t.diverged() || t.Alone || r.overruled(m.Group, t.Head)) {
		m.saving = true
		group := m.Group
		r.done.Go(func() {
			r.j.keepReplaced(r.o.Self, group, r.j.copyOf(group))
			r.mu.Lock()
			defer r.mu.Unlock()
			m.saving = false
		})
	}
	m.examined = true
	return !m.saving
}

// SetAlone notes whether a group is served without its standby before that is committed. If the
// standby takes over meanwhile, the writes that it does not fetch are a Loss.
func (r *Replicated) SetAlone(group uint32, alone bool) {
	if t, _ := r.j.timeline(group); t.Alone != alone {
		r.j.updateTimeline(group, func(t *timeline) { t.Alone = alone })
	}
}

// reportAlone precedes the replacement or removal of a group's copy.
func (r *Replicated) reportAlone(group uint32) {
	t, _ := r.j.timeline(group)
	if o := r.offers[group]; t.Alone && (o == nil || !o.fetched) && !r.overruled(group, t.Head) {
		now := time.Now()
		r.j.updateLoss(func(l *Loss) {
			*l = Loss{At: now, Served: now, Cause: "what it wrote while serving alone is set aside, since another node has taken over"}
		})
	}
	r.SetAlone(group, false)
}

func (r *Replicated) overruled(group uint32, head pair.Position) bool {
	return r.o.Overruled != nil && r.o.Overruled(group, head)
}

// acknowledged reports whether the sender may have an acknowledgement, with which a stream begins.
func (r *Replicated) acknowledged(m *member, a *pair.Ack) bool {
	m.uncounted = !a.Counting || a.Stream != m.send.Probe(m.Group).Stream
	return !m.comparing
}

// compare fetches a node's copy of a served group if it has changes that are missing here.
func (r *Replicated) compare(now time.Time, m *member, node string, c pair.Checkpoint) {
	if m.fetch != nil || r.broken != nil || m.comparing != (node == m.Peer) { // the standby comes first
		return
	}
	t, _ := r.j.timeline(m.Group)
	if f, ok := t.behind(node, c.Head); ok && !r.overruled(m.Group, c.Head) {
		r.beginFetch(now, m, node, f, f.From.Before(c.Durable))
		return
	}
	if t.awaits(node) || m.comparing {
		r.compared(m, node)
	}
	if p := r.peers[node]; node != m.Peer && len(p.declined) < len(r.members) {
		p.declined = append(p.declined, pair.Checkpoint{Group: m.Group, Epoch: m.Epoch})
	}
}

func (r *Replicated) compared(m *member, node string) {
	r.j.updateTimeline(m.Group, func(t *timeline) {
		t.compared(node, node == m.Peer)
		m.comparing = t.awaits(m.Peer)
	})
}

// Uncompared reports whether a served group has a standby that may yet bring missing records.
func (r *Replicated) Uncompared(group uint32) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.members[group]
	return m != nil && m.comparing && m.Peer != ""
}

// Loss is that of the journal.
func (r *Replicated) Loss() Loss { return r.j.Loss() }
