package vip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"bellwether/controller/failover"
	"bellwether/controller/front"
	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/state"
	"bellwether/ha/lease"
)

const (
	settleEvery  = 20 * time.Millisecond
	settledEvery = 50 * time.Millisecond
	// keepFor is the lifetime of an address that this node added: if the
	// process hangs, the kernel takes it away. It is less than FrontAlone.
	keepFor   = 2 * time.Second
	keepEvery = 250 * time.Millisecond
	// vacateAfter is how long an address that this node added stays when the front
	// may not hold it: the network must not find two of them.
	vacateAfter = 500 * time.Millisecond
	// closeAfter is how long sockets and connections stay then, though silent. A
	// front that was only busy, or had no leader for a moment, goes on with them,
	// and costs no phone its connection. What the state gives to another node ends
	// as soon as it is known; past this time another node has it most likely.
	closeAfter = failover.FrontAlone - 500*time.Millisecond
	// withoutLeader is how long the front holds addresses by the lease that the
	// controllers grant to its worker process, though none of them hears the
	// front. It is less than FrontAlone, after which they give them away.
	withoutLeader = failover.FrontAlone - 500*time.Millisecond
	// inUseFor is how long an own address may be in use by somebody else when
	// it is first given to this process: a node on the same machine may hold it still.
	inUseFor = 5 * time.Second
)

// announceAt is when neighbours are told of an address after it was added, and
// announceEvery how often from then on. A node that stood still sends from an
// address that it has lost until it knows; whoever believes that finds the
// holder by itself only after 8 s (5 s until a neighbour is doubted, and 3
// questions to it).
var announceAt = []time.Duration{0, 100 * time.Millisecond, 500 * time.Millisecond, 2 * time.Second}

const announceEvery = time.Second

// Addresses makes the front listen where the cluster state says that this node
// holds a service address, and nowhere else.
//
// The rule: an address is held while the state gives it to this node and
// either a leader has answered this front within a lease, with a state no newer
// than this one's; or the own worker process has its standby's word, which only
// counts where there is no leader; or, for less than the leader waits for a
// front, the controllers' word. Otherwise another node may have it: the front is
// silent at once, and takes the address off the network soon after. Its sockets and
// connections wait, for nobody else can use those, until the state tells that
// another node has the address, or so long that it must be so.
//
// An address of the loopback interface, or one that the machine has anyway, is
// bound as it is; others are added to the interface in whose subnet they are.
type Addresses struct {
	cfg    Config
	failed func(error) // ends the process: an own address cannot be bound

	changed  chan struct{}             // capacity 1: Run is to look at once
	worker   atomic.Pointer[link.Conn] // that told of the lease
	until    atomic.Int64              // end of the own worker process's lease
	extended atomic.Bool               // by its standby's word
	served   atomic.Bool               // own addresses were bound once
	floating atomic.Bool               // an address was added, so it can move to another machine
	lapsed   atomic.Int64              // the front's lease after whose end the worker process had none either

	// Of the goroutine of Run.
	failing time.Duration // since when an address cannot be served; 0: all can
	lost    time.Duration // since when nothing may be held; 0: it may
	entries []front.Entry // that the front was told
	stale   bool          // and could not open all of
	at      *state.State  // for which everything is as it should be; nil: there is something to do
	added   map[netip.Addr]*addition
	stands  []front.Entry // ports of the worker process that the front has meanwhile

	probing probing
	linked  chan *link.Conn // to a front that keeps rosters

	mu  sync.Mutex
	why string // what is wrong, for the operator
}

// AddressError means that an own address cannot be bound.
type AddressError struct{ error }

func (e *AddressError) Unwrap() error { return e.error }

// addition is an address that this node added to an interface.
type addition struct {
	index     int
	since     time.Duration
	kept      time.Duration
	announced int
	told      time.Duration
}

// lapsed reports whether nobody has kept an address for so long that another node
// may have it: this process stood still.
func (at *addition) lapsed(now time.Duration) bool { return now-at.kept >= keepEvery+vacateAfter }

// tell reports whether neighbours are to be told of an address now.
func (at *addition) tell(now time.Duration) bool {
	switch {
	case at.announced < len(announceAt) && now-at.since >= announceAt[at.announced]:
		at.announced++
	case at.announced == len(announceAt) && now-at.told >= announceEvery:
	default:
		return false
	}
	at.told = now
	return true
}

// Leased notes the lease of the own worker process, whose link is c.
func (a *Addresses) Leased(c *link.Conn, m rpc.LeaseMsg) {
	valid := min(time.Duration(m.ForMS)*time.Millisecond, lease.Length)
	if ends := a.cfg.LeaseEnds(); !m.Extended && !a.may(a.cfg.Machine.Now()) {
		a.lapsed.Store(int64(ends))
	}
	a.extended.Store(m.Extended)
	a.until.Store(int64(a.cfg.Machine.Now() + valid))
	a.worker.Store(c)
	select {
	case <-c.Done(): // the process exited while the leader answered
		a.gone(c)
	default:
	}
}

// gone takes the end of a link: a process that is gone holds no lease.
func (a *Addresses) gone(c *link.Conn) {
	if a.worker.CompareAndSwap(c, nil) {
		a.until.Store(0)
		a.look()
	}
}

func (a *Addresses) look() {
	select {
	case a.changed <- struct{}{}:
	default:
	}
}

// lent is when the lease of the own worker process ends, if it has that by the
// word of its standby or of an operator; else 0.
func (a *Addresses) lent() time.Duration {
	if !a.extended.Load() {
		return 0
	}
	return time.Duration(a.until.Load())
}

// may reports whether this node may hold addresses at now.
func (a *Addresses) may(now time.Duration) bool { return now < a.deadline() }

// deadline is when this node may no longer hold addresses, unless a lease is renewed.
func (a *Addresses) deadline() time.Duration {
	ends, worker := a.cfg.LeaseEnds(), time.Duration(a.until.Load())
	switch {
	case ends == 0:
		return 0 // it never had the state
	case a.extended.Load():
		return max(ends, worker)
	case a.lapsed.Load() == int64(ends):
		return ends // the node counted as down, so the addresses may have moved
	}
	return max(ends, min(worker, ends+withoutLeader))
}

// Run works until ctx ends, and then resets the connections and takes away what it added.
// It calls failed with an *AddressError if an own address could never be bound.
func (a *Addresses) Run(ctx context.Context, failed func(error)) {
	a.failed = failed
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { a.watch(ctx) })
	wg.Go(func() { a.keepFilter(ctx) })
	wg.Go(func() { a.probeStale(ctx) })
	wg.Go(func() { a.announceConnections(ctx) })
	defer a.release(nil)
	for {
		a.settle(a.cfg.Machine.Now())
		a.publishAnnounced()
		a.standIn(a.cfg.Machine.Now())
		select {
		case <-ctx.Done():
			return
		case <-cadence.After(a.period(a.cfg.Machine.Now())):
		case <-a.changed:
		}
	}
}

// period is how often to look: less so while all is in place and no lease can end before
// the next look.
func (a *Addresses) period(now time.Duration) time.Duration {
	if a.at != nil && len(a.stands) == 0 && now+settledEvery < min(a.cfg.LeaseEnds(), time.Duration(a.until.Load())) {
		return settledEvery
	}
	return settleEvery
}

// watch tells at once when the state gives this node other addresses than before.
func (a *Addresses) watch(ctx context.Context) {
	for had := a.wanted(a.cfg.State()); ; {
		st, err := a.cfg.Wait(ctx, func(st *state.State) bool { return !slices.Equal(a.wanted(st), had) })
		if err != nil {
			return
		}
		had = a.wanted(st)
		a.look()
	}
}

func (a *Addresses) settle(now time.Duration) {
	st, was := a.cfg.State(), a.at
	a.at = nil
	if a.may(now) {
		if a.lost == 0 && st == was {
			a.at = st
			a.renew(now)
			return
		}
		a.lost = 0
		a.cfg.Front.SetSilent(false)
	} else {
		if a.lost == 0 {
			a.lost = now
			a.cfg.Log.Warn("no contact with a leader; not sending from the service addresses")
		}
		a.cfg.Front.SetSilent(true)
		if now-a.lost < closeAfter && a.served.Load() {
			a.wait(now)
			return
		}
	}
	var want []front.Entry
	if a.lost == 0 {
		want = a.wanted(st)
	}
	a.release(want)
	var errs []error
	ready := want[:0:0]
	for _, e := range want {
		if err := a.place(e.Addr.Addr(), now); err != nil {
			errs = append(errs, err)
			continue
		}
		ready = append(ready, e)
	}
	if !slices.Equal(ready, a.entries) || a.stale {
		if err := a.cfg.Front.Listen(ready); err != nil {
			errs = append(errs, err)
			a.stale = true
		} else if a.stale = false; len(ready) > 0 {
			a.cfg.Log.Info("serving service addresses", "addresses", ips(ready))
		} else {
			a.cfg.Log.Info("serving no service address")
		}
		a.entries = ready
	}
	if len(errs) == 0 && a.lost == 0 {
		a.at = st
	}
	a.renew(now)
	a.say(errors.Join(errs...), now)
}

// wait keeps what another node does not have for certain, while nothing may be
// held.
func (a *Addresses) wait(now time.Duration) {
	want := a.wanted(a.cfg.State())
	a.release(slices.DeleteFunc(slices.Clone(a.entries), func(e front.Entry) bool { return !slices.Contains(want, e) }))
	stood := false
	for _, at := range a.added {
		stood = stood || at.lapsed(now)
	}
	if now-a.lost < vacateAfter && !stood {
		a.renew(now)
	} else {
		a.vacate(nil)
	}
}

// wanted are the entries of the addresses that a state gives to this node.
func (a *Addresses) wanted(st *state.State) []front.Entry {
	var out []front.Entry
	own := a.cfg.Node
	if st.Holder(own) == own {
		out = append(out, a.cfg.Own...)
	}
	for n := range st.HeldBy(own) {
		if n.Name == own {
			continue // as the configuration says it
		}
		for _, ip := range []netip.Addr{n.Service, n.Service6} {
			if ip.IsValid() {
				out = append(out, front.Entries(n, ip)...)
			}
		}
	}
	return out
}

// release takes away what was added and is not wanted any more. Sockets go
// first, while resets can still leave.
func (a *Addresses) release(want []front.Entry) {
	keep := map[netip.Addr]bool{}
	for _, e := range want {
		keep[e.Addr.Addr()] = true
	}
	stay := slices.DeleteFunc(slices.Clone(a.entries), func(e front.Entry) bool { return !keep[e.Addr.Addr()] })
	if len(stay) < len(a.entries) {
		if err := a.cfg.Front.Listen(stay); err == nil {
			a.entries = stay
		}
	}
	a.vacate(keep)
}

// vacate takes what was added off the network, save some.
func (a *Addresses) vacate(keep map[netip.Addr]bool) {
	for ip, at := range a.added {
		if !keep[ip] {
			if err := a.cfg.Host.Drop(ip, at.index); err != nil {
				a.cfg.Log.Warn("remove a service address", "err", err) // it goes by itself
			}
			delete(a.added, ip)
		}
	}
}

// place sees to it that the machine has an address.
func (a *Addresses) place(ip netip.Addr, now time.Duration) error {
	if ip.IsLoopback() || a.added[ip] != nil {
		return nil
	}
	p, err := a.cfg.Host.Find(ip, a.cfg.Interface)
	switch {
	case err != nil:
		return err
	case p.Present && p.Lasting:
		return nil
	case a.mesh(ip):
		return fmt.Errorf("address %s is also the cluster address of a node, so it cannot move; give that node a separate sip.address", ip)
	case p.Interface == 0:
		return fmt.Errorf("address %s is in no subnet of this machine: %w", ip, syscall.EADDRNOTAVAIL)
	}
	if err := a.cfg.Host.Keep(ip, p.Interface, keepFor); err != nil {
		if errors.Is(err, syscall.EPERM) {
			err = fmt.Errorf("%w; grant CAP_NET_ADMIN and CAP_NET_RAW, or configure the address yourself", err)
		}
		return err
	}
	a.floating.Store(true)
	a.added[ip] = &addition{index: p.Interface, since: now, kept: now}
	a.cfg.Log.Info("service address added", "address", ip, "interface", p.Interface)
	return nil
}

// mesh reports whether nodes talk to each other at an address.
func (a *Addresses) mesh(ip netip.Addr) bool {
	return a.cfg.IsClusterAddr(ip)
}

// renew keeps what was added, and tells the neighbours.
func (a *Addresses) renew(now time.Duration) {
	for ip, at := range a.added {
		if now-at.kept >= keepEvery {
			if err := a.cfg.Host.Keep(ip, at.index, keepFor); err != nil {
				a.cfg.Log.Warn("renew a service address", "err", err)
				delete(a.added, ip) // it is placed anew, or that raises an alarm
				a.at = nil
				continue
			}
			at.kept = now
		}
		if a.lost == 0 && at.tell(now) { // or the neighbours would turn from a new holder
			if err := a.cfg.Host.Announce(ip, at.index); err != nil {
				a.cfg.Log.Warn("announce a service address", "err", err)
			}
		}
	}
}

// say keeps what is wrong for the operator. An own address that was never bound
// is a mistake of the configuration.
func (a *Addresses) say(err error, now time.Duration) {
	why := ""
	if err != nil {
		why = strings.ReplaceAll(ExplainBind("sip.address or sip.address6", err).Error(), "\n", "; ")
		a.failing = cmp.Or(a.failing, now)
	} else {
		a.failing = 0
	}
	if err == nil && len(a.entries) > 0 && !a.stale {
		a.served.Store(true)
	}
	a.mu.Lock()
	changed := a.why != why
	a.why = why
	a.mu.Unlock()
	if changed && why != "" {
		a.cfg.Log.Error("serve a service address", "err", why)
	}
	if err != nil && !a.served.Load() && now-a.failing > inUseFor {
		a.failed(&AddressError{fmt.Errorf("open the SIP ports: %w", ExplainBind("sip.address or sip.address6", err))})
	}
}

// Trouble is what keeps this node from serving an address that it holds.
func (a *Addresses) Trouble() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.why
}

// Possible tells before anything starts whether this machine can have the node's
// own addresses. What is in use may be so by another node of the cluster on this
// machine, which took it over; the state will tell.
func Possible(cfg Config) (inUse bool, err error) {
	a := &Addresses{cfg: cfg}
	for _, e := range cfg.Own {
		ip := e.Addr.Addr()
		if ip.IsLoopback() {
			continue
		}
		at, err := cfg.Host.Find(ip, cfg.Interface)
		if err == nil && !at.Present && (at.Interface == 0 || a.mesh(ip)) {
			return false, fmt.Errorf("open the SIP ports at %s: %w", ip, ExplainBind("sip.address or sip.address6", syscall.EADDRNOTAVAIL))
		}
	}
	for _, e := range a.cfg.Own {
		u, err := cfg.Machine.ListenUDP(net.ListenConfig{}, "udp", e.Addr)
		if err == nil {
			u.Close()
			var t net.Listener
			if t, err = cfg.Machine.Listen(net.ListenConfig{}, "tcp", e.Addr.String()); err == nil {
				t.Close()
			}
		}
		switch {
		case errors.Is(err, syscall.EADDRINUSE):
			inUse = true
		case err != nil && !errors.Is(err, syscall.EADDRNOTAVAIL): // not yet, then
			return false, fmt.Errorf("open the SIP ports: %w", ExplainBind("sip.address or sip.address6", err))
		}
	}
	return inUse, nil
}

// Settled waits until the own addresses are bound, or known to be elsewhere.
func (a *Addresses) Settled(ctx context.Context) {
	tick := time.NewTicker(settleEvery)
	defer tick.Stop()
	own := a.cfg.Node
	for ctx.Err() == nil && a.cfg.State().Holder(own) == own && !a.served.Load() {
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
}

func ips(entries []front.Entry) (out []string) {
	for _, e := range entries {
		if s := e.Addr.Addr().String(); !slices.Contains(out, s) {
			out = append(out, s)
		}
	}
	return out
}
