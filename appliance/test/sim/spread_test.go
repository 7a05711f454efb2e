//go:build !race || soak

package sim

import (
	"fmt"
	"maps"
	"net/netip"
	"sync"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// spreadExpires is the registration time of the phones that move.
const spreadExpires = 90 * time.Second

// Users move to new workers in the middle of their calls, and the leader's node fails halfway.
//
//test:long
func TestUsersSpreadToNewWorkers(t *testing.T) {
	seed := number(t, "SIM_SEED", 1) &^ byArrival // that policy would leave so few users where they are
	simulate(t, "spread", setup{seed, 3, methods[seed%2]}, func(c *cluster) {
		users := c.spreadPhones(24)
		hangUp := c.callInPairs(users)
		before := c.homes(users)
		c.set(state.SpreadSetting, "1")
		c.addWorker("p4", state.PCSCF, "n2")
		c.addWorker("s4", state.SCSCF, "n2")
		c.await("the new workers have standbys", c.healthy)
		total := c.spread().Remaining

		c.await("a third has moved", func() error { return c.remaining(2 * total / 3) })
		hangUp()
		leader := c.leader()
		leader.powerOff()
		time.Sleep(3 * time.Second)
		leader.boot()
		c.await("the node is back", c.healthy)
		if s := c.spread(); s.Remaining == 0 || s.Paused == "" {
			c.t.Fatalf("during a failover: %v", s)
		}
		c.giveBack()
		for i := 0; i < len(users); i += 3 { // a connection ends when its address moves
			c.await("the phone has reconnected", func() error { return users[i].Register(c.t.Context()) })
		}
		c.await("all have moved", func() error { return c.remaining(0) })

		after, moved := c.homes(users), 0
		for aor, homes := range after {
			if homes == "p4 s4" {
				moved++
			} else if homes != before[aor] {
				c.t.Errorf("%s went from %s to %s", aor, before[aor], homes)
			}
		}
		if moved == 0 || moved > total {
			c.t.Errorf("%d users moved, of %d announced", moved, total)
		}
		hangUp = c.callInPairs(users)
		time.Sleep(spreadExpires) // the records at the old workers expire
		hangUp()
		c.callInPairs(users)()
		if later := c.homes(users); !maps.Equal(later, after) {
			c.t.Errorf("users moved after the end:\n%v\n%v", after, later)
		}
	})
}

// spreadPhones registers a phone each second, every third one over TCP.
func (c *cluster) spreadPhones(n int) (users []user) {
	cfg := crowd.Config{Domain: domain, Password: "simulated"}
	for i := range n {
		cfg.Users = append(cfg.Users, fmt.Sprint("mover", i))
	}
	_, err := c.all[0].admin.ImportSubscribers(c.t.Context(), cfg.Subscribers())
	c.must(err)
	host := machine.Machine{Virtual: c.phones.Start("movers")}
	for i, name := range cfg.Users {
		time.Sleep(time.Second)
		sip := c.all[c.random.IntN(c.nodes)].cfg.SIP
		pc := phone.Config{
			Machine: host, AOR: "sip:" + name + "@" + domain, Password: cfg.Password, Domain: domain, LocalIP: address(100),
			Proxy: netip.AddrPortFrom(sip.Address, sip.PCSCF), Mode: phone.Answer, Quiet: true, Expires: spreadExpires,
		}
		if i%3 == 0 {
			pc.Transport, pc.Port, pc.Ordinary = sipmsg.TCP, uint16(5100+i), true
		}
		p, err := phone.New(pc)
		c.must(err)
		c.t.Cleanup(p.Close)
		c.must(p.Register(c.t.Context()))
		users = append(users, user{p, pc.AOR})
	}
	return users
}

// callInPairs has each user call the next one. hangUp sends a re-INVITE in each call, and ends it.
func (c *cluster) callInPairs(users []user) (hangUp func()) {
	ctx, end := c.t.Context(), make(chan struct{})
	var calls sync.WaitGroup
	for i, u := range users {
		calls.Go(func() {
			r, err := u.Call(ctx, users[(i+1)%len(users)].aor, phone.CallOptions{OnTalk: func(talk *phone.Talk) {
				select {
				case <-end:
					c.check(talk.Hold(ctx))
					talk.HangUp()
				case <-ctx.Done():
				}
			}})
			if ctx.Err() == nil && (err != nil || r.Status != 200) {
				c.t.Errorf("the call of %s: %d %s, %v", u.aor, r.Status, r.Reason, err)
			}
		})
	}
	time.Sleep(time.Second)
	return func() {
		close(end)
		calls.Wait()
	}
}

func (c *cluster) homes(users []user) map[string]string {
	homes := map[string]string{}
	for _, u := range users {
		found, err := c.all[0].admin.User(c.t.Context(), u.aor)
		c.must(err)
		homes[u.aor] = found.PCSCF.Home + " " + found.SCSCF.Home
	}
	return homes
}

func (c *cluster) addWorker(id string, kind state.Kind, node string) {
	ctx, admin := c.t.Context(), c.all[0].admin
	p, err := admin.Plan(ctx, api.PlanRequest{Kind: api.WorkerAdd, Target: id, WorkerKind: string(kind), Node: node})
	c.must(err)
	_, err = admin.RunPlan(ctx, api.PlanRun{Request: p.Request, Basis: p.Basis}, nil)
	c.must(err)
}

func (c *cluster) spread() api.Spread {
	st, err := c.all[0].status()
	if c.must(err); st.Spread == nil {
		return api.Spread{}
	}
	return *st.Spread
}

func (c *cluster) remaining(most int) error {
	if s := c.spread(); s.Remaining > most {
		return fmt.Errorf("%v", s)
	}
	return nil
}
