package pcscf

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/alg"
	"bellwether/cscf/encoding/packed"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha"
)

// A lost ACK is sent again only for a retransmitted 2xx, and some phones retransmit theirs only over
// the connection of the INVITE. So the P-CSCF stores the last 2xx of each young dialog of a phone on
// a connection, and then its ACK. A phone with a new connection gets that ACK again. If none has come,
// the 2xx is retransmitted in the phone's place. That alone would not do: a caller that has
// reconnected too may ignore a 2xx which it has acknowledged.

const (
	answerPrefix  = "answer/"
	answerVersion = 1
	// answerLife is how long the sender of an INVITE repeats its ACK: 64*T1.
	answerLife = 32 * time.Second
	// The pauses between retransmissions: T1, doubling up to T2 (RFC 3261 §13.3.1.4).
	firstAnswerPause, longestAnswerPause = 500 * time.Millisecond, 4 * time.Second
)

// answer is a phone's 2xx to an INVITE, or else the ACK of that, as it has left the P-CSCF.
type answer struct {
	binding, dialog uint64
	cseq            uint32 // as the core knows it
	raw             string

	repeated atomic.Bool // the retransmissions of the 2xx have begun
	// reopened is the connection over which the phone has repeated the 2xx, without registering there.
	reopened atomic.Pointer[sipmsg.Flow]
}

func (a *answer) isACK() bool { return strings.HasPrefix(a.raw, "ACK ") }

func (a *answer) key() string { return fmt.Sprintf("%s%x/%x", answerPrefix, a.binding, a.dialog) }

// answers are those of a group. The zero value is empty.
type answers struct {
	bytes byteBudget

	mu        sync.Mutex
	byBinding map[uint64]map[uint64]*answer // and by dialog
	byDialog  map[uint64]*answer
}

// volatileStore writes without waiting for the disk. No phone waits for an ACK after a power cut.
type volatileStore interface {
	PutVolatile(group uint32, key string, value []byte, expires time.Time, durable func(error))
	DeleteVolatile(group uint32, key string, durable func(error))
}

func (as *answers) find(binding, dialog uint64) *answer {
	as.mu.Lock()
	defer as.mu.Unlock()
	return as.byBinding[binding][dialog]
}

func (as *answers) ofDialog(dialog uint64) *answer {
	as.mu.Lock()
	defer as.mu.Unlock()
	return as.byDialog[dialog]
}

// add replaces the answer of a dialog, and reports whether there is room.
func (as *answers) add(a *answer) bool {
	if !as.bytes.take(int64(len(a.raw))) {
		return false
	}
	as.mu.Lock()
	defer as.mu.Unlock()
	if as.byBinding == nil {
		as.byBinding, as.byDialog = map[uint64]map[uint64]*answer{}, map[uint64]*answer{}
	}
	if as.byBinding[a.binding] == nil {
		as.byBinding[a.binding] = map[uint64]*answer{}
	}
	as.byBinding[a.binding][a.dialog], as.byDialog[a.dialog] = a, a
	return true
}

// remove forgets an answer, unless a later one has replaced it.
func (as *answers) remove(a *answer) {
	as.mu.Lock()
	defer as.mu.Unlock()
	dialogs := as.byBinding[a.binding]
	if dialogs[a.dialog] == a {
		delete(dialogs, a.dialog)
	}
	if as.byDialog[a.dialog] == a {
		delete(as.byDialog, a.dialog)
	}
	if len(dialogs) == 0 {
		delete(as.byBinding, a.binding)
	}
}

// of lists the answers of a binding.
func (as *answers) of(binding uint64) []*answer {
	as.mu.Lock()
	defer as.mu.Unlock()
	return slices.Collect(maps.Values(as.byBinding[binding]))
}

func acceptsInvite(m *sipmsg.Message) bool {
	_, method := m.CSeq()
	return method == "INVITE" && m.Status()/100 == 2
}

// keepAnswer takes a phone's response on its way to the core.
func (c *CSCF) keepAnswer(l *transaction.Layer, b *binding, m *sipmsg.Message) {
	if !b.Flow.Transport.Reliable() || c.cfg.Do == nil || !acceptsInvite(m) {
		return
	}
	cseq, _ := m.CSeq()
	if last := c.answers.find(b.ID, idOf(m.CallID(), m.ToTag())); last == nil || last.cseq < cseq {
		c.storeAnswer(l, b, m, cseq)
	}
}

// SuccessCame implements transaction.SuccessWatcher. A phone may open a connection only to repeat its
// 2xx, and register a minute later. The ACK then takes that connection, but nothing else does, since
// nobody has authenticated it.
func (c *CSCF) SuccessCame(callID, toTag string, over sipmsg.Flow) {
	a := c.answers.ofDialog(idOf(callID, toTag))
	if a == nil {
		return
	}
	switch b := c.table.binding(a.binding); {
	case b == nil || b.Flow == over || !b.sameHost(over):
	case a.isACK():
		c.repeatACK(a, over)
	default:
		a.reopened.Store(new(over))
	}
}

// keepACK takes an ACK on its way to a phone over a flow, and returns the flow that it is to take.
func (c *CSCF) keepACK(l *transaction.Layer, b *binding, m *sipmsg.Message, cseq uint32, flow sipmsg.Flow) sipmsg.Flow {
	if !b.Flow.Transport.Reliable() {
		return flow
	}
	last := c.answers.find(b.ID, idOf(m.CallID(), m.ToTag()))
	if last == nil || last.cseq != cseq || last.isACK() {
		return flow
	}
	c.storeAnswer(l, b, m, cseq)
	return *cmp.Or(last.reopened.Load(), &flow)
}

// storeAnswer has a message leave when the standby has it.
func (c *CSCF) storeAnswer(l *transaction.Layer, b *binding, m *sipmsg.Message, cseq uint32) {
	a := &answer{binding: b.ID, dialog: idOf(m.CallID(), m.ToTag()), cseq: cseq, raw: string(m.Bytes())}
	if !c.rememberAnswer(a, answerLife) {
		return
	}
	var w packed.Writer
	w.Number(answerVersion)
	w.Fixed(a.binding)
	w.Number(uint64(a.cseq))
	w.Text(a.raw)
	put := c.store.Put
	if volatile, ok := c.store.(volatileStore); ok {
		put = volatile.PutVolatile
	}
	resume := l.Hold(m.CallID())
	put(c.cfg.Group, a.key(), w.Piece().Bytes(), time.Now().Add(answerLife), func(error) { // memory has it in any case
		l.Env().Post(func() { resume(nil) })
	})
}

// rememberAnswer keeps an answer in memory for some time, if there is room. Its record expires by itself.
func (c *CSCF) rememberAnswer(a *answer, life time.Duration) bool {
	if !c.answers.add(a) {
		return false
	}
	c.core.After(life, func() {
		c.answers.remove(a)
		c.answers.bytes.used.Add(-int64(len(a.raw)))
	})
	return true
}

// loadAnswer takes one that a predecessor has stored.
func (c *CSCF) loadAnswer(r ha.Record) {
	in := packed.Of(r.Value).Read()
	if in.Number() != answerVersion || r.Expired(time.Now()) {
		return
	}
	a := &answer{binding: in.Fixed(), cseq: uint32(in.Number()), raw: in.Text()}
	m, err := sipmsg.Parse([]byte(a.raw))
	if err = cmp.Or(in.Err(), err); err != nil {
		c.log.Error("load an answer", "key", r.Key, "err", err)
		return
	}
	a.dialog = idOf(m.CallID(), m.ToTag())
	c.rememberAnswer(a, min(time.Until(r.Expires), answerLife))
}

// outdateAnswer forgets the answer of a dialog that a request ends, or gives another session. The
// INVITE of the far end does not count: the phone refuses it until it has the last ACK. b may be nil.
func (c *CSCF) outdateAnswer(b *binding, m *sipmsg.Message, from alg.Direction) {
	if b == nil || !b.Flow.Transport.Reliable() || m.ToTag() == "" {
		return
	}
	tag, method := m.ToTag(), m.Method()
	if from == alg.FromAccess {
		tag = m.FromTag()
	}
	outdates := method == "BYE" || method == "UPDATE" && len(m.Body()) > 0 || method == "INVITE" && from == alg.FromAccess
	a := c.answers.find(b.ID, idOf(m.CallID(), tag))
	if !outdates || a == nil {
		return
	}
	c.answers.remove(a)
	remove := c.store.Delete
	if volatile, ok := c.store.(volatileStore); ok {
		remove = volatile.DeleteVolatile
	}
	remove(c.cfg.Group, a.key(), nil)
}

// repeatAnswers goes on with those of a phone that has replaced a flow. It does not block, and
// comes before Host.Reconnected: a phone refuses a re-INVITE while it waits for an ACK.
func (c *CSCF) repeatAnswers(binding uint64, was, now sipmsg.Flow) {
	for _, a := range c.answers.of(binding) {
		switch {
		case downgrades(was, now):
		case a.isACK():
			c.repeatACK(a, now)
		case !a.repeated.Swap(true):
			c.repeatSuccess(a, firstAnswerPause)
		}
	}
}

func (c *CSCF) repeatACK(a *answer, to sipmsg.Flow) {
	c.withAnswer(a, func(l *transaction.Layer, m *sipmsg.Message) { l.Relay(m, transaction.Peer{Flow: to}) })
}

// repeatSuccess retransmits a 2xx until its ACK has come.
func (c *CSCF) repeatSuccess(a *answer, pause time.Duration) {
	counts := c.withAnswer(a, func(l *transaction.Layer, m *sipmsg.Message) {
		if to, err := c.core.Route(state.SCSCF, m); err == nil {
			l.RelayResponse(m, to)
		}
	})
	if counts {
		c.core.After(pause, func() { c.repeatSuccess(a, min(2*pause, longestAnswerPause)) })
	}
}

// withAnswer reports whether an answer still counts, and then has send called in the shard of its call.
func (c *CSCF) withAnswer(a *answer, send func(*transaction.Layer, *sipmsg.Message)) bool {
	m, err := sipmsg.Parse([]byte(a.raw))
	if err != nil || c.stopped.Load() || c.answers.find(a.binding, a.dialog) != a {
		return false
	}
	c.cfg.Do(m.CallID(), func(l *transaction.Layer, err error) {
		if err == nil {
			send(l, m)
		}
	})
	return true
}
