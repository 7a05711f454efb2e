package crowd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"sync"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/controller/machine"
	"bellwether/cscf/sipmsg"
	"bellwether/media/rtp"
)

const (
	registerAtOnce = 10
	registerWithin = 20 * time.Second
	// watchers are the users, first in the list, that only call and send.
	watchers = 4
	// firstVirtualPort is that of the first phone on a simulated machine.
	firstVirtualPort = 10000
)

// Config describes a crowd. All but the numbers and Log is required.
type Config struct {
	Domain   string
	Password string           // of every user
	Users    []string         // user parts; IMPI is user@domain. At least Needed; those beyond make the load
	Proxies  []netip.AddrPort // P-CSCFs, which the phones use in turn
	Local    netip.Addr       // where the phones are

	Calls   int           // confirmed calls at each fault
	Ringing int           // ringing calls at each fault
	Pace    time.Duration // between two messages of a lane; 0: 25 ms, more where there are more than four lanes
	Lanes   int           // at most; 0: 4

	Standing bool // calls live on from fault to fault: each is changed from both sides, one in ten ended
	Load     Load // what goes on all the time
	Quiet    bool // no audio is sent in calls

	// Ordinary gives a third of the users desk phones behind a NAT (phone.Config.Ordinary).
	// The cluster must have stored their short user names.
	Ordinary bool

	// AllowSlowCalls judges by outcome alone: a registration is not lost for a call that
	// is answered after more than 2 s, and no deadline is shorter than hangTimeout.
	AllowSlowCalls bool

	Log *slog.Logger // of the phones; nil: none

	Machine machine.Machine // of the phones
}

// hangTimeout is longer than a phone waits for a response (64·T1).
const hangTimeout = time.Minute

// timeout returns how long to wait for what should happen within limit.
func (c *Crowd) timeout(limit time.Duration) time.Duration {
	if c.cfg.AllowSlowCalls {
		return max(limit, hangTimeout)
	}
	return limit
}

// Needed is how many users the calls of a configuration take; with a load there
// are two more at least.
func (cfg Config) Needed() int {
	n := watchers + 2*cfg.Calls + 2*cfg.Ringing
	if cfg.Load != (Load{}) {
		n += 2
	}
	return n
}

// overTCP says whether a user's phone uses TCP: a quarter, but no watcher and
// nobody of the load, whose requests a connection that breaks would fail.
func (c *Crowd) overTCP(i int) bool {
	if c.cfg.Load != (Load{}) && i >= c.busy() {
		return false
	}
	return i >= watchers && i%4 == 1
}

// busy is the first of the users who make the load.
func (c *Crowd) busy() int { return watchers + 2*c.cfg.Calls + 2*c.cfg.Ringing }

// two says whether a user who is made to ring has two phones.
func (c *Crowd) two(i int) bool {
	n := i - watchers - 2*c.cfg.Calls
	return n >= 0 && n < 2*c.cfg.Ringing && n%2 == 1 && n%6 != 3
}

// Crowd is the phones. Its methods are for one goroutine at a time.
type Crowd struct {
	cfg     Config
	members []*member
	lanes   []*lane
	covered map[string]bool // groups that a lane measures

	confirmed []*confirmed // nil where one is to be set up
	ringing   []*ringing
	judged    int // faults

	load    load
	streams *streams // nil: none

	mu       sync.Mutex
	expected map[pair]*expected
}

// member is a user with one or two phones.
type member struct {
	user, aor string
	tcp       bool
	phones    []*phone.Phone
}

// pair is who calls whom, by their public identities.
type pair struct{ from, to string }

// expected is what the callee does with a call that is on its way.
type expected struct {
	phones int

	mu      sync.Mutex
	rings   int
	rang    chan struct{} // closed when all of the callee's phones ring
	decided chan struct{} // closed when mode is set
	mode    phone.Mode

	up   chan *phone.Talk  // capacity 1
	over chan phone.Result // capacity 8: also of earlier calls between the two
}

// Open opens the phones. They are not registered yet.
func Open(cfg Config) (*Crowd, error) {
	if need := cfg.Needed(); len(cfg.Users) < need {
		return nil, fmt.Errorf("open the phones: %d users, and %d are needed", len(cfg.Users), need)
	}
	if cfg.Lanes == 0 {
		cfg.Lanes = 4
	}
	c := &Crowd{cfg: cfg, expected: map[pair]*expected{}}
	clock := new(rtp.Clock)
	for i, u := range cfg.Users {
		m := &member{user: u, aor: "sip:" + u + "@" + cfg.Domain, tcp: c.overTCP(i)}
		c.members = append(c.members, m)
		instances := []string{""}
		if c.two(i) {
			instances = append(instances, "second")
		}
		for n, instance := range instances {
			pc := phone.Config{
				AOR: m.aor, Ordinary: cfg.ordinary(i), Password: cfg.Password, Domain: cfg.Domain, Instance: instance,
				Proxy: cfg.Proxies[(i+n)%len(cfg.Proxies)], LocalIP: cfg.Local, Clock: clock, Log: cfg.Log,
				ToneHz: 400 + 50*(i%40), Quiet: cfg.Quiet, Expires: 2 * time.Hour,
				MaxCalls: loadAtOnce, // the calls that an outage leaves waiting must not make a phone busy
				Decide:   func(ctx context.Context, from string) phone.Mode { return c.decide(ctx, pair{from, m.aor}, n == 0) },
				OnTalk:   func(t *phone.Talk) { c.up(pair{t.Peer, m.aor}, t) },
				OnCall:   func(r phone.Result) { c.over(pair{r.Peer, m.aor}, r) },
			}
			if cfg.Machine.Virtual != nil {
				pc.Machine, pc.Port = cfg.Machine, uint16(firstVirtualPort+2*i+n)
			}
			if m.tcp {
				pc.Transport = sipmsg.TCP
			}
			p, err := phone.New(pc)
			if err != nil {
				c.Close()
				return nil, err
			}
			m.phones = append(m.phones, p)
		}
	}
	return c, nil
}

// Close ends every phone.
func (c *Crowd) Close() {
	if c.streams != nil {
		c.streams.close()
	}
	var wg sync.WaitGroup
	for _, m := range c.members {
		for _, p := range m.phones {
			wg.Go(p.Close)
		}
	}
	wg.Wait()
}

// Register registers every phone.
func (c *Crowd) Register(ctx context.Context) error {
	return c.each(func(m *member) error {
		for _, p := range m.phones {
			ctx, cancel := context.WithTimeout(ctx, c.timeout(registerWithin))
			err := p.Register(ctx)
			cancel()
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// Refresh is Register while a service address may move, which closes the TCP connections
// to that address. Phones then register over new ones (RFC 5626 §4.5).
func (c *Crowd) Refresh(ctx context.Context) error {
	err := c.Register(ctx)
	if errors.Is(err, phone.ErrConnectionLost) {
		time.Sleep(c.pace()) // or the new connection may reach the old node, too
		err = c.Register(ctx)
	}
	return err
}

// Unregister takes the phones off the cluster. What fails expires by itself.
func (c *Crowd) Unregister(ctx context.Context) {
	_ = c.each(func(m *member) error {
		for _, p := range m.phones {
			_ = p.Unregister(ctx)
		}
		return nil
	})
}

// each does something for every user, registerAtOnce at a time.
func (c *Crowd) each(do func(m *member) error) error {
	errs := make([]error, len(c.members))
	slots := make(chan struct{}, registerAtOnce)
	var wg sync.WaitGroup
	for i, m := range c.members {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			errs[i] = do(m)
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// Users are the public identities of the crowd.
func (c *Crowd) Users() (aors []string) {
	for _, m := range c.members {
		aors = append(aors, m.aor)
	}
	return aors
}

// expect tells the callee's phones what is coming.
func (c *Crowd) expect(from, to *member) *expected {
	e := &expected{
		phones: len(to.phones), rang: make(chan struct{}), decided: make(chan struct{}),
		up: make(chan *phone.Talk, 1), over: make(chan phone.Result, 8),
	}
	c.mu.Lock()
	c.expected[pair{from.aor, to.aor}] = e
	c.mu.Unlock()
	return e
}

func (c *Crowd) forget(from, to *member) {
	c.mu.Lock()
	delete(c.expected, pair{from.aor, to.aor})
	c.mu.Unlock()
}

func (c *Crowd) find(p pair) *expected {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.expected[p]
}

// decide is asked by a phone that rings. Of two phones of a user the first one
// answers.
func (c *Crowd) decide(ctx context.Context, p pair, first bool) phone.Mode {
	e := c.find(p)
	if e == nil {
		return phone.Answer
	}
	e.mu.Lock()
	if e.rings++; e.rings == e.phones {
		close(e.rang)
	}
	e.mu.Unlock()
	select {
	case <-e.decided:
		if e.mode == phone.Answer && !first {
			<-ctx.Done() // the core cancels it
		}
		return e.mode
	case <-ctx.Done():
		return phone.NoAnswer
	}
}

func (e *expected) say(m phone.Mode) {
	e.mode = m
	close(e.decided)
}

func (c *Crowd) up(p pair, t *phone.Talk) {
	if e := c.find(p); e != nil {
		select {
		case e.up <- t:
		default:
		}
	}
}

func (c *Crowd) over(p pair, r phone.Result) {
	if e := c.find(p); e != nil {
		select {
		case e.over <- r:
		default:
		}
	}
}
