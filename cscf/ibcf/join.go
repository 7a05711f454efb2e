package ibcf

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/cscf/alg"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua"
)

// An INVITE with Replaces, or ours for a transfer, joins a dialog of another Call-ID to a call. That
// leg is stored in the call's one record, so no failover finds half a hand-over. The shard of the
// leg's Call-ID only passes its messages to the call's shard; see transaction.Joiner.

// maxJoins bounds the dialogs that try to join the calls of one Call-ID.
const maxJoins = 64

// joinKey names a dialog in the core by what also its first INVITE and that one's CANCEL have.
type joinKey struct{ callID, remoteTag string }

type join struct {
	home string // the call's Call-ID
	used time.Time
}

// joinTable finds the calls of dialogs that began with Replaces. The zero value is ready.
type joinTable struct {
	inUse  atomic.Bool
	mu     sync.Mutex
	joins  map[joinKey]*join
	counts map[string]int // by home
}

// home returns the Call-ID of a dialog's call, and whether the dialog is a joined one.
func (t *joinTable) home(callID, remoteTag string) (string, bool) {
	if !t.inUse.Load() {
		return callID, false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	j := t.joins[joinKey{callID, remoteTag}]
	if j == nil {
		return callID, false
	}
	j.used = time.Now()
	return j.home, true
}

func (t *joinTable) add(callID, remoteTag, home string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.joins == nil {
		t.joins, t.counts = make(map[joinKey]*join), make(map[string]int)
	}
	key := joinKey{strings.Clone(callID), strings.Clone(remoteTag)}
	if t.joins[key] == nil && t.counts[home] < maxJoins && len(t.joins) < maxCalls {
		t.joins[key] = &join{home, time.Now()}
		t.counts[home]++
		t.inUse.Store(true)
	}
}

// sweep forgets the dialogs whose call is gone, and of which no message is between two shards.
func (t *joinTable) sweep(calls *callTable) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for key, j := range t.joins {
		if time.Since(j.used) > linger && len(calls.withCallID(j.home)) == 0 {
			delete(t.joins, key)
			if t.counts[j.home]--; t.counts[j.home] == 0 {
				delete(t.counts, j.home)
			}
		}
	}
	t.inUse.Store(len(t.joins) > 0)
}

// Joined implements transaction.Joiner.
func (b *IBCF) Joined(m *sipmsg.Message, from transaction.Peer) func(func(*transaction.Layer)) {
	callID := m.CallID()
	plain := m.Method() != "INVITE" && !b.joins.inUse.Load() && sipmsg.FirstCallID(callID) == callID
	if plain || m.IsRequest() && b.cfg.Site == nil && !b.Claims(m, from) {
		return nil
	}
	local, remote := m.FromTag(), m.ToTag()
	if m.IsRequest() && from.Group != b.env.Group.ID {
		b.expectJoin(m)
		local, remote = remote, local
	}
	home, joined := b.homeOf(callID, local, remote)
	if !joined || !m.IsRequest() && (from.Group == 0 || len(slices.Collect(m.Elements(sipmsg.ViaHeader))) > 1) { // that is the P-CSCF's
		return nil
	}
	return func(fn func(*transaction.Layer)) {
		b.env.Do(home, func(l *transaction.Layer, err error) {
			if err == nil { // else the sender repeats it to the successor
				fn(l)
			}
		})
	}
}

// expectJoin notes the dialog of an initial INVITE whose Replaces may name one of our calls.
func (b *IBCF) expectJoin(m *sipmsg.Message) {
	replaces, ok := ua.ReplacesOf(m)
	if !ok || m.Method() != "INVITE" || m.ToTag() != "" || m.FromTag() == "" || oversized(m) {
		return
	}
	for _, c := range b.calls.withCallID(m.CallID()) {
		if slices.ContainsFunc(c.Legs, func(g *leg) bool { return g.RemoteTag == m.FromTag() }) {
			return // that leg would get no more messages
		}
	}
	if home, _ := b.homeOf(replaces.CallID, replaces.ToTag, replaces.FromTag); b.calls.hasAnswered(home) {
		b.joins.add(m.CallID(), m.FromTag(), strings.Clone(home))
	}
}

// homeOf returns the Call-ID of the call of a dialog in the core, and whether the dialog is a joined one.
func (b *IBCF) homeOf(callID, localTag, remoteTag string) (string, bool) {
	if home, ok := sipmsg.TransferredCall(callID, localTag); ok {
		return home, true
	}
	return b.joins.home(callID, remoteTag)
}

// ofTransfer reports whether a leg has a Call-ID of ours.
func (g *leg) ofTransfer() bool {
	_, ok := sipmsg.TransferredCall(g.Joined, g.LocalTag)
	return ok
}

func (c *call) hasJoined() bool {
	return slices.ContainsFunc(c.Legs, func(g *leg) bool { return g.Joined != "" })
}

// followCoreLeg lets orders and the relay's reports go by the Call-ID that the S-CSCFs know.
func (b *IBCF) followCoreLeg(l *transaction.Layer, c *call) {
	if !c.hasJoined() {
		return
	}
	b.calls.noteCoreLegs(c)
	if g := c.connectedLeg(false); g != nil {
		b.alg.SetCoreLeg(l, c.CallID, b.channelEdge(c), alg.CoreLeg{CallID: g.Joined, Replaces: g.Joined != "" && !g.ofTransfer()})
	}
}

// noteCoreLegs notes the Call-IDs under which a call is listed: of the party in the core, and of a target that rings.
func (t *callTable) noteCoreLegs(c *call) {
	var listed []string
	if g := c.connectedLeg(false); g != nil {
		listed = append(listed, release.Listed(g.CallID))
	}
	if c.Transfer != nil {
		listed = append(listed, release.Listed(c.Legs[c.Transfer.Target].CallID))
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	c.listed = listed
}

// hold is Layer.Hold for all Call-IDs of a call.
func (c *call) hold(l *transaction.Layer) func(error) {
	resume := l.Hold(c.CallID)
	for _, g := range c.Legs {
		if g.Joined != "" {
			first, second := resume, l.Hold(g.Joined)
			resume = func(err error) { first(err); second(err) }
		}
	}
	return resume
}
