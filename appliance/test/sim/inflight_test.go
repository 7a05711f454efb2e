//go:build !race || soak

package sim

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/phone"
	"bellwether/cscf/sipmsg"
)

// inFlight are phones whose requests a fault meets halfway. The crowd's calls are at
// rest by then, and its users are assigned.
type inFlight struct {
	c              *cluster
	caller, callee user
	done, begun    user // register for the first time
	overTCP        user // behind a NAT
}

type user struct {
	*phone.Phone
	aor string
}

func (c *cluster) openInFlight(cfg crowd.Config) {
	f := &c.inFlight
	f.c, cfg.Users = c, []string{"caller", "callee", "done", "begun", "tcp"}
	_, err := c.all[0].admin.ImportSubscribers(c.t.Context(), cfg.Subscribers())
	c.must(err)
	for i, u := range f.users() {
		u.aor = "sip:" + cfg.Users[i] + "@" + domain
		pc := phone.Config{
			Machine: cfg.Machine, AOR: u.aor, Password: cfg.Password, Domain: domain, LocalIP: cfg.Local,
			Proxy: cfg.Proxies[c.random.IntN(len(cfg.Proxies))], Mode: phone.Answer, Quiet: true,
		}
		if u == &f.overTCP {
			pc.Transport, pc.Port, pc.Ordinary = sipmsg.TCP, 5060, true
		}
		u.Phone, err = phone.New(pc)
		c.must(err)
	}
}

func (f *inFlight) users() []*user {
	return []*user{&f.caller, &f.callee, &f.done, &f.begun, &f.overTCP}
}

func (f *inFlight) close() {
	for _, u := range f.users() {
		if u.Phone != nil {
			u.Close()
		}
	}
}

func (f *inFlight) refresh() error {
	return errors.Join(f.caller.Register(f.c.t.Context()), f.callee.Register(f.c.t.Context()))
}

// begin returns at the instant of the 200 for one registration, while another one and,
// if wanted, a short call are at some message. verdict waits for their ends.
func (f *inFlight) begin(call bool) (verdict func() error) {
	c, ctx := f.c, f.c.t.Context()
	c.must(f.refresh())
	var wg sync.WaitGroup
	var registering, calling error
	registerAfter, callAfter := c.upTo(30*ms), c.upTo(30*ms)
	wg.Go(func() {
		time.Sleep(registerAfter)
		registering = f.begun.Register(ctx)
	})
	if call {
		wg.Go(func() {
			time.Sleep(callAfter)
			if r, err := f.caller.Call(ctx, f.callee.aor, phone.CallOptions{Hold: ms}); err != nil || r.Status != 200 {
				calling = fmt.Errorf("the call in flight: %d %s, %v", r.Status, r.Reason, err)
			}
		})
	}
	c.must(f.done.Register(ctx))
	return func() error {
		wg.Wait()
		// A registration that could not be stored in time is refused, which loses nothing.
		if refusal := new(phone.StatusError); errors.As(registering, &refusal) && refusal.Status/100 == 5 {
			registering = f.begun.Register(ctx)
		}
		return errors.Join(registering, calling, f.reachAndUnregister(f.done), f.reachAndUnregister(f.begun))
	}
}

// callOverTCP registers the phone on TCP and calls it. hangUp undoes both.
func (f *inFlight) callOverTCP() (talk *phone.Talk, hangUp func()) {
	c, ctx := f.c, f.c.t.Context()
	f.overTCP.Reconnect() // an earlier fault may have left its connection half open
	time.Sleep(pace)
	c.must(errors.Join(f.caller.Register(ctx), f.overTCP.Register(ctx)))
	time.Sleep(pace) // every copy of the cluster state has the assignments
	up, ended := make(chan *phone.Talk, 1), make(chan error, 1)
	go func() {
		_, err := f.caller.Call(ctx, f.overTCP.aor, phone.CallOptions{OnTalk: func(t *phone.Talk) { up <- t }})
		ended <- err
	}()
	select {
	case talk = <-up:
	case err := <-ended:
		c.t.Fatalf("the call to %s is not answered: %v", f.overTCP.aor, err)
	}
	return talk, func() {
		talk.HangUp()
		c.must(errors.Join(<-ended, f.overTCP.Unregister(ctx)))
	}
}

func (f *inFlight) reachAndUnregister(u user) error {
	ctx := f.c.t.Context()
	if status, err := f.caller.Message(ctx, u.aor, "probe"); err != nil || status != 200 {
		return fmt.Errorf("the new registration of %s is lost: %d, %v", u.aor, status, err)
	}
	return u.Unregister(ctx)
}
