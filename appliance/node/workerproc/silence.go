package workerproc

import (
	"time"

	"bellwether/cscf/transaction"
)

// An engine that may not speak, since the process has no lease for a moment or
// the state has just given its group another epoch, says and takes nothing. On
// the wire that is a lost datagram, which is repeated. What nobody repeats, to
// and from an engine of this process and a phone with a connection, waits in its
// order until the engine speaks again or it is known who does.
const (
	silentAgain = 50 * time.Millisecond // until the next look, if nothing else happens in the shard
	silentFor   = 33 * time.Second      // then the transaction has ended (64*T1)
	maxSilent   = 2000                  // messages that wait, in this process
)

// silence is what waits in a shard for the engine of a group. It is touched by
// the shard's runner only.
type silence struct {
	late  []late
	armed bool // a look is due
}

// late is a message to or from an engine.
type late struct {
	try   func() (done bool) // does nothing if it is false
	until time.Time
}

// putOff has a message tried later, after what waits already. A datagram is not
// worth it, and what is too much is lost like one.
func (p *Process) putOff(shard int, e *engine, peer transaction.Peer, try func() bool) {
	if !peer.Reliable() && !peer.Flow.Protected() {
		p.count("unleased") // whoever may speak gets the retransmission
		return
	}
	if p.waiting.Add(1) > maxSilent {
		p.waiting.Add(-1)
		p.count("unleased")
		return
	}
	if p.silent[shard] == nil {
		p.silent[shard] = map[uint32]*silence{}
	}
	q := p.silent[shard][e.group.ID]
	if q == nil {
		q = &silence{}
		p.silent[shard][e.group.ID] = q
	}
	q.late = append(q.late, late{try, time.Now().Add(silentFor)})
	p.lookAgain(shard, e, q)
}

// lookAgain has it looked soon whether what waits can go.
func (p *Process) lookAgain(shard int, e *engine, q *silence) {
	if q.armed || len(q.late) == 0 {
		return
	}
	q.armed = true
	time.AfterFunc(silentAgain, func() {
		p.router.Post(shard, event{fn: func() {
			q.armed = false
			defer p.lookAgain(shard, e, q)
			p.catchUp(shard, e.group.ID)
		}})
	})
}

// waits reports whether a message to or from a peer has others before it.
func (p *Process) waits(shard int, e *engine, peer transaction.Peer) bool {
	return p.waiting.Load() > 0 && (peer.Reliable() || peer.Flow.Protected()) && p.silent[shard][e.group.ID] != nil
}

// catchUp does what waits, as far as it can be done by now. What that brings
// about goes behind the rest.
func (p *Process) catchUp(shard int, group uint32) {
	q := p.silent[shard][group]
	if e := p.engine(group); q == nil || e != nil && e.held.mode.Load() == holdAll {
		return
	}
	for len(q.late) > 0 {
		all := q.late
		q.late = all[1:]
		if !all[0].try() {
			if time.Now().Before(all[0].until) {
				q.late = all
				return
			}
			p.count("unleased")
		}
		all[0] = late{}
		p.waiting.Add(-1)
	}
	delete(p.silent[shard], group)
}

// hear gives a message to the engine of its group, or to whoever serves that now;
// false: none may take it for the moment.
func (p *Process) hear(shard int, e event) bool {
	if next := p.engine(e.eng.group.ID); next != nil {
		e.eng = next
	}
	switch {
	case e.eng.held.take(shard, e):
	case e.eng.succeeded() && p.clock()-e.came >= silentFor:
		// The front has repeated it, and who serves the group now may have
		// forgotten that since: a phone would ring for a call of long ago.
		p.count("too_late")
	case e.eng.succeeded() && p.State().ActiveNode(e.eng.group.ID) != p.cfg.Node.Name: // else the front would send it back
		p.passOn(e.eng.group.ID, e.eng.entry, e) // it may be that nobody repeats it
	case e.eng.stopped.Load() || !e.eng.speaks():
		return false
	default:
		p.received(&e)
		e.eng.messages.Add(1)
		e.eng.layer(shard).ReceiveAt(e.msg, e.from, e.at)
		e.eng.count(shard)
	}
	return true
}

// say sends a message; false: the engine does not speak for the moment. One that
// is stopped never does again: who serves its group then knows from the records
// what is to be said.
func (v *shardEnv) say(to transaction.Peer, raw []byte) bool {
	switch {
	case v.e.stopped.Load():
		v.e.p.count("unleased")
	case !v.e.speaks():
		return false
	default:
		v.carry(to, raw)
	}
	return true
}
