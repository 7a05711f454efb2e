// Package stale keeps the connections that the cluster has lost, as when a service address
// moves, and whose peers may not know it. It decides when each peer is probed, and which
// sources are expected to reconnect. It also keeps the [Rosters] of the other fronts' connections,
// which are lost when their address comes here.
//
// It is pure: it has no sockets and no clock, and its caller holds a lock.
//
// Invariant: a connection is kept for Lifetime at most. Failure mode: beyond MaxConnections,
// a peer is not probed, and notices the loss at its next message.
package stale

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

const (
	// Lifetime is how long a peer is expected to reconnect.
	Lifetime = 2 * time.Minute
	// MaxConnections is that of two full fronts.
	MaxConnections = 1 << 17

	stateLag = 5 * time.Second // by which a worker may know earlier than the front that an address comes
	attempts = 2               // to reconnect that are expected of a peer
)

// repeats are the pauses after each probe. The last two are for a route that a hook moves slowly.
var repeats = [...]time.Duration{time.Second, 2 * time.Second, 7 * time.Second, 20 * time.Second}

// Priority orders the first probes.
type Priority uint8

// The priorities, which workers send as numbers.
const (
	Idle    Priority = iota
	InCall           // or a trunk's
	Waiting          // a request waits for the peer
)

// Address is the state of a service address at this node.
type Address uint8

// The states of an address.
const (
	Elsewhere Address = iota
	Held              // but no probe can leave
	Announced         // and the front listens there
)

// Connection is a flow with the group that has it. One without a group may be anybody's: it is
// probed beside the others, takes none of their room, and its peer is not expected.
type Connection struct {
	Flow  sipmsg.Flow
	Group state.GroupID
}

type entry struct {
	group         state.GroupID
	priority      Priority
	probes        int
	added, probed time.Time
}

type source struct {
	attempts int
	until    time.Time
}

// Table is empty as the zero value.
type Table struct {
	entries map[sipmsg.Flow]*entry
	sources map[netip.Addr]source
}

// Len counts the connections of groups.
func (t *Table) Len() (n int) {
	for _, e := range t.entries {
		if e.group != 0 {
			n++
		}
	}
	return n
}

// Empty reports whether Due has nothing left to do.
func (t *Table) Empty() bool { return len(t.entries)+len(t.sources) == 0 }

// Add notes a connection, or its group, or raises its priority.
func (t *Table) Add(c Connection, p Priority, now time.Time) {
	if t.Empty() {
		t.entries, t.sources = map[sipmsg.Flow]*entry{}, map[netip.Addr]source{}
	}
	room := MaxConnections
	if c.Group == 0 {
		room /= 2
	}
	e := t.entries[c.Flow]
	if e == nil {
		if max(len(t.entries), len(t.sources)) >= room {
			return
		}
		e = &entry{added: now}
		t.entries[c.Flow] = e
	}
	e.priority = max(e.priority, min(p, Waiting))
	if from := c.Flow.Remote.Addr(); e.group == 0 && c.Group != 0 {
		e.group = c.Group
		t.sources[from] = source{t.sources[from].attempts + attempts, now.Add(Lifetime)}
	}
}

// Remove forgets a connection whose peer has another one.
func (t *Table) Remove(flow sipmsg.Flow) { delete(t.entries, flow) }

// Expected reports whether a new connection may replace a stale one, and counts it.
func (t *Table) Expected(from netip.Addr) bool {
	s := t.sources[from]
	if s.attempts == 0 {
		return false
	}
	s.attempts--
	t.sources[from] = s
	return true
}

// Due returns the connections to probe now, the most urgent first, and those whose peers are
// expected no longer. budget limits the first probes for which no request waits. Those of
// connections without a group may be a quarter more.
func (t *Table) Due(now time.Time, budget int, address func(netip.Addr) Address) (probe []sipmsg.Flow, expired []Connection) {
	var first [Waiting][]sipmsg.Flow
	var again, others []sipmsg.Flow
	for flow, e := range t.entries {
		switch at, age := address(flow.Local.Addr()), now.Sub(e.added); {
		case at == Elsewhere && age >= stateLag, e.group == 0 && age >= Lifetime:
			delete(t.entries, flow)
		case age >= Lifetime:
			delete(t.entries, flow)
			expired = append(expired, Connection{flow, e.group})
		case at != Announced:
		case e.priority == Waiting:
			if now.Sub(e.probed) >= repeats[0] {
				probe, e.priority = append(probe, flow), InCall
			}
		case e.probes == 0 && e.group == 0:
			if 4*len(others) < budget {
				others = append(others, flow)
			}
		case e.probes == 0:
			if len(first[e.priority]) < budget {
				first[e.priority] = append(first[e.priority], flow)
			}
		case e.probes <= len(repeats) && now.Sub(e.probed) >= repeats[e.probes-1]:
			again = append(again, flow)
		}
	}
	paced := append(first[InCall], first[Idle]...)
	probe = slices.Concat(probe, paced[:min(len(paced), budget)], others, again)
	for _, flow := range probe {
		e := t.entries[flow]
		e.probes, e.probed = e.probes+1, now
	}
	maps.DeleteFunc(t.sources, func(_ netip.Addr, s source) bool { return s.attempts == 0 || !now.Before(s.until) })
	if t.Empty() {
		*t = Table{} // a map never shrinks
	}
	return probe, expired
}
