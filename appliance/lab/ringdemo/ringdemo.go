// Package ringdemo is bellwether demo --p2p: five PNs as processes on loopback, without
// controllers, and built-in phones that call each other while two PNs are killed at once.
//
// It draws nothing itself. The phones have no NAT and know one PN each, so those of a killed
// PN place no more calls, and are still called. It leaves no process and no file behind.
// A call that fails is counted, and not tried again.
package ringdemo

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/lab/localring"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/ops/p2p"
)

const (
	pns, killed, phones = 5, 2, 40
	domain              = "p2p.test"
	sipPort, ringPort   = 15060, 17500
	talkTime            = time.Second
	callTimeout         = 10 * time.Second
	reachTimeout        = 30 * time.Second // after which a registration counts as lost
)

// Options describe a run.
type Options struct {
	Binary   string        // the bellwether program
	For      time.Duration // of the calls; 0: until ctx ends
	Progress io.Writer
	// Show, if given, shows the ring of a PN that is not killed, and a line of figures, in
	// place of Progress. The demo ends when it returns.
	Show func(ctx context.Context, pn p2p.Client, figures func() string) error
}

// Result is what the phones saw.
type Result struct {
	PNs               int      `json:"pns"`
	Killed            int      `json:"killed"`
	Registered        int      `json:"registered"`
	CallsOK           int      `json:"calls_ok"` // answered, with the callee's tone heard, and ended
	CallsFailed       int      `json:"calls_failed"`
	RegistrationsLost int      `json:"registrations_lost"`
	OutageMSMax       int64    `json:"outage_ms_max"` // from the kill until the last phone was reached
	Failures          []string `json:"failures,omitempty"`
}

// process is a running PN.
type process struct {
	localring.PN
	sip  netip.AddrPort
	dead atomic.Bool
}

func (p *process) kill() {
	p.dead.Store(true)
	localring.Kill(&p.PN)
}

// start founds the ring, or joins it.
func (d *demo) start(ctx context.Context, dir string, addr netip.Addr) (p *process, err error) {
	p = &process{sip: netip.AddrPortFrom(addr, sipPort), PN: localring.PN{
		Client: p2p.Client{Dir: dir}, Binary: d.Binary,
		Flags: []string{"--address", addr.String(), "--sip-port", fmt.Sprint(sipPort), "--ring-port", fmt.Sprint(ringPort)},
	}}
	if len(d.ring) == 0 {
		err = p.Found(domain)
	} else {
		err = p.Join(ctx, &d.ring[len(d.ring)-1].PN)
	}
	go func() {
		_ = p.Wait()
		p.dead.Store(true) // also one that the operator has had leave
	}()
	return p, err
}

type demo struct {
	Options
	ring   []*process
	phones []*phone.Phone

	mu     sync.Mutex
	result Result
	killAt time.Time
}

func aor(i int) string { return fmt.Sprintf("sip:%d@%s", 1000+i, domain) }

func (d *demo) say(format string, args ...any) { _, _ = fmt.Fprintf(d.Progress, format+"\n", args...) }

// Run kills the PNs after half of Options.For, or without that after ten seconds.
func Run(ctx context.Context, o Options) (_ Result, err error) {
	runtime.LockOSThread() // Pdeathsig is tied to the thread
	defer runtime.UnlockOSThread()
	dir, err := os.MkdirTemp("", "bellwether-p2p-")
	if err != nil {
		return Result{}, fmt.Errorf("make a directory for the PNs: %w", err)
	}
	d := &demo{Options: o}
	defer func() {
		for _, p := range d.phones {
			p.Close()
		}
		for _, p := range d.ring {
			p.kill()
		}
		err = errors.Join(err, os.RemoveAll(dir))
	}()
	if err := d.setUp(ctx, dir); err != nil {
		return Result{}, err
	}
	if o.Show != nil {
		d.Progress = io.Discard
	}
	d.say("%d PNs are a ring, and %d phones have registered and call each other.\nLook at it: bellwether pn list --dir %s", pns, phones, d.ring[pns-1].Dir)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if o.For > 0 {
		ctx, cancel = context.WithTimeout(ctx, o.For)
		defer cancel()
	}
	d.killAt = time.Now().Add(cmp.Or(o.For/2, 10*time.Second))
	var wg sync.WaitGroup
	if o.Show != nil {
		wg.Go(func() {
			defer cancel()
			err = o.Show(ctx, d.ring[pns-1].Client, d.figures)
		})
	}
	for i := range phones / 2 {
		wg.Go(func() { d.callUntil(ctx, i) })
	}
	select {
	case <-ctx.Done():
	case <-time.After(time.Until(d.killAt)):
		d.kill(context.WithoutCancel(ctx))
	}
	wg.Wait()
	return d.result, err
}

// figures is what the phones have seen so far.
func (d *demo) figures() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := d.result
	calls := fmt.Sprintf("%d calls ok, %d failed", r.CallsOK, r.CallsFailed)
	switch left := time.Until(d.killAt); {
	case left > 0:
		return fmt.Sprintf("%s; %d PNs are killed in %.0f s", calls, killed, left.Seconds())
	case r.Killed == 0:
		return fmt.Sprintf("%s; %d PNs killed", calls, killed)
	}
	return fmt.Sprintf("%s; %d PNs killed, %d/%d phones back in %d ms", calls, killed, phones-r.RegistrationsLost, phones, r.OutageMSMax)
}

func (d *demo) setUp(ctx context.Context, dir string) error {
	host, password := loopback.Network(), rand.Text()
	for i := range pns {
		p, err := d.start(ctx, filepath.Join(dir, fmt.Sprint("pn", i+1)), host(i+1))
		if err != nil {
			return err
		}
		d.ring = append(d.ring, p)
	}
	for i := range phones {
		if _, err := d.ring[i%pns].SetPassword(ctx, aor(i), password); err != nil {
			return err
		}
		p, err := phone.New(phone.Config{AOR: aor(i), Password: password, Domain: domain, Proxy: d.ring[i%pns].sip, LocalIP: host(100 + i), ToneHz: 400 + 50*i})
		if err != nil {
			return err
		}
		d.phones = append(d.phones, p)
		if err := p.Register(ctx); err != nil {
			return fmt.Errorf("register %s: %w", aor(i), err)
		}
	}
	d.result.PNs, d.result.Registered = len(d.ring), len(d.phones)
	return nil
}

// callUntil has a phone of the first half call those of the second, one after the other.
func (d *demo) callUntil(ctx context.Context, caller int) {
	const half = phones / 2
	select { // so that the calls do not begin in step
	case <-ctx.Done():
	case <-time.After(talkTime * time.Duration(caller) / half):
	}
	for n := 1; ctx.Err() == nil && !d.ring[caller%pns].dead.Load(); n++ {
		callee := aor(half + (caller+n)%half)
		judging, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTimeout)
		r, err := d.phones[caller].Call(judging, callee, phone.CallOptions{Hold: talkTime})
		cancel()
		if err = cmp.Or(err, r.Err); err == nil && (r.Status != 200 || !r.ToneHeard) {
			err = fmt.Errorf("it got %d %s, and the tone was heard: %v", r.Status, r.Reason, r.ToneHeard)
		}
		d.mu.Lock()
		if err == nil {
			d.result.CallsOK++
		} else if d.result.CallsFailed++; len(d.result.Failures) < 5 {
			d.result.Failures = append(d.result.Failures, fmt.Sprintf("a call from %s to %s failed: %v", aor(caller), callee, err))
		}
		d.mu.Unlock()
	}
}

// kill kills the founder and the next PN, and sends every phone a message until it arrives.
func (d *demo) kill(ctx context.Context) {
	began := time.Now()
	var wg sync.WaitGroup
	for _, p := range d.ring[:killed] {
		wg.Go(p.kill)
	}
	wg.Wait()
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	for i := range phones {
		wg.Go(func() {
			sender, status := d.phones[i-i%pns+killed+(i+1)%(pns-killed)], 0
			for status, _ = sender.Message(ctx, aor(i), "still there?"); status != 200 && ctx.Err() == nil; {
				<-time.After(50 * time.Millisecond)
				status, _ = sender.Message(ctx, aor(i), "still there?")
			}
			d.mu.Lock()
			defer d.mu.Unlock()
			if status == 200 {
				d.result.OutageMSMax = time.Since(began).Milliseconds()
			} else {
				d.result.RegistrationsLost++
			}
		})
	}
	wg.Wait()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.result.Killed = killed
	d.say("%d PNs were killed at once. After %d ms, %d of %d phones had been reached again.", killed, d.result.OutageMSMax, phones-d.result.RegistrationsLost, phones)
}
