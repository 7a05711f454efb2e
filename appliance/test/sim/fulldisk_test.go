//go:build !race || soak

package sim

import (
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/controller/machine/virtual"
	"bellwether/packaging/soak"
)

var (
	fullDisk = virtual.DiskFault{Full: true, Reserve: true}
	// noReserve takes no write at all, as a file system that copies on write.
	noReserve = virtual.DiskFault{Full: true}
)

func setDisks(f virtual.DiskFault, nodes ...*node) {
	for _, n := range nodes {
		n.setDisk(journal, f)
		n.setDisk(raftLog, f)
	}
}

// wantDiskAlarms checks the alarms about disks and lost records at some nodes.
func (c *cluster) wantDiskAlarms(at []*node, code string, about ...*node) {
	c.t.Helper()
	var want []string
	for _, n := range about {
		want = append(want, code+":"+n.name)
	}
	for _, n := range at {
		st, err := n.status()
		c.must(err)
		var got []string
		for _, a := range st.Alarms {
			if strings.HasPrefix(a.Code, "disk_") || strings.HasPrefix(a.Code, "store_") || strings.Contains(a.Code, "_lost") {
				got = append(got, a.Code)
			}
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			c.t.Fatalf("%v shows %v, want %v", n, got, want)
		}
	}
}

// smallOffice has two phones that are registered for two minutes at a time, and a trunk.
type smallOffice struct {
	*cluster
	alice, bob, newcomer *phone.Phone
}

func (c *cluster) openSmallOffice() smallOffice {
	ctx, n := c.t.Context(), c.all[0]
	c.must(c.addUsers(n, "alice", "bob", "newcomer"))
	open := func(name string, host *virtual.Host, ip netip.Addr) *phone.Phone {
		p, err := phone.New(phone.Config{
			Machine: machine.Machine{Virtual: host.Start(name)}, AOR: "sip:" + name + "@" + domain, Password: "simulated", Domain: domain,
			LocalIP: ip, Proxy: netip.AddrPortFrom(n.cfg.SIP.Address, 5060), Mode: phone.Answer, Quiet: true, Expires: 2 * time.Minute,
		})
		c.must(err)
		c.t.Cleanup(p.Close)
		return p
	}
	o := smallOffice{c, open("alice", c.phones, address(100)), open("bob", c.phones, address(100)), open("newcomer", c.phones, address(100))}
	c.set("dial.country", "DE")
	provider := open("112", c.net.AddHost(address(150)), address(150))
	_, err := n.admin.PutTrunk(ctx, api.TrunkChange{Settings: api.TrunkSettings{Name: "acme", Server: provider.Addr().String()}})
	c.must(err)
	_, err = n.admin.PutRoutes(ctx, api.RouteChange{Routes: []api.Route{{Match: "emergency", Trunk: "acme"}}})
	c.must(errors.Join(err, o.alice.Register(ctx), o.bob.Register(ctx)))
	time.Sleep(2 * time.Second)
	return o
}

func (c *cluster) addUsers(at *node, names ...string) error {
	_, err := at.admin.ImportSubscribers(c.t.Context(), crowd.Config{Domain: domain, Password: "simulated", Users: names}.Subscribers())
	return err
}

func (o smallOffice) call(from *phone.Phone, to string, hold time.Duration) error {
	if r, err := from.Call(o.t.Context(), "sip:"+to+"@"+domain, phone.CallOptions{Hold: hold}); err != nil || r.Status != 200 {
		return fmt.Errorf("the call to %s: %d %s, %v", to, r.Status, r.Reason, err)
	}
	return nil
}

func (o smallOffice) connects() {
	o.t.Helper()
	o.must(errors.Join(o.call(o.alice, "bob", time.Second), o.call(o.alice, "112", time.Second), o.call(o.newcomer, "112", time.Second)))
}

//test:long
func TestAFullDiskWithNobodyToHandOverTo(t *testing.T) {
	everybody := func(c *cluster) (full, up []*node) { return c.all, c.all }
	voterOfTwo := func(c *cluster) (full, up []*node) {
		c.undergo(addController, false)
		return c.all[:1], c.all
	}
	for _, row := range []struct {
		name    string
		nodes   int
		disk    virtual.DiskFault
		prepare func(*cluster) (full, up []*node)
	}{
		{"a single node", 1, fullDisk, everybody},
		{"a single node without a reserve or a tmpfs", 1, noReserve, func(c *cluster) (full, up []*node) {
			n := c.all[0]
			n.host.SetDisk(n.cfg.Node.RunDir, noReserve)
			n.host.SetDisk(filepath.Join(n.cfg.Node.RunDir, "journal.overflow"), noReserve)
			return c.all, c.all
		}},
		{"the only voter of two", 1, fullDisk, voterOfTwo},
		{"the only voter of two without a reserve", 1, noReserve, voterOfTwo},
		{"its partner is down", 3, fullDisk, func(c *cluster) (full, up []*node) {
			c.all[2].powerOff()
			time.Sleep(5 * time.Second)
			return c.all[:1], c.all[:2]
		}},
		{"all at once", 3, fullDisk, everybody},
		{"all at once without a reserve", 3, noReserve, everybody},
	} {
		simulate(t, row.name, setup{number(t, "SIM_SEED", 1), row.nodes, methods[0]}, func(c *cluster) {
			full, up := row.prepare(c)
			ctx, o := c.t.Context(), c.openSmallOffice()
			setDisks(virtual.DiskFault{Low: true}, full...)
			time.Sleep(4 * time.Second)
			c.wantDiskAlarms(up, "disk_low", full...)

			c.story.nextFault()
			calls := make(chan error, 2)
			go func() { calls <- o.call(o.bob, "alice", 15*time.Second) }()
			time.Sleep(time.Second)
			setDisks(row.disk, full...)
			c.must(o.alice.Register(ctx))
			o.connects()
			if len(up) == 1 || soak.Enabled {
				time.Sleep(125 * time.Second) // what is on the disk expires
			}
			c.must(errors.Join(<-calls, c.crowd.Refresh(ctx)))
			o.connects()
			c.wantDiskAlarms(up, "disk_full", full...)
			if refusal, ok := errors.AsType[*phone.StatusError](o.newcomer.Register(ctx)); !ok || refusal.Status != 500 {
				c.t.Fatalf("a new user gets %v, want 500", refusal)
			}
			for _, n := range up {
				if err := c.addUsers(n, "late"); !strings.Contains(fmt.Sprint(err), "is full, so nothing was changed") {
					c.t.Fatalf("a new subscriber at %v: %v", n, err)
				}
			}
			_, err := up[0].admin.Set(ctx, "dial.max_calls", "9")
			if row.disk.Reserve && err != nil || !row.disk.Reserve && !strings.Contains(fmt.Sprint(err), "is full") {
				c.t.Fatalf("a setting: %v", err)
			}
			if !row.disk.Reserve && len(up) == 2 && up[0].carryOut(api.NodeFailover, up[0].name) == nil {
				c.t.Fatal("a failover is done that cannot be committed")
			}

			go func() { calls <- o.call(o.bob, "alice", 8*time.Second) }()
			time.Sleep(time.Second)
			setDisks(virtual.DiskFault{}, full...)
			c.must(<-calls)
			c.wantDiskAlarms(up, "")
			if c.story.logged("process exits") {
				c.t.Fatal("a process has ended")
			}
			if _, err := up[0].admin.Subscriber(ctx, "late"); err == nil {
				c.t.Fatal("the refused subscriber exists")
			}
			c.must(errors.Join(c.addUsers(up[0], "late"), o.newcomer.Register(ctx)))

			// Everything is on the disks again.
			for _, n := range up {
				n.powerOff()
			}
			for _, n := range c.all {
				n.boot()
			}
			c.await("the cluster has started", c.healthy)
			o.connects()
			c.wantDiskAlarms(up, "")
		})
	}
}

//test:long
func TestASingleNodeRestartsOnAFullDisk(t *testing.T) {
	simulate(t, "restarts", setup{1, 1, methods[0]}, func(c *cluster) {
		ctx, o, n := c.t.Context(), c.openSmallOffice(), c.all[0]
		setDisks(fullDisk, n)
		time.Sleep(4 * time.Minute)
		c.must(o.bob.Unregister(ctx)) // as a phone that reboots
		time.Sleep(30 * time.Second)
		c.must(o.bob.Register(ctx))

		call := make(chan error, 1)
		go func() { call <- o.call(o.alice, "bob", 8*time.Second) }()
		time.Sleep(time.Second)
		n.kill(worker)
		n.kill(front)
		c.must(<-call)
		o.connects()

		// A reboot loses the refreshes of the meantime, until the next one.
		n.powerOff()
		n.boot()
		time.Sleep(2 * time.Minute)
		o.connects()
	})
}

//test:long
func TestANodeWithAFullDiskHandsOverAndKeepsItsVote(t *testing.T) {
	simulate(t, "leader", setup{1, 3, methods[0]}, func(c *cluster) {
		c.suffer(fault{name: "disk full", run: func(s *scene) {
			n := s.leader()
			s.judge("full", diskStall, func() { setDisks(fullDisk, n) })
			if time.Sleep(6 * time.Second); soak.Enabled {
				time.Sleep(time.Minute) // a giveback would be due
			}
			st, err := n.status()
			s.must(errors.Join(err, s.addUsers(n, "late")))
			for _, w := range st.Workers {
				if w.ID[0] != 'i' && s.named(w.Serving) == n {
					s.t.Fatalf("%s serves the group of %s from a full disk", w.Serving, w.ID)
				}
			}
			s.wantDiskAlarms(s.all, "disk_full", n)
			if all, err := n.admin.Incidents(s.t.Context()); len(all) != 1 || all[0].Cause != "disk_full" || !all[0].End.IsZero() {
				s.t.Fatalf("the incidents are %+v, %v; want the full disk, ongoing", all, err)
			}
			s.judge("freed", leaseEnd, func() { setDisks(virtual.DiskFault{}, n) })
		}})
	})
}
