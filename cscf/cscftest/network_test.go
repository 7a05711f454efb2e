package cscftest_test

import (
	"fmt"
	"sync"
	"time"

	. "bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
)

// harm is what befalls one message.
type harm struct {
	name string
	do   func(deliver func()) // nil: the next message overtakes it
}

// network carries messages and harms one of them.
type network struct {
	mu   sync.Mutex
	n    int // messages so far
	at   int // the one to be harmed
	harm harm
	held []func() // wait for the next message
}

func (n *network) carry(_ *sipmsg.Message, deliver func()) {
	n.mu.Lock()
	n.n++
	harmed := n.n == n.at
	late := n.held
	if n.held = nil; harmed && n.harm.do == nil {
		n.held, late = append(late, deliver), nil
	}
	n.mu.Unlock()
	switch { // without mu: a phone may send something at once
	case !harmed:
		deliver()
	case n.harm.do != nil:
		n.harm.do(deliver)
	}
	for _, fn := range late {
		go fn() // it may be for the phone that is sending
	}
}

var harms = []harm{
	{"lost", func(func()) {}},
	{"doubled", func(deliver func()) { deliver(); deliver() }},
	{"doubled a second later", func(deliver func()) { deliver(); time.AfterFunc(time.Second, deliver) }},
	{"doubled as late as can be", func(deliver func()) { deliver(); time.AfterFunc(5*time.Second, deliver) }}, // T4
	{"overtaken by the next", nil},
	{"a second late", func(deliver func()) { time.AfterFunc(time.Second, deliver) }},
}

// flow is what two users do. It begins with mu held; done is called at the end.
type flow struct {
	name   string
	bobs   int  // phones of the called user
	serial bool // which ring one after the other
	open   bool // it may end in several ways
	run    func(alice *agent, bobs []*agent)
}

// party answers an INVITE after a while, and all that follows at once.
func party(a *agent, before []int, status int, hangUp bool) {
	a.request = func(m *sipmsg.Message) {
		switch {
		case m.Method() != "INVITE":
			a.answer(m, 200)
		case m.ToTag() != "": // re-INVITE
			a.answer(m, 200)
		default:
			for _, s := range before {
				a.answer(m, s)
			}
			a.after(1500*time.Millisecond, func() {
				resp := a.answer(m, status)
				var leave func()
				leave = func() {
					if !a.answered[transactionOf(m)].acked { // RFC 3261 §15
						a.after(time.Second, leave)
						return
					}
					a.ask(a.InDialog("BYE", m, resp), func(*sipmsg.Message) {})
				}
				if hangUp && resp.Status() == 200 {
					a.after(5*time.Second, leave)
				}
			})
		}
	}
}

// reliable repeats its 183 until the PRACK comes, and then answers (RFC 3262 §3).
func reliable(b *agent) {
	var invite *sipmsg.Message
	early := false
	b.request = func(m *sipmsg.Message) {
		if m.Method() != "INVITE" || m.ToTag() != "" {
			if b.answer(m, 200); m.Method() == "PRACK" && !early {
				early = true
				b.after(1500*time.Millisecond, func() { b.answer(invite, 200) })
			}
			return
		}
		invite = m
		var repeat func(d time.Duration)
		repeat = func(d time.Duration) {
			if !early && d < 64*t1 {
				b.answer(m, 183, "Require: 100rel", "RSeq: 1")
				b.after(d, func() { repeat(2 * d) })
			}
		}
		repeat(t1)
	}
}

// hangUp ends a call that was answered, however late.
func hangUp(a *agent, invite, ok *sipmsg.Message, after time.Duration) {
	a.after(after, func() { a.ask(a.InDialog("BYE", invite, ok), func(*sipmsg.Message) {}) })
}

func flows() []flow {
	const callee = "sip:bob@ims.test"
	never := func(*sipmsg.Message) {}
	call := func(a *agent, answered func(invite, ok *sipmsg.Message)) *sipmsg.Message {
		invite := a.Request("INVITE", callee)
		a.ask(invite, func(m *sipmsg.Message) {
			if m != nil && m.Status()/100 == 2 {
				answered(invite, m)
			}
		})
		return invite
	}
	return []flow{
		{"a call that the caller ends", 1, false, false, func(alice *agent, bobs []*agent) {
			party(bobs[0], []int{180}, 200, false)
			call(alice, func(invite, ok *sipmsg.Message) { hangUp(alice, invite, ok, 3*time.Second) })
		}},
		{"a call that the callee ends", 1, false, false, func(alice *agent, bobs []*agent) {
			party(alice, nil, 200, false)
			party(bobs[0], []int{180}, 200, true)
			call(alice, func(_, _ *sipmsg.Message) {})
		}},
		{"busy", 1, false, false, func(alice *agent, bobs []*agent) {
			party(bobs[0], []int{180}, 486, false)
			call(alice, func(invite, ok *sipmsg.Message) { alice.broken = append(alice.broken, "200 from a busy phone") })
		}},
		{"a call that is cancelled", 1, false, false, func(alice *agent, bobs []*agent) {
			b := bobs[0]
			b.request = func(m *sipmsg.Message) {
				if m.Method() != "INVITE" {
					b.answer(m, 200)
					return
				}
				b.answer(m, 180)
				b.after(time.Minute, func() { b.answer(m, 480) }) // nobody is there
			}
			invite := alice.Request("INVITE", callee)
			cancelled := false
			alice.ask(invite, func(m *sipmsg.Message) {
				if m != nil && m.Status() == 180 && !cancelled {
					cancelled = true
					alice.after(2*time.Second, func() { alice.ask(CancelOf(invite), never) })
				}
			})
		}},
		{"a call that is answered as it is cancelled", 1, false, true, func(alice *agent, bobs []*agent) {
			party(bobs[0], []int{180}, 200, false)
			invite := alice.Request("INVITE", callee)
			cancelled := false
			alice.ask(invite, func(m *sipmsg.Message) {
				switch {
				case m == nil:
				case m.Status() == 180 && !cancelled:
					cancelled = true
					alice.after(1500*time.Millisecond, func() { alice.ask(CancelOf(invite), never) })
				case m.Status() == 200:
					hangUp(alice, invite, m, 0)
				}
			})
		}},
		{"PRACK, UPDATE and a re-INVITE", 1, false, false, func(alice *agent, bobs []*agent) {
			party(alice, nil, 200, false)
			reliable(bobs[0])
			invite := alice.Request("INVITE", callee)
			early := false
			alice.ask(invite, func(m *sipmsg.Message) {
				switch {
				case m == nil:
				case m.Status() == 183 && !early:
					early = true
					alice.ask(alice.InDialog("PRACK", invite, m), func(*sipmsg.Message) {
						alice.ask(alice.InDialog("UPDATE", invite, m), never)
					})
				case m.Status() == 200:
					alice.after(2*time.Second, func() {
						again := alice.InDialog("INVITE", invite, m)
						again.Add(sipmsg.Contact, alice.Contact)
						q := alice.ask(again, func(*sipmsg.Message) { hangUp(alice, invite, m, 2*time.Second) })
						n, _ := again.CSeq()
						q.ack = alice.InDialog("ACK", invite, m)
						q.ack.Set(sipmsg.CSeq, fmt.Sprintf("%d ACK", n))
					})
				}
			})
		}},
		{"a message", 1, false, false, func(alice *agent, bobs []*agent) {
			party(bobs[0], nil, 200, false)
			alice.ask(alice.Request("MESSAGE", callee), never)
		}},
		{"two phones ring, one is taken", 2, false, false, func(alice *agent, bobs []*agent) {
			party(bobs[0], []int{180}, 200, false)
			b := bobs[1]
			b.request = func(m *sipmsg.Message) {
				if b.answer(m, map[bool]int{true: 180, false: 200}[m.Method() == "INVITE"]); m.Method() == "INVITE" {
					b.after(time.Minute, func() { b.answer(m, 480) })
				}
			}
			call(alice, func(invite, ok *sipmsg.Message) { hangUp(alice, invite, ok, 3*time.Second) })
		}},
		{"two phones ring and the call is cancelled", 2, false, false, func(alice *agent, bobs []*agent) {
			for _, b := range bobs {
				b.request = func(m *sipmsg.Message) {
					b.answer(m, 180)
					b.after(time.Minute, func() { b.answer(m, 480) })
				}
			}
			invite := alice.Request("INVITE", callee)
			q := alice.ask(invite, never)
			var giveUp func()
			giveUp = func() {
				if q.rang { // RFC 3261 §9.1
					alice.ask(CancelOf(invite), never)
				} else {
					alice.after(time.Second, giveUp)
				}
			}
			alice.after(3*time.Second, giveUp)
		}},
		{"the second phone rings when the first is busy", 2, true, false, func(alice *agent, bobs []*agent) {
			party(bobs[0], []int{180}, 486, false)
			party(bobs[1], []int{180}, 200, false)
			call(alice, func(invite, ok *sipmsg.Message) { hangUp(alice, invite, ok, 3*time.Second) })
		}},
		{"a refresh of a registration", 1, false, true, func(alice *agent, _ []*agent) {
			alice.ask(alice.RegisterRequest("Expires: 600000"), never)
		}},
	}
}

// glare is a flow in which both sides do the same at the same time (RFC 3261 §14.1).
func glare() flow {
	const callee = "sip:bob@ims.test"
	never := func(*sipmsg.Message) {}
	return flow{"both hold the call at once, and both hang up at once", 1, false, true, func(alice *agent, bobs []*agent) {
		both := []*agent{alice, bobs[0]}
		asked := map[*agent]bool{} // its re-INVITE has no answer yet
		sent := alice.Request("INVITE", callee)
		var hold func(a *agent, invite, ok *sipmsg.Message)
		hold = func(a *agent, invite, ok *sipmsg.Message) {
			m := a.InDialog("INVITE", invite, ok)
			m.Add(sipmsg.Contact, a.Contact)
			asked[a] = true
			q := a.ask(m, func(resp *sipmsg.Message) {
				if asked[a] = resp != nil && resp.Status() < 200; resp != nil && resp.Status() == 491 { // RFC 3261 §14.1
					a.after(map[bool]time.Duration{true: 3 * time.Second, false: time.Second}[a == alice], func() { hold(a, invite, ok) })
				}
			})
			n, _ := m.CSeq()
			q.ack = a.InDialog("ACK", invite, ok)
			q.ack.Set(sipmsg.CSeq, fmt.Sprintf("%d ACK", n))
		}
		for _, a := range both {
			a.request = func(m *sipmsg.Message) {
				switch {
				case m.Method() == "INVITE" && m.ToTag() == "":
					a.answer(m, 180)
					a.after(1500*time.Millisecond, func() {
						ok := a.answer(m, 200)
						for _, of := range both {
							invite := map[bool]*sipmsg.Message{true: sent, false: m}[of == alice]
							of.after(6*time.Second, func() { hold(of, invite, ok) })
							of.after(20*time.Second, func() { of.ask(of.InDialog("BYE", invite, ok), never) })
						}
					})
				case m.Method() == "INVITE" && asked[a]:
					a.answer(m, 491)
				default:
					a.answer(m, 200)
				}
			}
		}
		alice.ask(sent, never)
	}}
}
