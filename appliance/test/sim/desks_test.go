//go:build !race || soak

package sim

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e/testcall"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/state"
)

const emergencyURI = "sip:112@" + domain

// deskProvider is the address of the desks' trunk.
var deskProvider = address(150)

// desks are a registered phone at each server, in that server's groups, and a trunk for 112.
type desks struct {
	*cluster
	registered []*phone.Phone
	newcomers  []*phone.Phone // one for each server; they have yet to register
	paths      []testcall.Path
	talks      []*officeCall // one on each path

	writing      sync.WaitGroup
	acknowledged chan func() error // checks that a write is still there
}

func deskURI(user string, i int) string { return fmt.Sprintf("sip:%s%d@%s", user, i, domain) }

func (c *cluster) openDesks() *desks {
	ctx, admin, servers := c.t.Context(), c.all[0].admin, c.servers()
	d := &desks{cluster: c, acknowledged: make(chan func() error, 100)}
	open := func(aor string, at *node, host *virtual.Host, ip netip.Addr) *phone.Phone {
		p, err := phone.New(phone.Config{
			Machine: machine.Machine{Virtual: host.Start(aor)}, AOR: aor, Password: "simulated", Domain: domain,
			LocalIP: ip, Proxy: at.proxy(), Quiet: true, MaxCalls: testcall.MaxCalls, Expires: 2 * time.Hour, // outlasts the longest alarm
		})
		c.must(err)
		c.t.Cleanup(p.Close)
		return p
	}
	c.set(state.PlacementSetting, state.PlaceByArrival)
	c.set(state.CountrySetting, "DE")
	c.set(state.MediaRelaySetting, state.RelayNever)
	provider := open(emergencyURI, servers[0], c.net.AddHost(deskProvider), deskProvider)
	_, err := admin.PutTrunk(ctx, api.TrunkChange{Settings: api.TrunkSettings{Name: "acme", Server: provider.Addr().String(), Relay: "never"}})
	c.must(err)
	_, err = admin.PutRoutes(ctx, api.RouteChange{Routes: []api.Route{{Match: "emergency", Trunk: "acme"}}})
	c.must(err)
	for i, n := range servers {
		c.must(c.addUsers(c.all[0], fmt.Sprint("desk", i), fmt.Sprint("newcomer", i)))
		d.newcomers = append(d.newcomers, open(deskURI("newcomer", i), n, c.phones, address(100)))
		desk := open(deskURI("desk", i), n, c.phones, address(100))
		d.registered = append(d.registered, desk)
		d.paths = append(d.paths, testcall.Path{Name: "112 at " + n.name, From: desk, To: emergencyURI})
	}
	c.must(c.addUsers(c.all[0], "desk9"))
	time.Sleep(pace)
	last := open(deskURI("desk", 9), servers[0], c.phones, address(100))
	to := deskURI("desk", 9)
	for i, desk := range d.registered {
		d.paths, to = append(d.paths, testcall.Path{Name: "a call at " + servers[i].name, From: desk, To: to}), deskURI("desk", i)
		c.must(desk.Register(ctx))
	}
	c.must(last.Register(ctx))
	time.Sleep(2 * time.Second)
	for _, p := range d.paths {
		d.talks = append(d.talks, (&office{c: c}).call(p.From, p.To, 0))
	}
	return d
}

// write has each desk refresh, each newcomer register, and each server add a subscriber. Any
// of them may be refused.
func (d *desks) write() {
	try := func(write, check func(context.Context) error) {
		d.writing.Go(func() {
			ctx, cancel := context.WithTimeout(d.t.Context(), 10*time.Second)
			defer cancel()
			if err := write(ctx); err == nil {
				d.acknowledged <- func() error { return check(d.t.Context()) }
			}
		})
	}
	for i, n := range d.servers() {
		try(d.registered[i].Register, func(context.Context) error { return d.reach(deskURI("desk", i)) })
		try(d.newcomers[i].Register, func(context.Context) error { return d.reach(deskURI("newcomer", i)) })
		user := fmt.Sprint("late", i)
		try(func(ctx context.Context) error {
			_, err := n.admin.ImportSubscribers(ctx, crowd.Config{Domain: domain, Password: "simulated", Users: []string{user}}.Subscribers())
			return err
		}, func(ctx context.Context) error {
			_, err := n.admin.Subscriber(ctx, user)
			return err
		})
	}
}

func (d *desks) reach(to string) error {
	r, err := d.registered[0].Call(d.t.Context(), to, phone.CallOptions{Hold: ms})
	if err != nil || r.Status != 200 {
		return fmt.Errorf("the call to %s: %d %s, %v", to, r.Status, r.Reason, err)
	}
	return nil
}

// lostWrites says which acknowledged writes are gone.
func (d *desks) lostWrites() (lost error) {
	for d.writing.Wait(); len(d.acknowledged) > 0; {
		lost = errors.Join(lost, (<-d.acknowledged)())
	}
	return lost
}

// holdAndResume sends re-INVITEs in the running calls.
func (d *desks) holdAndResume(within time.Duration) (failed error) {
	for i, k := range d.talks {
		ctx, cancel := context.WithTimeout(d.t.Context(), within)
		if err := errors.Join(k.Hold(ctx), k.Resume(ctx)); err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", d.paths[i].Name, err))
		}
		cancel()
	}
	return failed
}

func (d *desks) hangUp() (failed error) {
	for _, k := range d.talks {
		failed = errors.Join(failed, k.end())
	}
	return failed
}
