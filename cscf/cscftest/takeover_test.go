package cscftest_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
)

// victim is what dies at once: groups that one process serves.
type victim struct {
	name   string
	groups []state.GroupID
	alone  bool // every group has a process of its own
}

var victims = []victim{
	{"P-CSCF of the caller", []state.GroupID{1}, true},
	{"I-CSCF", []state.GroupID{2}, true},
	{"S-CSCF of the caller", []state.GroupID{3}, true},
	{"P-CSCF of the callee", []state.GroupID{4}, true},
	{"S-CSCF of the callee", []state.GroupID{6}, true},
	{"node of the caller", []state.GroupID{1, 2, 3}, false},
	{"node of the callee", []state.GroupID{4, 5, 6}, false},
}

// outage is how long a group is served by nobody.
const outage = time.Second

// settleIn is how long after a takeover others send again what may have been lost.
const settleIn = 150 * time.Millisecond

// successor is the process that takes over. It does not know which I-CSCF has a
// call, and chooses another one.
const successor = "successor"

// lives puts the engines of the groups into new processes of that name.
func (c *ims) lives(process string, alone bool, of ...state.GroupID) {
	c.takeover.Lock()
	defer c.takeover.Unlock()
	var engines []*Engine
	for _, g := range of {
		for _, k := range kinds {
			for i := range 2 {
				if groups[k][i] == g {
					name := process
					if alone {
						name += fmt.Sprint(g)
					}
					if process == successor {
						c.Prefer(name, groups[state.ICSCF][1])
					}
					e := c.engine(k, i, name)
					e.Inherits()
					engines = append(engines, e)
				}
			}
		}
	}
	c.serve(engines...)
	time.AfterFunc(settleIn, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, e := range c.e {
			e.Moved(of...)
		}
	})
}

// killer kills a victim just before a message is sent, by whomever: the one of
// that number. What is sent after it before time passes is what crosses it.
type killer struct {
	c      *ims
	victim victim
	mu     sync.Mutex
	n, at  int
	began  time.Time
	log    []string
	killed func(at *sipmsg.Message) // may be nil
}

func (k *killer) watch(m *sipmsg.Message) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.n++
	via, _ := m.TopVia()
	_, of := m.CSeq()
	k.log = append(k.log, fmt.Sprintf("%d after %v: %s %d of %s, Via %s", k.n, time.Since(k.began), m.Method(), m.Status(), of, via.SentBy()))
	if k.n != k.at {
		return
	}
	if k.killed != nil {
		k.killed(m)
	}
	for _, g := range k.victim.groups {
		k.c.at(g).Die()
	}
	time.AfterFunc(outage, func() { k.c.lives(successor, k.victim.alone, k.victim.groups...) })
}

// A call that rings goes on when it is taken over, also if neither of its phones is
// registered any more. An I-CSCF keeps no record, and asks again who serves the callee.
func TestARingingCallOutlivesItsRegistrations(t *testing.T) {
	for _, v := range victims {
		run(t, "the "+v.name+" dies", func(t *testing.T, c *ims) {
			alice, bob := c.alice(), c.bob()
			registered(alice, bob)
			invite := alice.Call("INVITE", "sip:bob@ims.test")
			rings := bob.Expect(0, "INVITE")
			bob.Answer(rings, 180)
			alice.Expect(180, "INVITE")
			alice.Register("Expires: 0")
			bob.Register("Expires: 0")
			for _, g := range v.groups {
				c.at(g).Die()
			}
			c.lives(successor, v.alone, v.groups...)
			c.Sleep(time.Second)
			bob.Drain() // the INVITE again
			alice.Drain()
			bob.Answer(rings, 486)
			alice.AckRefusal(invite, alice.Expect(486, "INVITE"))
			if left := c.calls(); len(left) != 0 {
				t.Errorf("calls %v", left)
			}
			bob.Drain()
		})
	}
}

// A phone may hang up and be gone before anybody answers, and so may the other
// one: the call is over all the same, also for who takes over.
func TestACallThatWasLeftStaysOver(t *testing.T) {
	for _, v := range victims {
		for _, after := range []time.Duration{0, 20 * time.Second} {
			run(t, fmt.Sprintf("the %s dies after %v", v.name, after), func(t *testing.T, c *ims) {
				alice, bob := c.alice(), c.bob()
				registered(alice, bob)
				invite := alice.Call("INVITE", "sip:bob@ims.test")
				ok := bob.Answer(bob.Expect(0, "INVITE"), 200)
				alice.Expect(200, "INVITE")
				alice.Send(alice.InDialog("ACK", invite, ok))
				bob.Expect(0, "ACK")
				alice.Send(alice.InDialog("BYE", invite, ok)) // once, and nobody answers
				c.Sleep(after)
				for _, g := range v.groups {
					c.at(g).Die()
				}
				c.lives(successor, v.alone, v.groups...)
				c.Sleep(2 * time.Minute)
				if left := c.calls(); len(left) != 0 {
					t.Errorf("calls %v", left)
				}
			})
		}
	}
}

// outcome is how the requests of agents were answered, in order.
func outcome(all []*agent) string {
	var out []string
	for i, a := range all {
		a.mu.Lock()
		for _, q := range a.asked {
			_, method := q.m.CSeq()
			for status := range q.finals {
				out = append(out, fmt.Sprintf(" %d: %s %d", i, method, status))
			}
		}
		a.mu.Unlock()
	}
	slices.Sort(out)
	return strings.Join(out, ",")
}
