package ringdemo

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"bellwether/appliance/ops/p2p"
	"bellwether/controller/api"
)

// branch is the index of the PN that is cut off. It is neither killed nor shown.
const branch = killed

// stage is how far the demo is with its branch.
type stage int

const (
	connected stage = iota
	parting         // no new call crosses the WAN
	cutOff
	healing
	healed
)

// Branch is what the phones of the PN that was cut off saw meanwhile.
type Branch struct {
	Phones      int   `json:"phones"`
	Registered  int   `json:"registered"` // again, when their PN was alone
	CallsOK     int   `json:"calls_ok"`   // among them; Result counts these, too
	CallsFailed int   `json:"calls_failed"`
	HealMS      int64 `json:"heal_ms"` // from the reconnection until the ring was one
}

// startBranch runs a PN in this process, where its links can be cut.
func (d *demo) startBranch(ctx context.Context, dir string, addr netip.Addr) (*process, error) {
	token, err := d.ring[0].Token(ctx)
	if err != nil {
		return nil, err
	}
	s := p2p.Settings{Address: addr, SIPPort: sipPort, RingPort: ringPort}
	if s.Ring, s.Bootstrap, err = p2p.ParseToken(token); err != nil {
		return nil, err
	}
	ready, ended := make(chan struct{}), make(chan struct{})
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	p := &process{sip: s.SIP(), Dir: dir, stop: func() { stop(); <-ended }}
	onReady := sync.OnceFunc(func() { close(ready) })
	node := p2p.Node{Dir: dir, Name: filepath.Base(dir), Version: d.Version, Log: slog.New(slog.DiscardHandler), Ready: func(p2p.Settings) { onReady() }, Links: d.wan.carry}
	go func() {
		defer close(ended)
		err = node.Create(running, s)
		p.dead.Store(true)
	}()
	select {
	case <-ready:
		return p, nil
	case <-ended:
	case <-ctx.Done():
	}
	p.stop()
	return nil, fmt.Errorf("start a PN: %w", cmp.Or(err, context.Canceled))
}

// callee returns whom a phone calls the nth time, and whether that is within the branch that is cut off.
func (d *demo) callee(caller, n int) (callee int, inBranch bool) {
	const half = phones / 2
	d.mu.Lock()
	defer d.mu.Unlock()
	switch callee = half + (caller+n)%half; {
	case d.stage == connected || d.stage == healed:
	case caller%pns == branch:
		return half + (caller+n*pns)%half, d.stage == cutOff
	case callee%pns == branch:
		callee++
	}
	return callee, false
}

func (d *demo) enter(s stage) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stage = s
}

func (d *demo) branchSoFar() Branch {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.result.Branch
}

// cut takes the branch's WAN down from cutAt until healAt, and at least until its phones have
// registered and called. It returns when the ring is one again, or ctx ends.
func (d *demo) cut(ctx context.Context) error {
	p := d.ring[branch]
	if !sleep(ctx, time.Until(d.cutAt)-talkTime) || p.dead.Load() {
		return nil
	}
	d.enter(parting)
	sleep(ctx, talkTime)
	d.wan.down.Store(true)
	d.enter(cutOff)
	d.say("The branch of PN %s is cut off. Its %d phones register again and call each other.", netip.AddrPortFrom(p.sip.Addr(), ringPort), phones/pns)
	err := d.await(ctx, "find itself cut off", func(r api.Ring) bool {
		return !slices.ContainsFunc(r.PNs, func(m api.PN) bool { return m.Up && m.Address != r.Self })
	})
	for i := branch; i < phones && err == nil && ctx.Err() == nil; i += pns {
		errRegister := d.phones[i].Register(ctx)
		d.mu.Lock()
		if errRegister == nil {
			d.result.Branch.Registered++
		} else if ctx.Err() == nil {
			d.noteFailure("%s could not register while its branch was cut off: %v", aor(i), errRegister)
		}
		d.mu.Unlock()
	}
	err = cmp.Or(err, d.await(ctx, "connect calls", func(api.Ring) bool {
		b := d.branchSoFar()
		return b.CallsOK+b.CallsFailed >= b.Phones/2
	}))
	if err != nil || !sleep(ctx, time.Until(d.healAt)) {
		return err
	}
	d.wan.down.Store(false)
	d.enter(healing)
	began := time.Now()
	err = d.await(ctx, "merge with the ring", func(r api.Ring) bool {
		share := 0.0
		for _, m := range r.PNs {
			share += m.Share
		}
		return !slices.ContainsFunc(r.PNs, func(m api.PN) bool { return !m.Up }) && math.Abs(share-1) < 1e-6
	})
	if err != nil || ctx.Err() != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	b := &d.result.Branch
	d.stage, b.HealMS = healed, time.Since(began).Milliseconds()
	d.say("Alone, the branch registered %d of %d phones; %d of its calls succeeded and %d failed. %d ms after the WAN was back, the ring was one again.",
		b.Registered, b.Phones, b.CallsOK, b.CallsFailed, b.HealMS)
	return nil
}

// await waits for a condition on the ring as the branch sees it, unless the operator has had that PN leave.
func (d *demo) await(ctx context.Context, what string, done func(api.Ring) bool) error {
	p := d.ring[branch]
	for began := time.Now(); sleep(ctx, 100*time.Millisecond) && !p.dead.Load(); {
		if r, err := p.Ring(ctx); err == nil && done(r) {
			break
		}
		if time.Since(began) > 2*reachTimeout {
			return fmt.Errorf("the PN of the branch did not %s within %v", what, 2*reachTimeout)
		}
	}
	return nil
}

// sleep reports false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
