package front

import (
	"bytes"
	"hash/maphash"
	"strconv"
	"sync"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// What came over TCP and may have to be given to another server.
const (
	pendingFor      = waitWorker
	maxPending      = 1 << 14
	maxPendingBytes = 16 << 20
)

// pending keeps copies of requests that came over TCP until something answers
// them, and of final responses, for a few seconds: nobody would repeat them, so if
// their group gets another server, or another link to it, meanwhile, that one is
// given them, too. Its transaction layer sees retransmissions. When there are too
// many, the oldest is forgotten.
type pending struct {
	seed maphash.Seed

	mu    sync.Mutex // guards the rest
	byKey map[uint64]*pendingMessage
	order []*pendingMessage // oldest first; with those that are gone
	bytes int
	again map[state.GroupID]bool // groups whose server has changed
	front *Front
}

type pendingMessage struct {
	link.SIP
	key   uint64
	until time.Time
	gone  bool
}

func (p *pending) init(f *Front) {
	p.seed, p.front = maphash.MakeSeed(), f
	p.byKey, p.again = make(map[uint64]*pendingMessage), make(map[state.GroupID]bool)
}

func (p *pending) len() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.byKey)
}

// key names a transaction of a connection (RFC 3261 §17.1.3: the branch and the
// method); a response has it of its request.
func (p *pending) key(conn uint64, m *sipmsg.Message) (uint64, bool) {
	via, ok := m.TopVia()
	if !ok {
		return 0, false
	}
	_, method := m.CSeq()
	var h maphash.Hash
	h.SetSeed(p.seed)
	h.WriteString(strconv.FormatUint(conn, 16))
	for _, s := range []string{via.Branch(), method, m.CallID()} {
		h.WriteByte(0)
		h.WriteString(s)
	}
	return h.Sum64(), true
}

// deliverNew delivers a message for the first time, and keeps a copy if it came over a
// connection. The copy comes first, because the worker may answer or be replaced before
// deliver returns. m is the parsed message, or nil.
func (f *Front) deliverNew(s *link.SIP, m *sipmsg.Message) loss {
	if !s.Flow.Transport.Reliable() && (!s.Flow.Protected() || m != nil && !viaTCP(m)) {
		return f.deliver(s)
	}
	if m == nil {
		var err error
		if m, err = sipmsg.Parse(s.Raw); err != nil {
			return loss{lost: true, cause: Malformed}
		}
	}
	kept := f.pending.add(s, m, time.Now())
	l := f.deliver(s)
	if l.lost && kept != nil {
		f.pending.remove(kept)
	}
	return l
}

// add keeps a copy of a message, and returns nil if the message needs none.
func (p *pending) add(s *link.SIP, m *sipmsg.Message, now time.Time) *pendingMessage {
	if m.IsRequest() && m.Method() == "ACK" || !m.IsRequest() && m.Status() < 200 {
		return nil
	}
	key, ok := p.key(s.Flow.Conn, m)
	if !ok {
		return nil
	}
	r := &pendingMessage{SIP: *s, key: key, until: now.Add(pendingFor)}
	r.Raw = bytes.Clone(s.Raw)
	p.mu.Lock()
	defer p.mu.Unlock()
	if old := p.byKey[key]; old != nil {
		p.drop(old)
	}
	p.byKey[key] = r
	p.order = append(p.order, r)
	p.bytes += len(r.Raw)
	for len(p.order) > 0 {
		if r := p.order[0]; !r.gone {
			if now.Before(r.until) && len(p.byKey) <= maxPending && p.bytes <= maxPendingBytes {
				break
			}
			p.drop(r)
		}
		p.order[0] = nil
		p.order = p.order[1:]
	}
	return r
}

// remove undoes add for a message that could not be delivered.
func (p *pending) remove(r *pendingMessage) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !r.gone {
		p.drop(r)
	}
}

// drop forgets a message. mu is held.
func (p *pending) drop(r *pendingMessage) {
	delete(p.byKey, r.key)
	p.bytes -= len(r.Raw)
	r.Raw, r.gone = nil, true
}

// answered forgets the request that a frame for the wire answers.
func (p *pending) answered(s *link.SIP) {
	if s.Flow.Conn == 0 || p.len() == 0 || !isResponse(s.Raw) {
		return
	}
	m, err := sipmsg.Parse(s.Raw)
	if err != nil {
		return
	}
	key, ok := p.key(s.Flow.Conn, m)
	if !ok {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if r := p.byKey[key]; r != nil {
		p.drop(r)
	}
}

// moved has what is kept for a group sent again, to its new server. It does not
// wait.
func (p *pending) moved(g state.GroupID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.byKey) == 0 {
		return
	}
	start := len(p.again) == 0
	p.again[g] = true
	if start {
		p.front.start(p.repeat)
	}
}

// repeat sends what is kept for groups that have moved.
func (p *pending) repeat() {
	now := time.Now()
	p.mu.Lock()
	var due []*link.SIP
	for _, r := range p.order {
		if !r.gone && p.again[r.To] && now.Before(r.until) {
			s := r.SIP
			due = append(due, &s)
		}
	}
	clear(p.again)
	p.mu.Unlock()
	for _, s := range due {
		if l := p.front.deliver(s); l.lost {
			p.front.count.lose(l)
		} else {
			p.front.count.repeated.Add(1)
		}
	}
}
