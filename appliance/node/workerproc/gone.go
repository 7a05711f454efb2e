package workerproc

import (
	"maps"
	"slices"
	"sync"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

const (
	// maxAwaited bounds the flows of one generation that are remembered because
	// something was sent over them.
	maxAwaited = 100_000
	// awaitedFor is longer than a phone can ring (RFC 3261 §16.6, Timer C).
	awaitedFor = 4 * time.Minute
)

// awaited remembers in which shards of an engine something was sent over
// connections, so that when one ends, or its phone has another one, only these
// have to be told. An entry lives for one to two generations.
type awaited struct {
	mu       sync.Mutex
	now, old map[sipmsg.Flow][]int
	turned   time.Time
}

// note remembers that something was sent over a flow.
func (a *awaited) note(flow sipmsg.Flow, shard int, at time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if age := at.Sub(a.turned); a.now == nil || age >= awaitedFor || len(a.now) >= maxAwaited {
		a.old, a.now, a.turned = a.now, map[sipmsg.Flow][]int{}, at
		if age > 2*awaitedFor {
			a.old = nil
		}
	}
	if shards := a.now[flow]; !slices.Contains(shards, shard) {
		a.now[flow] = append(shards, shard)
	}
}

// shards returns those of a flow.
func (a *awaited) shards(flow sipmsg.Flow) []int {
	a.mu.Lock()
	defer a.mu.Unlock()
	shards := slices.Clone(a.now[flow])
	for _, s := range a.old[flow] {
		if !slices.Contains(shards, s) {
			shards = append(shards, s)
		}
	}
	return shards
}

// take is shards, and forgets the flow: nothing leads there any more.
func (a *awaited) take(flow sipmsg.Flow) []int {
	shards := a.shards(flow)
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.now, flow)
	delete(a.old, flow)
	return shards
}

// flows lists the flows over which something was sent.
func (a *awaited) flows() []sipmsg.Flow {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.AppendSeq(slices.Collect(maps.Keys(a.now)), maps.Keys(a.old))
}

// closed lets every request fail at once that waits for a first answer over a
// connection that was closed, and what rings there look for another way.
func (e *engine) closed(closed func(sipmsg.Flow) bool) {
	for _, flow := range e.awaited.flows() {
		if !closed(flow) {
			continue
		}
		for _, shard := range e.awaited.shards(flow) {
			e.unreachable(shard, transaction.Peer{Flow: flow})
		}
	}
}

// gone lets every request fail at once that waits for a first answer over a
// flow whose connection ended, or could not be made, and what rings there look
// for another way. The front has forgotten
// that the flow is a phone's, and need not be told again, unless it is stale: the next
// holder of the address may have to probe it.
func (p *Process) gone(flow sipmsg.Flow, stale bool) {
	for _, e := range *p.engines.Load() {
		if !stale {
			e.flowMu.Lock()
			e.flows.remove(flow)
			e.flowMu.Unlock()
		}
		for _, shard := range e.awaited.shards(flow) {
			e.unreachable(shard, transaction.Peer{Flow: flow})
		}
	}
}

// moved has the requests to and from a flow go on where its phone is now.
func (e *engine) moved(flow sipmsg.Flow) {
	for _, shard := range e.awaited.take(flow) {
		e.p.router.Post(shard, event{eng: e, fn: func() {
			if l := e.layers[shard]; l != nil {
				l.Reached(transaction.Peer{Flow: flow})
			}
		}})
	}
}

// unreachable tells the layer of a shard that nothing can be sent to a peer.
func (e *engine) unreachable(shard int, to transaction.Peer) {
	e.p.router.Post(shard, event{eng: e, fn: func() {
		if l := e.layers[shard]; l != nil {
			l.Unreachable(to)
		}
	}})
}

// isRequest reports whether a message that we wrote is a request.
func isRequest(raw []byte) bool { return len(raw) > 4 && string(raw[:4]) != "SIP/" }
