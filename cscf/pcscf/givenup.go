package pcscf

import (
	"cmp"
	"context"
	"crypto/rand"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// Some phones give up an INVITE when its connection is lost, and tell nobody. This file ends such
// a call at the far end too.

// ackWithin is how long a 2xx may be retransmitted over a phone's new flow before that phone has given up.
const ackWithin = 3 * time.Second

// outlastConnection provides for the loss of the connection that a request of a binding's phone has come over.
func (c *CSCF) outlastConnection(r *transaction.Request, b *binding) {
	came := r.From.Flow
	if !came.Transport.Reliable() {
		return
	}
	if r.Message.Method() == "INVITE" && !c.dialsEmergency(r.Message) {
		r.CheckCaller(release.ConnectionLost)
		if r.Message.ToTag() == "" {
			r.OnLoss(func(lost transaction.Peer) { c.awaitCaller(r, lost) })
		}
	}
	if b.Flow.Transport == sipmsg.UDP && b.sameHost(came) && !downgrades(came, b.Flow) { // as for a large request
		r.FallBack(func() transaction.Peer { return transaction.Peer{Flow: c.table.latest(b).Flow} })
	}
}

// awaitCaller ends a ringing call whose caller neither replaces its lost connection in time, nor
// takes one at its Contact, as the responses would need.
func (c *CSCF) awaitCaller(r *transaction.Request, lost transaction.Peer) {
	l, listens := r.Layer(), false
	l.Env().After(comesBackWithin, func() {
		if !r.WaitsAt(lost) {
			return
		}
		contact, _ := contactOf(r.Message)
		m := c.newOptions(contact.URI, r.Message.CallID(), rand.Text()) // the Call-ID leads the response to this shard
		m.SetBody("", nil)
		if flow, ok := reconnect(m, contact.URI, lost.Flow); ok {
			l.Exchange(m, transaction.Peer{Flow: flow}, func(response *sipmsg.Message, _ transaction.Peer) { listens = response != nil })
		}
	})
	l.Env().After(reconnectsWithin, func() {
		if !listens && r.WaitsAt(lost) {
			r.Cancel(release.ConnectionLost)
		}
	})
}

// awaitedACKs are those of the 2xx that have gone over another flow than their INVITE. The zero value is empty.
type awaitedACKs struct {
	count atomic.Int64 // spares other ACKs the lock

	mu    sync.Mutex
	since map[invite]time.Time
}

// invite identifies one by what its 2xx and its ACK have in common.
type invite struct {
	dialog uint64
	cseq   uint32
}

func inviteOf(m *sipmsg.Message) invite {
	cseq, _ := m.CSeq()
	return invite{idOf(m.CallID(), m.FromTag()+" "+m.ToTag()), cseq}
}

// add notes a 2xx, and returns since when its ACK is awaited.
func (as *awaitedACKs) add(key invite, now time.Time) time.Time {
	as.mu.Lock()
	defer as.mu.Unlock()
	if as.since == nil {
		as.since = map[invite]time.Time{}
	}
	if _, ok := as.since[key]; !ok {
		as.since[key] = now
		as.count.Add(1)
	}
	return as.since[key]
}

// remove takes an ACK of a phone.
func (as *awaitedACKs) remove(ack *sipmsg.Message) {
	if as.count.Load() > 0 {
		as.forget(inviteOf(ack))
	}
}

func (as *awaitedACKs) forget(key invite) {
	as.mu.Lock()
	defer as.mu.Unlock()
	delete(as.since, key)
	as.count.Store(int64(len(as.since)))
}

// maxAwaitedACKs bounds them. Beyond it the far end hangs up by itself, after 64*T1.
const maxAwaitedACKs = 1 << 16

// awaitACK takes a response that goes to a phone over another flow than its request has come. If
// that is a 2xx which the phone has ignored for long, the call ends. b is nil if the
// phone is not known yet.
func (c *CSCF) awaitACK(b *binding, m *sipmsg.Message) {
	if !acceptsInvite(m) || c.awaitedACKs.count.Load() >= maxAwaitedACKs {
		return
	}
	key, now := inviteOf(m), time.Now()
	switch since := c.awaitedACKs.add(key, now); {
	case since.Equal(now):
		c.core.After(answerLife, func() { c.awaitedACKs.forget(key) })
	case now.Sub(since) >= ackWithin:
		c.awaitedACKs.forget(key)
		if b = cmp.Or(b, c.requester(m)); b != nil {
			c.endCall(b, m)
		}
	}
}

// whenMute returns transaction.Forward.Mute for a request to a phone.
func (c *CSCF) whenMute(b *binding, m *sipmsg.Message) func() {
	if !b.Flow.Transport.Reliable() || m.Method() != "INVITE" {
		return nil
	}
	return func() {
		if m.ToTag() != "" { // the two ends may have different sessions by now
			c.endCall(b, m)
		}
	}
}

// endCall has both parties of a message's call get a BYE, unless that is an emergency call.
func (c *CSCF) endCall(b *binding, m *sipmsg.Message) {
	st := c.core.State()
	user, ok := st.SubscriptionByIdentity(b.AOR)
	if !ok || c.cfg.Query == nil {
		return
	}
	order := release.Order{CallID: strings.Clone(release.Listed(m.CallID())), Party: user.IMPI, Cause: release.ConnectionLost}
	c.core.After(0, func() { c.cfg.Query.End(context.Background(), st, order) })
}
