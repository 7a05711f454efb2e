package cscftest_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/cscf/sipmsg"
)

var (
	storms = flag.Int("storms", 12, "storms that each flow has to stand")
	storm1 = flag.Uint64("storm", 1, "seed of the first one")
)

// storm is bad weather for a flow: one or two servers die, or the same one
// twice, one message or two are lost, and others are doubled or come late, so
// that they overtake each other.
type storm struct {
	c     *ims
	began time.Time

	mu      sync.Mutex
	random  *rand.Rand
	deaths  map[int][]victim // by the message before which they die
	losses  map[int]bool     // by the message that the network carries
	n, sent int
	log     []string
}

func newStorm(c *ims, seed uint64, messages int) *storm {
	r := rand.New(rand.NewPCG(seed, 0))
	s := &storm{c: c, began: time.Now(), random: r, deaths: map[int][]victim{}, losses: map[int]bool{}}
	for range 1 + r.IntN(2) {
		at := 1 + r.IntN(messages)
		s.deaths[at] = append(s.deaths[at], victims[r.IntN(len(victims))])
	}
	for range r.IntN(3) {
		s.losses[1+r.IntN(messages)] = true
	}
	return s
}

// watch lets servers die before a message is sent.
func (s *storm) watch(m *sipmsg.Message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.n++
	s.note(m, "")
	for _, v := range s.deaths[s.n] {
		s.log = append(s.log, "the "+v.name+" dies")
		for _, g := range v.groups {
			s.c.at(g).Die()
		}
		time.AfterFunc(outage, func() {
			for _, g := range v.groups { // there may be a successor already
				s.c.at(g).Die()
			}
			time.AfterFunc(time.Millisecond, func() { s.c.lives(successor, v.alone, v.groups...) }) // when nothing of it runs any more
		})
	}
}

func (s *storm) note(m *sipmsg.Message, what string) {
	via, _ := m.TopVia()
	_, of := m.CSeq()
	s.log = append(s.log, fmt.Sprintf("%d after %v: %s %d of %s, Via %s %s%s", s.n, time.Since(s.began), m.Method(), m.Status(), of, via.SentBy(), via.Branch(), what))
}

// carry is the network.
func (s *storm) carry(m *sipmsg.Message, deliver func()) {
	if via, _ := m.TopVia(); via.Transport == "TCP" {
		deliver() // in order, and for certain
		return
	}
	s.mu.Lock()
	s.sent++
	unreliable := m.Status() > 100 && m.Status() < 200 // nobody repeats it
	lost, fate := s.losses[s.sent] && !unreliable, s.random.IntN(10)
	late := time.Duration(s.random.Int64N(int64(200 * time.Millisecond)))
	if lost {
		s.note(m, " is lost")
	}
	s.mu.Unlock()
	switch {
	case lost:
	case fate == 0:
		time.AfterFunc(late, deliver)
	case fate == 1:
		deliver()
		time.AfterFunc(20*late, deliver) // T4 at most
	case fate == 2:
		deliver()
		deliver()
	default:
		deliver()
	}
}

func stormy(t *testing.T, c *ims, f flow, transport sipmsg.Transport) {
	p := c.stage(t, f, transport, "b", "b")
	p.rest = 6 * time.Minute // a half that nobody has told of the end of its call is forgotten after five
	for _, a := range p.all {
		a.deaf = true
	}
	messages, want := 0, ""
	for i := range *storms + 1 {
		seed := *storm1 + uint64(i) - 1
		alone := seed%2 == 0 // every group in a process of its own
		c.lives("a", alone, 1, 2, 3)
		c.lives("b", alone, 4, 5, 6)
		s := &storm{c: c, began: time.Now()} // the first time the sun shines
		if i > 0 {
			s = newStorm(c, seed, messages)
			c.Network(s.carry)
		}
		c.Watch(s.watch)
		got := p.play(t, fmt.Sprintf("storm %d", seed))
		if i == 0 {
			messages, want = s.n, got
		} else if got != want && !f.open {
			t.Errorf("storm %d: it ended with%s, want%s", seed, got, want)
		}
		if t.Failed() {
			t.Fatalf("storm %d:\n%s", seed, strings.Join(s.log, "\n"))
		}
	}
	c.Network(nil)
	c.Watch(nil)
}
