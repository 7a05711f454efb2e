package backlog

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/packaging/soak"
)

// core is a registrar behind a Backlog: one queue for its processors, and then a delay that
// needs none, as that of an HSS.
type core struct {
	*Backlog[*phone]
	t *testing.T

	mu        sync.Mutex
	cost, hss time.Duration // of a request
	busyUntil time.Time
	longest   time.Duration // that a request, or a call, has waited for the processors
	stopped   bool
}

// phone registers once.
type phone struct {
	callID     string
	from       netip.AddrPort
	expires    time.Time
	emergency  bool
	thinks     time.Duration // before it answers its challenge; negative: it never does
	padding    int
	subscribes bool // in place of registering
	ignored    bool // it gets no response

	began, ended time.Time
	status       int
}

func newCore(t *testing.T, cost, hss time.Duration) *core {
	c := &core{Backlog: New[*phone](func(time.Time) bool { return true }), t: t, cost: cost, hss: hss}
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(func() {
		c.locked(func() { c.stopped = true })
		cancel()
	})
	go c.Run(ctx, func() bool { return true }, func(admitted, overdue []Request[*phone]) {
		for _, r := range admitted {
			c.serve(r)
		}
		for _, r := range overdue {
			c.end(r.Owner, 503)
		}
	})
	return c
}

func (c *core) locked(fn func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	fn()
}

func (c *core) end(p *phone, status int) { c.locked(func() { p.status, p.ended = status, time.Now() }) }

func (p *phone) request(cseq int) Request[*phone] {
	contact := "sip:phone@192.0.2.1"
	if p.emergency {
		contact += ";sos"
	}
	raw := fmt.Appendf(nil, "REGISTER sip:ims.test SIP/2.0\r\nVia: SIP/2.0/UDP 192.0.2.1;branch=z9hG4bK%d\r\nMax-Forwards: 70\r\nFrom: <sip:u@ims.test>;tag=1\r\n"+
		"To: <sip:u@ims.test>\r\nCall-ID: %s\r\nCSeq: %[1]d REGISTER\r\nContact: <%[3]s>\r\nSubject: x%s\r\nContent-Length: 0\r\n\r\n", cseq, p.callID, contact, strings.Repeat("x", p.padding))
	if p.subscribes {
		raw = []byte(strings.ReplaceAll(string(raw), "REGISTER", "SUBSCRIBE"))
	}
	return Request[*phone]{Raw: raw, Flow: sipmsg.Flow{Transport: sipmsg.UDP, Remote: p.from}, Expires: p.expires, Limited: p.expires.IsZero(), Owner: p}
}

func (c *core) parse(r Request[*phone]) *sipmsg.Message {
	m, err := sipmsg.Parse(r.Raw)
	if err != nil {
		c.t.Fatal(err)
	}
	return m
}

func (c *core) send(p *phone, cseq int) Verdict {
	r := p.request(cseq)
	verdict := c.Offer(c.parse(r), r, time.Now())
	switch verdict {
	case Admitted:
		c.serve(r)
	case Full:
		c.end(p, 503)
	case Waits:
	}
	return verdict
}

func (c *core) serve(r Request[*phone]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stopped || r.Owner.ignored {
		return
	}
	wait := max(0, time.Until(c.busyUntil))
	c.busyUntil, c.longest = time.Now().Add(wait+c.cost), max(c.longest, wait)
	time.AfterFunc(wait+c.cost+c.hss, func() {
		m, p, status := c.parse(r), r.Owner, 200
		if cseq, _ := m.CSeq(); cseq == 1 {
			status = 401
		}
		c.Sent(m.Response(status, "", "t").Bytes(), r.Flow)
		if status == 200 || p.thinks < 0 {
			c.end(p, status)
		} else {
			time.AfterFunc(p.thinks, func() { c.send(p, 2) })
		}
	})
}

var phonesSoFar int

// register has n phones begin at once, each at its own address unless habit says otherwise.
func (c *core) register(n int, habit func(p *phone)) (phones []*phone) {
	for range n {
		phonesSoFar++
		i := phonesSoFar
		p := &phone{callID: fmt.Sprint(i), from: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)}), 5060), began: time.Now()}
		if habit != nil {
			habit(p)
		}
		c.send(p, 1)
		phones = append(phones, p)
	}
	return phones
}

func at(address string) func(*phone) {
	return func(p *phone) { p.from = netip.AddrPortFrom(netip.MustParseAddr(address), uint16(phonesSoFar)) }
}

// want checks that all phones are registered, and took at most so long.
func (c *core) want(who string, phones []*phone, within time.Duration) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, p := range phones {
		if took := p.ended.Sub(p.began); p.status != 200 || took > within {
			c.t.Errorf("%s: number %d of %d got %d after %v, want 200 within %v", who, i, len(phones), p.status, took, within)
			return
		}
	}
}

func TestTheWindowFollowsTheMachineAndTheHSS(t *testing.T) {
	for _, tt := range []struct {
		name           string
		phones         int
		cost, hss      time.Duration
		thinks, within time.Duration
	}{
		{name: "a slow machine", phones: 1000, cost: 4 * time.Millisecond, hss: 20 * time.Millisecond, within: 9 * time.Second},
		{name: "a fast one", phones: 8000, cost: 100 * time.Microsecond, hss: 20 * time.Millisecond, within: 3 * time.Second},
		{name: "a distant HSS", phones: 4000, cost: 500 * time.Microsecond, hss: 300 * time.Millisecond, within: 13 * time.Second},
		{name: "SIMs that take a second", phones: 3000, cost: time.Millisecond, thinks: time.Second, within: 12 * time.Second},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCore(t, tt.cost, tt.hss)
				phones := c.register(tt.phones, func(p *phone) { p.thinks = tt.thinks })
				time.Sleep(time.Minute)
				c.want("phones", phones, tt.within)
				if c.longest > 300*time.Millisecond {
					t.Errorf("a call would have waited for %v", c.longest)
				}
			})
		})
	}
}

func TestAWindowThatHasGrownShrinksWhenTheMachineSlowsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCore(t, 200*time.Microsecond, 100*time.Millisecond)
		c.register(10_000, nil)
		time.Sleep(3 * time.Second)
		large := c.Stats(time.Now()).Window
		c.locked(func() { c.cost = 3 * time.Millisecond })
		time.Sleep(10 * time.Second)
		c.locked(func() { c.longest = 0 })
		time.Sleep(5 * time.Second)
		s := c.Stats(time.Now())
		c.locked(func() {
			if large < 4*minWindow || s.Waiting == 0 || c.longest > 200*time.Millisecond {
				t.Errorf("the window was %d; now %+v, and a call waits for %v", large, s, c.longest)
			}
		})
	})
}

func TestWhoGoesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCore(t, 2*time.Millisecond, 0)
		expiring := func(in time.Duration) func(*phone) { return func(p *phone) { p.expires = time.Now().Add(in) } }
		fresh, rebooted := c.register(1500, nil), c.register(1500, expiring(time.Hour))
		time.Sleep(time.Second)
		refreshes, emergencies := c.register(20, expiring(time.Second)), c.register(5, func(p *phone) { p.emergency = true })
		time.Sleep(time.Minute)
		c.want("refreshes", refreshes, 500*time.Millisecond)
		c.want("emergency registrations", emergencies, 300*time.Millisecond)
		c.want("rebooted phones", rebooted, 9*time.Second)
		c.want("new phones", fresh, 14*time.Second)
	})
}

func lamp(p *phone) { p.subscribes, p.expires = true, time.Now().Add(time.Hour) }

func TestSubscriptionsYieldToNewPhonesAndAreNotRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCore(t, 2*time.Millisecond, 0)
		few := c.register(25, lamp)
		time.Sleep(time.Millisecond)
		many, fresh := c.register(2000, lamp), c.register(1500, nil)
		time.Sleep(time.Minute)
		c.want("new phones", fresh, 9*time.Second)
		c.want("the first subscriptions", few, 3*time.Second)
		c.want("all subscriptions", many, 17*time.Second)
	})
}

func TestNewRegistrationsThatHangDelayNoRefresh(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCore(t, time.Millisecond, 0)
		hanging := c.register(200, func(p *phone) { at("203.0.113.1")(p); p.ignored = true })
		hanging = append(hanging, c.register(200, func(p *phone) { p.ignored = true })...)
		var refreshes, emergencies []*phone
		for tick := range 200 {
			time.Sleep(100 * time.Millisecond)
			if tick%40 == 5 { // T2
				for _, p := range hanging {
					c.send(p, 1)
				}
			}
			refreshes = append(refreshes, c.register(2, func(p *phone) { p.expires = time.Now().Add(time.Minute) })...)
			emergencies = append(emergencies, c.register(1, func(p *phone) { at("203.0.113.1")(p); p.emergency = true })...)
		}
		time.Sleep(time.Second)
		c.want("refreshes", refreshes, 100*time.Millisecond)
		c.want("emergency registrations behind the same NAT", emergencies, 100*time.Millisecond)
	})
}

func TestOneSenderKeepsNobodyOut(t *testing.T) {
	for name, claim := range map[string]func(*phone){
		"a stranger":                    func(*phone) {},
		"one that answers no challenge": func(p *phone) { p.thinks = -1 },
		"one that gets no response":     func(p *phone) { p.ignored = true },
		"one that claims an emergency":  func(p *phone) { p.emergency = true },
		"a registered phone":            func(p *phone) { p.expires = time.Now().Add(time.Second) },
		"one with many registered ports": func(p *phone) {
			p.from, p.expires = netip.AddrPortFrom(p.from.Addr(), uint16(phonesSoFar%16)), time.Now().Add(time.Second)
		},
		"one whose subscriptions hang": func(p *phone) { lamp(p); p.ignored = true },
		"one with one Call-ID":         func(p *phone) { p.callID, p.padding = "same", phonesSoFar%1000 },
		"one with a /64":               func(p *phone) { at(fmt.Sprintf("2001:db8::%x", phonesSoFar&0xffff))(p) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCore(t, 2*time.Millisecond, 0)
				var others, behindNAT, lamps []*phone
				for tick := range 300 {
					c.register(10, func(p *phone) { p.from = netip.MustParseAddrPort("198.51.100.1:5060"); claim(p) })
					if tick == 100 {
						others, behindNAT = c.register(100, nil), c.register(1000, at("203.0.113.1"))
						lamps = c.register(50, lamp)
					}
					time.Sleep(10 * time.Millisecond)
				}
				time.Sleep(time.Minute)
				c.want("other phones", others, 4*time.Second)
				c.want("busy lamps", lamps, 20*time.Second)
				c.want("those behind one NAT", behindNAT, MaxWait)
			})
		})
	}
}

// Bad input (more REGISTERs than can wait): memory is bounded, the rest is refused at once, and
// other senders still find room.
func TestMemoryIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		heap := func() int {
			var m runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&m)
			return int(m.HeapAlloc) //nolint:gosec // it is small
		}
		c, before := newCore(t, time.Hour, 0), heap()
		large := c.register(400, func(p *phone) { p.padding = 60_000; at("198.51.100.1")(p) })
		if s := c.Stats(time.Now()); large[399].status != 503 || s.Bytes > queueBytes/2+60_000 {
			t.Errorf("the last of one sender got %d; %+v", large[399].status, s)
		}
		if others := c.register(25_000, nil); others[10_000].status != 0 || others[24_999].status != 503 {
			t.Errorf("other senders got %d, and the last %d", others[10_000].status, others[24_999].status)
		}
		const ofPhones = 25_000 * 200
		if s, grown := c.Stats(time.Now()), heap()-before-ofPhones; s.Bytes > queueBytes || grown > queueBytes+queueBytes/10 {
			t.Errorf("the heap has grown by %d MB; %+v", grown>>20, s)
		}
		if refresh := c.register(1, func(p *phone) { p.expires = time.Now().Add(time.Minute) }); refresh[0].status != 0 {
			t.Errorf("a registered phone got %d", refresh[0].status)
		}
	})
}

func TestForgedEmergenciesGetNoRealOneRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCore(t, 500*time.Microsecond, 0)
		for _, size := range []int{60_000, 3000, 0} {
			c.register(1500-size/50, func(p *phone) { p.emergency, p.padding, p.thinks = true, size, -1 })
		}
		genuine := c.register(5, func(p *phone) { p.emergency = true })
		time.Sleep(time.Minute)
		c.want("emergency registrations", genuine, MaxWait)
	})
}

func TestCongestionShrinksTheWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCore(t, 100*time.Microsecond, 20*time.Millisecond)
		c.register(10_000, nil)
		time.Sleep(time.Second)
		before := c.Stats(time.Now()).Window
		for range 10 {
			c.Congested()
			time.Sleep(100 * time.Millisecond)
		}
		if after := c.Stats(time.Now()); before < 2*minWindow || after.Window != minWindow || after.Waiting == 0 {
			t.Errorf("the window was %d; now %+v", before, after)
		}
	})
}

func TestARetransmissionWaitsOnceAndALostRequestGoesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCore(t, time.Hour, 0)
		phones := c.register(100, nil)
		first, last := phones[0].request(1), phones[99].request(1)
		before := c.Stats(time.Now())
		if c.send(phones[99], 1); !c.Repeats(last.Raw, last.Flow) || c.Repeats(first.Raw, first.Flow) || c.Stats(time.Now()) != before {
			t.Errorf("after a retransmission %+v, before it %+v", c.Stats(time.Now()), before)
		}
		c.Lost(c.parse(first), first.Flow)
		c.locked(func() { c.cost, c.busyUntil = 0, time.Time{} })
		c.send(phones[0], 1)
		time.Sleep(period + time.Millisecond)
		c.want("the phone whose request was lost", phones[:1], period)
	})
}

func TestStrangersWaitForTheirBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, opens := newCore(t, time.Millisecond, 0), time.Now().Add(time.Second)
		c.budget = func(now time.Time) bool { return now.After(opens) }
		strangers, known := c.register(5, func(p *phone) { p.emergency = phonesSoFar%2 == 0 }), c.register(5, func(p *phone) { p.expires = opens })
		known = append(known, c.register(100, lamp)...)
		time.Sleep(time.Second)
		c.want("registered phones", known, 500*time.Millisecond)
		if n := c.Stats(time.Now()).Waiting; n != 5 {
			t.Errorf("%d wait, want the strangers", n)
		}
		time.Sleep(time.Second)
		c.want("strangers", strangers, 1100*time.Millisecond)
	})
}

// Whatever phones and core do, each phone gets a final response in time, the window is kept, and
// nothing is left.
func TestRandomStorms(t *testing.T) {
	seed := soak.Seed(t)
	for round := range uint64(12) {
		random := rand.New(rand.NewPCG(uint64(seed), round)) //nolint:gosec // seeded
		upTo := func(d time.Duration) time.Duration { return time.Duration(random.Int64N(int64(d))) }
		synctest.Test(t, func(t *testing.T) {
			c := newCore(t, 0, 0)
			var phones []*phone
			for range 8 {
				c.locked(func() { c.cost, c.hss = upTo(30*time.Millisecond), upTo(time.Second) })
				habits := []func(*phone){
					nil, lamp, at("203.0.113.1"), func(p *phone) { p.thinks = -1 }, func(p *phone) { p.thinks = upTo(2 * time.Second) },
					func(p *phone) { p.emergency = true }, func(p *phone) { p.expires = time.Now().Add(upTo(time.Minute)) },
				}
				phones = append(phones, c.register(random.IntN(400), habits[random.IntN(len(habits))])...)
				time.Sleep(upTo(4 * time.Second))
				if s := c.Stats(time.Now()); s.InProgress > maxWindow || s.Longest > MaxWait+time.Second+period {
					t.Errorf("round %d: %+v", round, s)
				}
			}
			time.Sleep(2 * time.Minute)
			if s := c.Stats(time.Now()); s.Waiting+s.Bytes+s.InProgress+c.used[newcomer]+c.used[subscription]+len(c.held) != 0 {
				t.Errorf("round %d leaves %+v", round, s)
			}
			c.locked(func() {
				for _, p := range phones {
					if p.status == 0 {
						t.Fatalf("round %d: %+v has no response", round, p)
					}
				}
			})
		})
	}
}
