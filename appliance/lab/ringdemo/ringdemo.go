// Package ringdemo is bellwether demo --p2p: five PNs on loopback, without controllers, and
// built-in phones that call each other while one PN is cut off, and while two are killed at once.
//
// It draws nothing itself. The phones have no NAT and know one PN each, so those of a killed
// PN place no more calls, and are still called. It leaves no process and no file behind.
// The cut drops only what passes between PNs, so no call is placed across it.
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
	Version  string        // of it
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
	HangUpsLost       int      `json:"hang_ups_lost"` // further calls, answered and heard, whose BYE went to the caller's killed PN
	RegistrationsLost int      `json:"registrations_lost"`
	OutageMSMax       int64    `json:"outage_ms_max"` // from the kill until the last phone was reached
	Failures          []string `json:"failures,omitempty"`
	Branch            Branch   `json:"branch"`
}

// process is a running PN.
type process struct {
	localring.PN
	sip  netip.AddrPort
	dead atomic.Bool
	stop func() // of the branch's PN, which runs in this process
}

func (p *process) kill() {
	p.dead.Store(true)
	if localring.Kill(&p.PN); p.stop != nil {
		p.stop()
	}
}

// start founds the ring, or joins it.
func (d *demo) start(ctx context.Context, dir string, addr netip.Addr) (p *process, err error) {
	if len(d.ring) == branch {
		return d.startBranch(ctx, dir, addr)
	}
	p = &process{sip: netip.AddrPortFrom(addr, sipPort), PN: localring.PN{
		Client: p2p.Client{Dir: dir}, Binary: d.Binary,
		Flags: []string{"--name", filepath.Base(dir), "--address", addr.String(), "--sip-port", fmt.Sprint(sipPort), "--ring-port", fmt.Sprint(ringPort)},
	}}
	if len(d.ring) == 0 {
		err = p.Found(domain)
	} else {
		err = p.Join(ctx, &d.ring[0].PN)
	}
	go func() {
		_ = p.Wait()
		p.dead.Store(true) // also one that the operator has had leave
	}()
	return p, err
}

type demo struct {
	Options
	ring          []*process
	phones        []*phone.Phone
	wan           wan
	cutAt, healAt time.Time

	mu     sync.Mutex
	result Result
	stage  stage
	killAt time.Time
}

func aor(i int) string { return fmt.Sprintf("sip:%d@%s", 1000+i, domain) }

func (d *demo) say(format string, args ...any) { _, _ = fmt.Fprintf(d.Progress, format+"\n", args...) }

// Run cuts the branch off for the second and third eighth of Options.For, or of 40 s, and kills
// the PNs after half of it. A short run lasts until it has done both.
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
	began, eighth := time.Now(), cmp.Or(o.For, 40*time.Second)/8
	d.cutAt, d.healAt, d.killAt = began.Add(eighth), began.Add(3*eighth), began.Add(4*eighth)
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
	errCut := d.cut(ctx)
	d.mu.Lock()
	pause := max(time.Until(d.killAt), min(eighth, 2*talkTime)) // for calls across the healed cut
	d.killAt = time.Now().Add(pause)
	d.mu.Unlock()
	if errCut == nil && sleep(ctx, pause) {
		d.kill(context.WithoutCancel(ctx))
	}
	if errCut != nil || o.For > 0 && sleep(ctx, time.Until(began.Add(o.For))) {
		cancel()
	}
	wg.Wait()
	return d.result, errors.Join(err, errCut)
}

// figures is what the phones have seen so far.
func (d *demo) figures() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := d.result
	calls := fmt.Sprintf("%d calls ok, %d failed", r.CallsOK, r.CallsFailed)
	if r.HangUpsLost > 0 {
		calls += fmt.Sprintf(", %d hang-ups lost", r.HangUpsLost)
	}
	switch left := time.Until(d.killAt); {
	case d.stage <= parting && time.Now().Before(d.healAt):
		return fmt.Sprintf("%s; PN C is cut off in %.0f s", calls, max(0, time.Until(d.cutAt).Seconds()))
	case d.stage == cutOff:
		return fmt.Sprintf("C is cut off; its own calls: %d ok, %d failed", r.Branch.CallsOK, r.Branch.CallsFailed)
	case d.stage == healing:
		return fmt.Sprintf("C reconnects; its own calls: %d ok, %d failed", r.Branch.CallsOK, r.Branch.CallsFailed)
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
	d.result.PNs, d.result.Registered, d.result.Branch.Phones = len(d.ring), len(d.phones), phones/pns
	return nil
}

// callUntil has a phone of the first half call those of the second, one after the other.
func (d *demo) callUntil(ctx context.Context, caller int) {
	const half = phones / 2
	sleep(ctx, talkTime*time.Duration(caller)/half) // so that the calls do not begin in step
	for n := 1; ctx.Err() == nil && !d.ring[caller%pns].dead.Load(); n++ {
		i, inBranch := d.callee(caller, n)
		callee := aor(i)
		judging, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTimeout)
		r, err := d.phones[caller].Call(judging, callee, phone.CallOptions{Hold: talkTime})
		cancel()
		if err = cmp.Or(err, r.Err); err == nil && (r.Status != 200 || !r.ToneHeard) {
			err = fmt.Errorf("it got %d %s, and the tone was heard: %v", r.Status, r.Reason, r.ToneHeard)
		}
		orphaned := err != nil && d.ring[caller%pns].dead.Load()
		if orphaned {
			err = fmt.Errorf("the caller's PN was killed meanwhile: %w", err)
		}
		d.mu.Lock()
		switch {
		case err == nil:
			d.result.CallsOK++
		case orphaned && r.Status == 200 && r.ToneHeard:
			d.result.HangUpsLost++
		default:
			d.result.CallsFailed++
			d.noteFailure("a call from %s to %s failed: %v", aor(caller), callee, err)
		}
		if inBranch && err == nil {
			d.result.Branch.CallsOK++
		} else if inBranch {
			d.result.Branch.CallsFailed++
		}
		d.mu.Unlock()
	}
}

// noteFailure keeps the first few. d.mu is held.
func (d *demo) noteFailure(format string, args ...any) {
	if len(d.result.Failures) < 5 {
		d.result.Failures = append(d.result.Failures, fmt.Sprintf(format, args...))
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
