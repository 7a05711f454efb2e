//go:build !race || soak

package sim

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/state"
	"bellwether/cscf/cx"
	"bellwether/cscf/cx/gateway"
	"bellwether/cscf/diameter"
	"bellwether/cscf/role"
)

// TestEveryQueryOutlastsAHandover asks the oldest group of each kind from both processes of another node.
func TestEveryQueryOutlastsAHandover(t *testing.T) {
	simulateEveryKind(t, func(c *cluster, view func(*node) role.Cluster) {
		actions := map[string]func() error{}
		retried := map[string]*atomic.Bool{}
		for _, s := range samples {
			g := oldestGroup(view(c.all[0]).State(), s.kind)
			from := c.withoutGroups(g)
			for process, send := range map[string]role.Sender{front: view(from).Query, worker: from.busy.env.Load().Query} {
				name, met := fmt.Sprintf("%s from the %s of %v to %s", s.name, process, from, g.Home), new(atomic.Bool)
				retried[name], actions[name] = met, func() error {
					ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Second)
					defer cancel()
					attempts := 0
					_, err := s.relay(ctx, func(ctx context.Context, query []byte) ([]byte, error) {
						attempts++
						return send(ctx, g.ID, query)
					})
					met.CompareAndSwap(false, attempts > 1)
					return s.unlessRefusal(err)
				}
			}
		}
		for _, during := range []func(map[string]func() error){c.duringReconnect, c.duringSwitch} {
			during(actions)
			for name, met := range retried {
				if !met.Load() {
					c.t.Errorf("%s has missed the fault", name)
				}
				met.Store(false)
			}
		}
	})
}

func TestCommandsOutlastAHandover(t *testing.T) {
	simulateEveryKind(t, func(c *cluster, view func(*node) role.Cluster) {
		ctx, st := c.t.Context(), view(c.all[0]).State()
		scscf := oldestGroup(st, state.SCSCF)
		from := c.withoutGroups(scscf, st.DiameterGroup())
		admin := from.admin
		var users []string // a de-registration ends the assignment, so each command needs another one
		for i := 0; len(users) < 2; i++ {
			u, err := admin.User(ctx, fmt.Sprintf("user%02d", i))
			c.must(err)
			if u.SCSCF.Home == scscf.Home {
				users = append(users, fmt.Sprintf("user%02d", i))
			}
		}
		c.all[0].addWithMailbox(api.MailboxChange{})
		for i, during := range []func(map[string]func() error){c.duringReconnect, c.duringSwitch} {
			removed := 0
			during(map[string]func() error{
				"user deregister": func() error {
					if _, err := view(from).Query(ctx, scscf.ID, []byte("pickup {}")); err == nil {
						return nil // the fault has not reached the user's group
					}
					d, err := admin.Deregister(ctx, users[i], false)
					removed += d.Contacts
					return err
				},
				"hss probe": func() error {
					p, err := admin.ProbeHSS(ctx, "sip:nobody@"+domain, "")
					if err == nil && p.Steps[0].Error != "" {
						err = errors.New(p.Steps[0].Error)
					}
					return err
				},
				"call hangup": func() error {
					_, err := admin.HangUp(ctx, api.HangUp{User: users[i]})
					return err
				},
				"voicemail set": func() error {
					_, err := admin.SetMailbox(ctx, "1001", api.MailboxChange{})
					return err
				},
			})
			if removed != 1 {
				c.t.Errorf("%d contacts of %s were removed, want 1", removed, users[i])
			}
		}
	})
}

func TestAnInterruptedChangeOfAMailboxIsRepeated(t *testing.T) {
	simulateEveryKind(t, func(c *cluster, view func(*node) role.Cluster) {
		g := oldestGroup(view(c.all[0]).State(), state.Voicemail)
		c.all[0].addWithMailbox(api.MailboxChange{})
		for _, n := range c.all {
			n.setDisk(raftLog, virtual.DiskFault{SyncTime: 20 * ms}) // the ring time goes into the cluster state
		}
		for i := range 10 {
			time.AfterFunc(time.Duration(i)*10*ms, func() { c.named(g.Serving).process(worker).ResetConnections(7400) })
			box, err := c.withoutGroups(g).admin.SetMailbox(c.t.Context(), "1001", api.MailboxChange{RingSeconds: 11 + i})
			c.check(unless(box.RingSeconds == 11+i, box, err))
			time.Sleep(time.Second)
		}
	})
}

// These commands merge the answers of all worker processes.
func TestListsAreCompleteDuringAHandover(t *testing.T) {
	simulateEveryKind(t, func(c *cluster, view func(*node) role.Cluster) {
		ctx, scscf := c.t.Context(), oldestGroup(view(c.all[0]).State(), state.SCSCF)
		c.set(state.MediaRelaySetting, state.RelayNever)
		caller, _ := c.phoneAt(scscf, "caller")
		defer caller.Close()
		callee, user := c.phoneAt(scscf, "callee")
		defer callee.Close()
		call := (&office{c: c}).call(caller, user, time.Hour)
		actions := map[string]func() error{}
		for _, n := range c.all {
			actions[fmt.Sprint("user show at ", n)] = func() error {
				u, err := n.admin.User(ctx, user)
				return unless(len(u.Contacts) == 1 && u.Contacts[0].Flow != "", u, err)
			}
			actions[fmt.Sprint("call list at ", n)] = func() error {
				list, err := n.admin.Calls(ctx, api.CallQuery{})
				return unless(len(list.Calls) == 1 && list.Silent == 0, list, err)
			}
			actions[fmt.Sprint("webcall status at ", n)] = func() error {
				s, err := n.admin.WebCalls(ctx)
				return unless(s.Silent == 0, s, err)
			}
		}
		c.duringReconnect(actions)
		c.duringSwitch(actions)
		c.check(call.end())
	})
}

func unless(right bool, got any, err error) error {
	if err == nil && !right {
		return fmt.Errorf("got %+v", got)
	}
	return err
}

// phoneAt returns a registered phone whose user is in a group of the S-CSCFs.
func (c *cluster) phoneAt(g state.Group, prefix string) (p *phone.Phone, aor string) {
	ctx, admin := c.t.Context(), c.all[0].admin
	for i := 0; ; i++ {
		name := fmt.Sprint(prefix, i)
		cfg := phone.Config{
			Machine: machine.Machine{Virtual: c.phones.Start(name)}, AOR: "sip:" + name + "@" + domain, Password: "simulated", Domain: domain,
			LocalIP: address(100), Proxy: c.all[0].proxy(), Mode: phone.Answer,
		}
		_, err := admin.ImportSubscribers(ctx, crowd.Config{Domain: domain, Password: cfg.Password, Users: []string{name}}.Subscribers())
		c.must(err)
		p, err = phone.New(cfg)
		c.must(err)
		c.must(p.Register(ctx))
		time.Sleep(pace) // every copy of the cluster state has the assignment
		u, err := admin.User(ctx, name)
		c.must(err)
		if u.SCSCF.Home == g.Home {
			return p, cfg.AOR
		}
		p.Close()
	}
}

func oldestGroup(st *state.State, kind state.Kind) state.Group {
	groups := slices.Collect(st.Groups())
	return groups[slices.IndexFunc(groups, func(g state.Group) bool { return g.Kind == kind })]
}

// withoutGroups returns a node that serves none of some groups.
func (c *cluster) withoutGroups(groups ...state.Group) *node {
	return c.all[slices.IndexFunc(c.all, func(n *node) bool {
		return !slices.ContainsFunc(groups, func(g state.Group) bool { return c.named(g.Serving) == n })
	})]
}

// duringReconnect runs each action while the worker processes dial the other nodes again.
func (c *cluster) duringReconnect(actions map[string]func() error) {
	for _, n := range c.all {
		n.process(worker).ResetConnections(7400)
	}
	synctest.Wait()
	c.repeatDuring("while a link reconnects", actions, func() {})
	time.Sleep(2 * time.Second)
	c.await("the cluster has recovered", c.healthy)
}

// duringSwitch repeats each action while the oldest group of each kind moves to its standby.
func (c *cluster) duringSwitch(actions map[string]func() error) {
	for _, n := range c.all {
		n.setDisk(raftLog, virtual.DiskFault{SyncTime: 20 * ms}) // a switch is longer than the pause between actions
	}
	c.repeatDuring("during a planned switch", actions, func() {
		for _, kind := range state.Kinds {
			c.check(c.all[0].carryOut(api.WorkerFailover, oldestGroup(c.all[0].busy.env.Load().State(), kind).Home))
		}
	})
}

func (c *cluster) repeatDuring(when string, actions map[string]func() error, fault func()) {
	var over atomic.Bool
	var wg sync.WaitGroup
	for name, action := range actions {
		wg.Go(func() {
			err := action()
			for ; err == nil && !over.Load(); err = action() {
				time.Sleep(10 * ms)
			}
			if err != nil {
				c.t.Errorf("%s %s: %v", name, when, err)
			}
		})
	}
	fault()
	over.Store(true)
	wg.Wait()
}

// simulateEveryKind runs a cluster with workers of all kinds and an outside HSS. The web-call
// proxies and the PNs have their roles, but open no sockets, which would be real ones.
func simulateEveryKind(t *testing.T, run func(c *cluster, view func(*node) role.Cluster)) {
	var views sync.Map
	simulate(t, "every kind", setup{number(t, "SIM_SEED", 1), 3, methods[0]}, func(c *cluster) {
		run(c, func(n *node) role.Cluster {
			view, _ := views.Load(n)
			return view.(role.Cluster)
		})
	}, withOutsideHSS, func(c *cluster) {
		c.pairs = []string{"v", "w", "r"}
		c.editKind = func(n *node, k *role.Kind) {
			if k.Name == state.WebCall || k.Name == state.PN {
				k.Serve, k.Front = nil, nil
			}
			if k.Name == state.SCSCF {
				k.Front = func(ctx context.Context, cluster role.Cluster) error {
					views.Store(n, cluster)
					<-ctx.Done()
					return nil
				}
			}
		}
	})
}

// withOutsideHSS adds an HSS that knows no user.
func withOutsideHSS(c *cluster) {
	host, at, id := c.net.AddHost(address(102)), address(102).String()+":3868", diameter.Identity{Host: "hss." + domain, Realm: domain}
	c.t.Cleanup(host.PowerOff)
	l, err := machine.Machine{Virtual: host.Start("hss")}.Listen(net.ListenConfig{}, "tcp", at)
	c.must(err)
	hss := diameter.NewNode(diameter.Config{
		Identity: id, Application: cx.Application, Watchdog: diameter.DefaultWatchdog,
		Peers: []diameter.Peer{{Host: domain, Accept: []netip.Prefix{netip.PrefixFrom(address(0), 24)}, Commands: []diameter.Command{diameter.LocationInfo}}},
		Handle: func(_ context.Context, _ string, m *diameter.Message) *diameter.Message {
			return cx.Answer(id, m, diameter.UserUnknown)
		},
	})
	c.running.Go(func() { hss.Serve(c.t.Context(), l) })
	c.diameter = config.Diameter{Host: domain, Realm: domain, Peers: []diameter.Peer{{Host: id.Host, Role: gateway.RoleHSS, Connect: []string{at}}}}
}
