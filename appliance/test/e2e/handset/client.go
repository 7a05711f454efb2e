package handset

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"bellwether/appliance/test/e2e/handset/agent"
	"bellwether/cscf/sipmsg"
)

// The timers of RFC 3261 §17.
const (
	t1 = 500 * time.Millisecond
	t2 = 4 * time.Second
)

// Transaction is a request that the handset has sent. It has no timeout but the hang guard.
type Transaction struct {
	h          *Handset
	request    *sipmsg.Message
	set        *Set
	path       agent.Path
	proceeding bool
	unsent     bool     // TCP: the last write or connect failed
	progress   *Message // the last 183
	final      *Message
	ack        *sipmsg.Message
}

// Final waits for the final response.
func (x *Transaction) Final() Message {
	x.h.t.Helper()
	x.h.await("final response to its "+x.request.Method(), func() bool { return x.final != nil })
	return *x.final
}

// Expect is Final, and fails the test at another status.
func (x *Transaction) Expect(status int) Message {
	x.h.t.Helper()
	m := x.Final()
	if m.Status() != status {
		x.h.t.Fatalf("want %d to\n%.3000s\ngot\n%s", status, x.request.Bytes(), m.Bytes())
	}
	return m
}

// Answered reports whether any response has come.
func (x *Transaction) Answered() (answered bool) {
	x.h.locked(func() { answered = x.proceeding || x.final != nil })
	return answered
}

func (h *Handset) uplink(set *Set, t sipmsg.Transport) agent.Path {
	if set == nil {
		return agent.Path{Transport: t, Local: h.at(clearPort), Remote: h.PCSCF}
	}
	return set.uplink(t)
}

// complete adds the headers of the first hop. The P-CSCF must ignore rport on a protected request.
func (h *Handset) complete(m *sipmsg.Message, set *Set, path agent.Path) (branch string) {
	sentBy := path.Local
	if set != nil && path.Transport == sipmsg.UDP {
		sentBy = h.at(serverPort) // TS 24.229 §5.1.1.2.2
	}
	branch = "z9hG4bK" + rand.Text()
	m.Push(sipmsg.MaxForwards, "70")
	via := fmt.Sprintf("SIP/2.0/%v %v;branch=%s;rport", path.Transport, sentBy, branch)
	if h.Keep {
		via += ";keep"
	}
	m.Push(sipmsg.ViaHeader, via)
	if len(h.Offer) > 0 && m.Method() != "ACK" {
		m.Add(sipmsg.Require, "sec-agree")
		m.Add(sipmsg.ProxyRequire, "sec-agree")
		if set != nil {
			m.Add(sipmsg.SecurityVerify, set.Verify)
		}
	}
	return branch
}

func (h *Handset) start(m *sipmsg.Message, set *Set) *Transaction {
	x := &Transaction{h: h, request: m, set: set, path: h.uplink(set, cmp.Or(h.Transport, sipmsg.UDP))}
	h.locked(func() {
		h.pending[h.complete(m, set, x.path)] = x
		x.send()
	})
	ceiling := t2
	if m.Method() == "INVITE" {
		ceiling = 64 * t1
	}
	go h.repeat(ceiling, func() bool {
		if x.waiting() && (x.path.Transport == sipmsg.UDP || x.unsent) {
			x.send()
		}
		return x.waiting()
	})
	return x
}

// waiting reports whether the request may have to be sent again.
func (x *Transaction) waiting() bool {
	return x.final == nil && (!x.proceeding || x.request.Method() != "INVITE")
}

func (x *Transaction) send() {
	x.unsent = false
	x.h.send(x.request, x.path, func() { x.unsent = true })
}

// repeat calls again under the lock, at doubling intervals, while it returns true.
func (h *Handset) repeat(ceiling time.Duration, again func() bool) {
	for interval, more := t1, true; more; interval = min(2*interval, ceiling) {
		select {
		case <-time.After(cmp.Or(h.Resend, interval)):
			h.locked(func() { more = again() })
		case <-h.off:
			return
		}
	}
}

// send queues a message. It needs the lock, under which failed is called too.
func (h *Handset) send(m *sipmsg.Message, path agent.Path, failed func()) {
	h.record("->", path, summary(m))
	p := agent.Packet{Path: path, Data: m.Bytes(), Dial: path.Local.Port() != serverPort}
	h.outbox[path.Transport] <- func() {
		if err := h.write(p); err != nil {
			h.locked(func() {
				h.record("->", path, err.Error())
				failed()
			})
		}
	}
}

// reconnect repeats the requests that a lost connection left unanswered.
func (h *Handset) reconnect(path agent.Path) {
	for _, x := range h.pending {
		if x.path == path && x.waiting() && !h.Forgetful {
			x.send()
		}
	}
}

func (h *Handset) onResponse(m Message) error {
	via, _ := m.TopVia()
	x := h.pending[via.Branch()]
	switch keep, _ := via.Params.Value("keep"); {
	case keep != "":
		return errors.New("it is asked for keep-alives, and is behind no NAT")
	case x == nil:
		return fmt.Errorf("no request had the branch %s", via.Branch())
	case m.Transport != x.path.Transport:
		return fmt.Errorf("the request went by %v (RFC 3261 §18.2.2)", x.path.Transport)
	case m.Set != x.set && m.Set != h.current, m.Set != x.set && x.final == nil && m.Status() == 200:
		// Only the failure of an authentication may use the set before, or none.
		return fmt.Errorf("the request went over other SAs, from port %d (TS 33.203 §7.4.2a)", x.path.Local.Port())
	case m.Status() < 200:
		if x.proceeding = true; m.Status() == 183 {
			x.progress = &m
		}
	case x.final == nil:
		x.final = &m
	case x.ack != nil:
		h.send(x.ack, x.path, func() {})
	}
	return nil
}
