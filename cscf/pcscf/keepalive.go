package pcscf

import (
	"crypto/rand"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/eventrouter/deadline"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// A NAT forgets an idle UDP mapping, some after 30 s, and only outgoing packets are
// sure to refresh one (RFC 4787 REQ-6). So a phone behind a NAT either sends
// keep-alives itself (RFC 6223), or gets an OPTIONS to which it responds.

// connectionKeepAlive is the interval in seconds that a phone on TCP or TLS is told
// (RFC 5626 §4.4.1).
const connectionKeepAlive = 120

const (
	// keepAliveRetry is when an OPTIONS without a response is sent once more: after a failover
	// has ended, and before the NAT forgets.
	keepAliveRetry = 2 * time.Second
	// keepAliveCatchUp is how far back a worker that takes over sends the OPTIONS that were due.
	keepAliveCatchUp = keepAliveRetry + 2*time.Second
)

// answerKeep gives the keep parameter in the Via of a 200 to REGISTER its value
// (RFC 6223 §4.4), and reports whether the phone has offered keep-alives. A handset that is
// not behind a NAT gets no value, since each keep-alive would wake its radio for nothing.
func (c *CSCF) answerKeep(m *sipmsg.Message, reg *registration) bool {
	via, _ := m.TopVia()
	if c.cfg.KeepAlive <= 0 || !via.Params.Has("keep") || reg.flow.Protected() || reg.sim && !reg.nat {
		return false
	}
	seconds := strconv.Itoa(int(c.cfg.KeepAlive / time.Second))
	if reg.flow.Transport.Reliable() {
		seconds = strconv.Itoa(connectionKeepAlive)
	}
	for v := range m.Named("Flow-Timer") { // the two must agree (RFC 6223 §5)
		seconds = v
	}
	via.Params = via.Params.With("keep", seconds)
	m.ReplaceTop(sipmsg.ViaHeader, via.String())
	return true
}

// needsKeepAlive reports whether a phone is on UDP and is not at its contact. A phone
// that writes the NAT's address into its Contact knows of the NAT, and keeps the
// mapping open itself.
func (b *binding) needsKeepAlive() bool {
	return !b.Flow.Transport.Reliable() && !b.Flow.Protected() && !slices.ContainsFunc(b.Contacts, b.direct)
}

// wantsKeepAlive reports whether a binding is to be kept open through its NAT, with mu held.
func (t *table) wantsKeepAlive(b *binding, now time.Time) bool {
	awaitsCallback := len(b.Contacts) > 0 && now.Before(t.emergencies[b.ID])
	return (b.live(now) || awaitsCallback) && b.needsKeepAlive()
}

// expectCallback keeps the flow of a binding open after its emergency call, also without a registration.
func (t *table) expectCallback(id uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(t.emergencies, func(_ uint64, until time.Time) bool { return now.After(until) })
	if b := t.at(id); b != nil && !t.stopped {
		t.emergencies[id] = now.Add(emergency.KeepAlivePeriod)
		t.scheduleKeepAlive(b)
	}
}

// keepAliveAfter returns when the first OPTIONS after a time is due. That follows from the stored
// binding, so a takeover keeps the interval. The id spreads phones that have registered at once.
func (b *binding) keepAliveAfter(after time.Time, interval time.Duration) deadline.Second {
	period := max(int64(interval/time.Second), 1)
	first := b.Since.Unix() + period - int64(b.ID%uint64(max(period/2, 1)))
	next := max(after.Unix(), min(b.Since.Unix(), time.Now().Unix())) + 1
	return deadline.Second(next + ((first-next)%period+period)%period)
}

// scheduleKeepAlive schedules the first OPTIONS for a binding that needs them, with
// mu held.
func (t *table) scheduleKeepAlive(b *binding) {
	interval := t.c.cfg.KeepAlive
	if _, scheduled := t.keptAlive[b.ID]; scheduled || interval <= 0 || !t.wantsKeepAlive(b, time.Now()) {
		return
	}
	t.keptAlive[b.ID] = true
	t.keepAlives.Note(b.keepAliveAfter(time.Now().Add(-keepAliveCatchUp), interval), b.ID)
}

// keepsAlive notes whether a phone sends keep-alives itself, with mu held. The store
// does not have that, so after a takeover every phone behind a NAT gets OPTIONS.
func (t *table) keepsAlive(id uint64, itself bool) {
	if _, scheduled := t.keptAlive[id]; scheduled {
		t.keptAlive[id] = !itself
	}
}

// keepAliveDue sends the OPTIONS that are due, and schedules the next ones.
func (t *table) keepAliveDue(ids []uint64) {
	for _, id := range ids {
		if b := t.nextKeepAlive(id, time.Now()); b != nil {
			nonce := rand.Text()
			t.unanswered.Store(nonce, b)
			t.keepAliveRetries.Note(deadline.Second(time.Now().Add(keepAliveRetry).Unix()), nonce)
			t.c.sendKeepAlive(b, nonce)
		}
	}
}

func (t *table) retryKeepAlives(nonces []string) {
	for _, nonce := range nonces {
		if b, ok := t.unanswered.LoadAndDelete(nonce); ok {
			t.c.sendKeepAlive(b.(*binding), nonce)
		}
	}
}

// KeepAliveAnswered implements transaction.KeepAliveSender.
func (c *CSCF) KeepAliveAnswered(callID string) {
	c.table.unanswered.Delete(strings.TrimPrefix(callID, sipmsg.KeepAliveCallID))
}

// nextKeepAlive returns the binding if it gets an OPTIONS now.
func (t *table) nextKeepAlive(id uint64, now time.Time) *binding {
	t.mu.Lock()
	defer t.mu.Unlock()
	b := t.at(id)
	if b == nil || !t.wantsKeepAlive(b, now) {
		delete(t.keptAlive, id)
		return nil
	}
	t.keepAlives.Note(b.keepAliveAfter(now, t.c.cfg.KeepAlive), id)
	if !t.keptAlive[id] && b.live(now) { // a phone sends its own only while it is registered
		return nil
	}
	return b
}

// newOptions returns a request to a phone outside any dialog, without a Via.
func (c *CSCF) newOptions(contact, callID, tag string) *sipmsg.Message {
	m := sipmsg.NewRequest("OPTIONS", contact)
	m.Add(sipmsg.MaxForwards, "70")
	m.Add(sipmsg.From, "<sip:"+c.cfg.Domain+">;tag="+tag)
	m.Add(sipmsg.To, "<"+contact+">")
	m.Add(sipmsg.CallID, callID)
	m.Add(sipmsg.CSeq, "1 OPTIONS")
	return m
}

// sendKeepAlive sends one OPTIONS without a transaction.
func (c *CSCF) sendKeepAlive(b *binding, id string) {
	branch := token.Branch(c.cfg.Sealer.Seal(token.Token{Mode: token.Via, Group: c.cfg.Group}), id)
	m := c.newOptions(b.Contacts[0], sipmsg.KeepAliveCallID+id, id[:8])
	m.Push(sipmsg.ViaHeader, "SIP/2.0/UDP "+c.advertised(b.Flow).String()+";branch="+branch)
	c.cfg.Do(m.CallID(), func(l *transaction.Layer, err error) {
		if err == nil { // otherwise another worker serves the group, and sends the next one
			l.Env().Send(transaction.Peer{Flow: b.Flow}, m.Bytes())
		}
	})
}
