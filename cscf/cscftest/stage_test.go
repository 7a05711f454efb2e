package cscftest_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	. "bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
)

// stage is where a flow is played again and again.
type stage struct {
	*ims
	flow  flow
	mu    sync.Mutex
	alice *agent
	bobs  []*agent
	all   []*agent
	rest  time.Duration // after which nothing may be left
}

// stage registers the phones of a flow; those of the called user at nodes.
func (c *ims) stage(t *testing.T, f flow, transport sipmsg.Transport, nodes ...string) *stage {
	s := &stage{ims: c, flow: f, rest: 5 * time.Minute}
	join := func(p *Phone) *agent {
		if transport == sipmsg.TCP {
			p.Reconnect(p.Addr.String())
			p.Contact = strings.Replace(p.Contact, ">", ";transport=tcp>", 1)
		}
		p.Register("Expires: 600000")
		a := newAgent(t, p, &s.mu)
		s.all = append(s.all, a)
		return a
	}
	s.alice = join(c.alice())
	for i := range f.bobs {
		p := c.NewPhone(nodes[i], fmt.Sprintf("192.0.2.2%d:5060", i), "bob", "sip:bob@ims.test")
		if f.serial {
			p.Contact += fmt.Sprintf(";q=0.%d", 9-i)
		}
		s.bobs = append(s.bobs, join(p))
	}
	return s
}

// play has the flow happen once, and tells how it ended. Whatever came between:
// everybody was answered once, no phone was asked twice for one thing, nobody is
// left in a call, and nothing stays behind.
func (s *stage) play(t *testing.T, name string) (ended string) {
	s.mu.Lock()
	for _, a := range s.all {
		a.reset()
	}
	s.flow.run(s.alice, s.bobs)
	s.mu.Unlock()
	s.Sleep(s.rest)
	for _, a := range s.all {
		a.check(t, name)
	}
	s.checkOneRecordPerCall(t, name)
	if calls := s.calls(); len(calls) != 0 {
		t.Errorf("%s: calls %v", name, calls)
	}
	for _, e := range s.e {
		if !e.Idle() {
			t.Errorf("%s: group %d has transactions", name, e.Group)
		}
	}
	return outcome(s.all)
}
