package crowd

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"bellwether/appliance/config"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
)

// Ports are those of the P-CSCFs, by transport other than UDP.
type Ports map[sipmsg.Transport]uint16

// PortsOf returns those at which a node listens.
func PortsOf(cfg *config.Config) Ports {
	p := Ports{sipmsg.TCP: cfg.SIP.PCSCF, sipmsg.WS: cfg.WebSocket.WSPort, sipmsg.WSS: cfg.WebSocket.WSSPort}
	if cfg.TLS.Certificate != "" {
		p[sipmsg.TLS] = cfg.SIP.PCSCF + 1
	}
	return p
}

// transport takes turns at the open transports that suit a habit.
func (p Ports) transport(h phone.Habit, turn int) sipmsg.Transport {
	closed := func(t sipmsg.Transport) bool { return p[t] == 0 }
	open := slices.DeleteFunc([]sipmsg.Transport{sipmsg.WS, sipmsg.WSS}, closed)
	if h != phone.JsSIP || len(open) == 0 {
		open = slices.DeleteFunc([]sipmsg.Transport{sipmsg.TCP, sipmsg.TLS}, closed)
	}
	return open[turn%len(open)]
}

// Streams describes phones on TCP, TLS and WebSocket that are behind a NAT and have the
// habits of real ones. Each proxy gets two of each habit: one idle, and one in a call.
type Streams struct {
	Prefix string // of their user names
	Ports  Ports  // with TCP or TLS
	Habits []phone.Habit
	Seed   uint64
	// Wait is how long after a fault they are called. A phone that has not rung by then is
	// counted as unreachable, and restarted.
	Wait time.Duration
}

// BriefWait is a Streams.Wait for every habit but that of baresip.
const BriefWait = 15 * time.Second

// streams are those phones.
type streams struct {
	Streams
	c      *Crowd
	prober *phone.Phone // on UDP; its calls ring, and are declined
	talker *phone.Phone // on UDP; its calls are answered
	phones []*streamPhone
}

type streamPhone struct {
	*phone.Phone
	StreamPhone
	aor     string
	up      chan *phone.Talk // capacity 1
	refusal atomic.Pointer[error]

	own, far *phone.Talk // the ends of its call; nil: idle
}

// AddStreams adds and registers stream phones, which Prepare and Rehearse then include.
// store must add their subscribers to the cluster. After an error the crowd is without them.
func (c *Crowd) AddStreams(ctx context.Context, cfg Streams, store func([]api.NewSubscriber) error) error {
	s := &streams{Streams: cfg, c: c}
	users, err := s.open()
	if err == nil {
		err = store(Config{Domain: c.cfg.Domain, Password: c.cfg.Password, Users: users}.Subscribers())
	}
	if err == nil {
		err = s.register(ctx)
	}
	if err != nil {
		s.close()
		return fmt.Errorf("add the phones on TCP, TLS and WebSocket: %w", err)
	}
	c.streams = s
	return nil
}

// RemoveStreams unregisters and closes the stream phones, if there are any.
func (c *Crowd) RemoveStreams(ctx context.Context) {
	if c.streams == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, answerIn)
	defer cancel()
	var wg sync.WaitGroup
	for _, p := range c.streams.all() {
		wg.Go(func() { _ = p.Unregister(ctx) }) // or it expires
	}
	wg.Wait()
	c.streams.close()
	c.streams = nil
}

func (s *streams) open() (users []string, err error) {
	cfg := s.c.cfg
	next := func(proxy netip.AddrPort) phone.Config {
		user := fmt.Sprintf("%s%03d", s.Prefix, len(users))
		users = append(users, user)
		return phone.Config{
			AOR: "sip:" + user + "@" + cfg.Domain, IMPI: user + "@" + cfg.Domain, Password: cfg.Password, Domain: cfg.Domain,
			Proxy: proxy, LocalIP: cfg.Local, Machine: cfg.Machine, Log: cfg.Log, Quiet: true, MaxCalls: loadAtOnce,
		}
	}
	if s.prober, err = phone.New(next(cfg.Proxies[0])); err != nil {
		return nil, err
	}
	talker := next(cfg.Proxies[len(cfg.Proxies)-1])
	if s.talker, err = phone.New(talker); err != nil {
		return nil, err
	}
	decide := func(_ context.Context, from string) phone.Mode {
		if from == talker.AOR {
			return phone.Answer
		}
		return phone.Busy
	}
	for i, proxy := range cfg.Proxies {
		for n := range 2 * len(s.Habits) {
			habit := s.Habits[n/2]
			transport := s.Ports.transport(habit, i+n+n/4)
			pc := next(netip.AddrPortFrom(proxy.Addr(), s.Ports[transport]))
			p := &streamPhone{StreamPhone: StreamPhone{users[len(users)-1], pc.Proxy, transport, habit, n%2 == 1}, aor: pc.AOR, up: make(chan *phone.Talk, 1)}
			pc.Transport, pc.Habit, pc.Seed, pc.Decide, pc.OnTalk, pc.OnRecovery = transport, habit, s.Seed, decide, p.answered, p.recovered
			if p.Phone, err = phone.New(pc); err != nil {
				return nil, err
			}
			s.phones = append(s.phones, p)
		}
	}
	return users, nil
}

func (p *streamPhone) answered(t *phone.Talk) {
	select {
	case p.up <- t:
	default:
	}
}

func (p *streamPhone) recovered(err error) {
	if err != nil {
		p.refusal.CompareAndSwap(nil, &err)
	}
}

func (s *streams) all() []*phone.Phone {
	all := []*phone.Phone{s.prober, s.talker}
	for _, p := range s.phones {
		all = append(all, p.Phone)
	}
	return slices.DeleteFunc(all, func(p *phone.Phone) bool { return p == nil })
}

func (s *streams) close() {
	for _, p := range s.all() {
		p.Close()
	}
}

func (s *streams) register(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(registerAtOnce)
	for _, p := range s.all() {
		g.Go(func() error { return s.c.revive(ctx, p) })
	}
	return g.Wait()
}

// prepare registers the phones, so that a fault finds each as far from its refresh as can
// be, and sets up their calls.
func (s *streams) prepare(ctx context.Context) error {
	if err := s.register(ctx); err != nil {
		return err
	}
	time.Sleep(s.c.pace()) // every copy of the cluster state has the assignments
	var g errgroup.Group
	g.SetLimit(setUpAtOnce)
	for _, p := range s.phones {
		if p.refusal.Store(nil); p.InCall && p.own == nil {
			g.Go(func() error { return s.call(ctx, p) })
		}
	}
	return g.Wait()
}

func (s *streams) call(ctx context.Context, p *streamPhone) error {
	up, ended := make(chan *phone.Talk, 1), make(chan error, 1)
	go func() {
		r, err := s.talker.Call(context.WithoutCancel(ctx), p.aor, phone.CallOptions{OnTalk: func(t *phone.Talk) { up <- t }})
		ended <- errors.Join(fmt.Errorf("answered %d %s", r.Status, r.Reason), err)
	}()
	late := time.After(s.c.timeout(stepWithin))
	var own, far *phone.Talk
	for own == nil || far == nil || own.CallID != far.CallID {
		select {
		case own = <-p.up:
		case far = <-up:
		case err := <-ended:
			return fmt.Errorf("set up a call to %v: %w", p.StreamPhone, err)
		case <-late:
			return fmt.Errorf("set up a call to %v: it is not up within %v", p.StreamPhone, s.c.timeout(stepWithin))
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	p.own, p.far = own, far
	return nil
}
