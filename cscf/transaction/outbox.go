package transaction

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"bellwether/cscf/sipmsg"
)

// ErrDeposed is the error of a write whose group has another active worker now.
var ErrDeposed = errors.New("another worker serves the group")

// maxQueued bounds, in bytes, the responses and ACKs in one Outbox. Further ones are lost
// like datagrams. Other requests are bounded by their client transactions.
const maxQueued = 256 << 10

// Outbox holds back the messages of a call until the records that were written before
// them are safe (output commit). Calls wait independently of each other. The layers of one
// shard may share an Outbox; then a call passes all their hops at once, and waits one time,
// where it leaves them. The zero value is ready.
type Outbox struct {
	// Fused reports whether the layer of a group shares this Outbox, and a failure would
	// leave its records and those of the other layers at the same point. nil: none does.
	Fused func(group uint32) bool

	calls  []*callQueue
	queued int // bytes, see maxQueued
}

// callQueue begins with a write that is not safe yet.
type callQueue struct {
	callID string
	items  []*outgoing
}

// outgoing is a message, a write or a function.
type outgoing struct {
	layer   *Layer
	to      Peer
	raw     []byte
	expires time.Time
	size    int  // counted in Outbox.queued
	answer  bool // a 2xx to an INVITE
	ack     bool
	then    func()
	waiting bool // the write is not safe yet
}

func (o *Outbox) fused(p Peer) bool { return p.InProcess && o.Fused != nil && o.Fused(p.Group) }

func (o *Outbox) find(callID string) *callQueue {
	for _, q := range o.calls {
		if q.callID == callID {
			return q
		}
	}
	return nil
}

// followsAck reports whether m, which may be nil, is a re-INVITE or an UPDATE that would overtake an
// ACK. Its receiver would refuse it, as the earlier INVITE is not over (RFC 3261 §14.2).
func (o *Outbox) followsAck(to Peer, m *sipmsg.Message) bool {
	if m == nil || m.Method() != "INVITE" && m.Method() != "UPDATE" || m.ToTag() == "" {
		return false
	}
	q := o.find(m.CallID())
	return q != nil && slices.ContainsFunc(q.items, func(item *outgoing) bool { return item.ack && item.to == to })
}

// Hold holds back the messages of a call from now on, for a write. release is to be called
// once, in the shard, with the result of the write. After ErrDeposed the messages of this
// layer are discarded, and so is a 2xx to an INVITE, whose retransmission has to pass the
// successor. After any other error the call goes on without the record.
func (l *Layer) Hold(callID string) (release func(error)) {
	o := l.cfg.Outbox
	q := o.find(callID)
	if q == nil {
		q = &callQueue{callID: callID, items: make([]*outgoing, 0, 8)}
		o.calls = append(o.calls, q)
	}
	write := &outgoing{waiting: true}
	q.items = append(q.items, write)
	return func(err error) {
		defer l.leave(l.enter())
		if write.waiting = false; errors.Is(err, ErrDeposed) {
			for _, m := range q.items[slices.Index(q.items, write):] {
				if m.layer == l || m.answer {
					m.raw = nil
				}
			}
		}
		o.drain(q, l.env.Now())
	}
}

// drain sends the messages that no write precedes any more.
func (o *Outbox) drain(q *callQueue, now time.Time) {
	for len(q.items) > 0 {
		m := q.items[0]
		if m.waiting {
			return
		}
		q.items[0], q.items = nil, q.items[1:]
		if o.queued -= m.size; m.raw != nil && now.Before(m.expires) {
			m.layer.env.Send(m.to, m.raw)
		}
		if m.then != nil {
			m.then()
		}
	}
	o.calls = slices.DeleteFunc(o.calls, func(other *callQueue) bool { return other == q })
}

// afterSent calls then once the messages that a call has sent so far have left.
func (l *Layer) afterSent(callID string, then func()) {
	if q := l.cfg.Outbox.find(callID); q != nil {
		q.items = append(q.items, &outgoing{then: then})
	} else {
		then()
	}
}

// queue reports whether a message has to wait, and takes it if so. m is nil if the message
// is not parsed. A retransmission of a message that still waits is dropped.
func (l *Layer) queue(to Peer, m *sipmsg.Message, raw []byte) bool {
	o := l.cfg.Outbox
	if o == nil || len(o.calls) == 0 {
		return false
	}
	// An ACK lets the next hop drop its record, so ours has to be safe first.
	ack := bytes.HasPrefix(raw, []byte("ACK ")) || m != nil && m.Method() == "ACK"
	if !ack && o.fused(to) && !o.followsAck(to, m) {
		return false
	}
	if m == nil {
		m, _ = sipmsg.Parse(raw) // the Call-ID is found in spite of an error
	}
	q := o.find(m.CallID())
	if q == nil {
		return false
	}
	if raw == nil {
		raw = m.Freeze()
	}
	_, method := m.CSeq()
	out := &outgoing{layer: l, to: to, raw: raw, expires: l.env.Now().Add(64 * l.cfg.T1), answer: method == "INVITE" && m.Status()/100 == 2, ack: ack}
	if ack || !m.IsRequest() {
		out.size = len(raw)
	}
	duplicate := slices.ContainsFunc(q.items, func(other *outgoing) bool { return bytes.Equal(other.raw, raw) && other.to == to })
	if !duplicate && o.queued+out.size <= maxQueued {
		q.items, o.queued = append(q.items, out), o.queued+out.size
	}
	return true
}

// send sends raw, in the order of its call.
func (l *Layer) send(to Peer, raw []byte) { l.pass(to, nil, raw) }

// pass is send for m, which an engine of this process gets as it is. raw is nil or its bytes.
// The receiver owns a response, and does not change a request.
func (l *Layer) pass(to Peer, m *sipmsg.Message, raw []byte) {
	switch {
	case l.queue(to, m, raw):
	case m != nil && to.InProcess && l.passer != nil && m.WithinLimits():
		l.passer.Pass(to, m.AsParsed()) // the order of headers must not tell where a user is served
	case raw == nil:
		l.env.Send(to, m.Freeze())
	default:
		l.env.Send(to, raw)
	}
}
