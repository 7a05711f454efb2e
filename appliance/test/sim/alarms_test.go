//go:build !race || soak

package sim

import (
	"context"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/monitor/notify"
)

// pager gets what a webhook would.
type pager struct {
	mu     sync.Mutex
	raised []string
}

func (p *pager) targets() []notify.Target { return []notify.Target{p} }

func (*pager) String() string { return "pager" }

func (p *pager) Send(ctx context.Context, m notify.Message) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if m.Event == "raised" && ctx.Err() == nil {
		p.raised = append(p.raised, m.Alarm.Code)
	}
	return nil
}

func (p *pager) take() (codes []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	codes, p.raised = p.raised, nil
	slices.Sort(codes)
	return codes
}

// paged checks the pages since the last call.
func (c *cluster) paged(want ...string) {
	c.t.Helper()
	if got := c.pager.take(); !slices.Equal(got, want) {
		c.t.Errorf("paged for %v, want %v", got, want)
	}
}

// showsCause checks that all alarms at a node are under one cause.
func (n *node) showsCause(key string) {
	n.c.t.Helper()
	st, err := n.status()
	if causes := api.RootCauses(st.Alarms); err != nil || len(causes) != 1 || causes[0].Key != key || len(causes[0].Consequences) < 3 {
		n.c.t.Errorf("%v shows %+v, %v; want only %s with its consequences", n, causes, err, key)
	}
}

// incidents checks that every node lists the same incidents, with these titles, the newest
// first, and that all are over.
func (c *cluster) incidents(titles ...string) (all []api.Incident) {
	c.t.Helper()
	for i, n := range c.all {
		list, err := n.admin.Incidents(c.t.Context())
		c.must(err)
		if i > 0 && !reflect.DeepEqual(list, all) {
			c.t.Fatalf("%v lists %+v, another node %+v", n, list, all)
		}
		all = list
	}
	var got []string
	for _, in := range all {
		c.t.Logf("%s (%s), kept: %s", in.Summary(), in.Lasted(), in.Kept())
		if got = append(got, in.Title()); in.End.IsZero() {
			c.t.Errorf("%q has not ended", in.Title())
		}
	}
	if !slices.Equal(got, titles) {
		c.t.Fatalf("the incidents are %q, want %q", got, titles)
	}
	return all
}

func (c *cluster) cost(in api.Incident, least, most time.Duration, lost ...string) {
	c.t.Helper()
	if in.OutageMS == nil || *in.OutageMS <= float64(least/ms) || *in.OutageMS > float64(most/ms) || !slices.Contains(lost, in.Lost()) {
		c.t.Errorf("%s; want an outage of %v to %v, lost: %s", in.Summary(), least, most, lost)
	}
}

func (n *node) shutDown() {
	n.c.must(n.askFront(n.c.t.Context(), rpc.Leave, nil))
	time.Sleep(pace)
	n.powerOff()
}

// restart cuts the power of nodes for a time, and waits until that is on record.
func (c *cluster) restart(off time.Duration, nodes ...*node) {
	for _, n := range nodes {
		n.powerOff()
	}
	time.Sleep(off)
	for _, n := range nodes {
		n.boot()
	}
	c.await("the nodes are back", c.healthy)
	time.Sleep(6 * time.Second)
}

func simulateAlarms(t *testing.T, nodes int, run func(*cluster)) {
	t.Parallel()
	simulate(t, "alarms", setup{number(t, "SIM_SEED", 1), nodes, methods[0]}, func(c *cluster) {
		time.Sleep(6 * time.Second)
		c.pager.take()
		run(c)
	})
}

//test:long
func TestADeadLeaderPagesOnceAndIsOneIncident(t *testing.T) {
	simulateAlarms(t, 3, func(c *cluster) {
		dead := c.leader()
		before, err := dead.status()
		c.must(err)
		dead.powerOff()
		time.Sleep(15 * time.Second)
		for _, n := range c.others(dead) {
			n.showsCause("node_down:" + dead.name + "@" + dead.name)
		}
		c.restart(0, dead)
		for _, n := range c.all {
			n.showsCause("recovery:" + dead.name)
		}
		c.giveBack()
		time.Sleep(3 * time.Second)
		c.paged("node_down:" + dead.name)
		c.cost(c.incidents(dead.name + " went down")[0], 700*ms, linkEnd, "nothing")

		c.restart(20*time.Second, c.all...)
		cut := c.incidents("all nodes went down", dead.name+" went down")[0]
		c.cost(cut, 20*time.Second, 25*time.Second, "0 registrations, calls unknown")
		if cut.RegistrationsKept == nil || *cut.RegistrationsKept != before.Users {
			c.t.Errorf("kept %s, want %d registrations", cut.Kept(), before.Users)
		}
	})
}

//test:long
func TestMaintenancePagesOnlyForALossOfService(t *testing.T) {
	simulateAlarms(t, 3, func(c *cluster) {
		n := c.leader()
		other := c.others(n)[0]
		c.must(other.carryOut(api.NodeFailover, n.name))
		time.Sleep(7 * time.Second)
		other.showsCause("maintenance:" + n.name)
		c.giveBack()
		time.Sleep(3 * time.Second)

		c.must(other.admin.Upgrade(c.t.Context(), api.Upgrade{ID: "u", Restart: n.name}))
		time.Sleep(pace)
		n.shutDown()
		c.restart(12*time.Second, n)
		c.giveBack()
		time.Sleep(3 * time.Second)

		c.must(other.carryOut(api.NodeDrain, n.name))
		n.powerOff()
		time.Sleep(12 * time.Second)
		other.showsCause("maintenance:" + n.name)
		c.paged()

		other.powerOff()
		time.Sleep(15 * time.Second)
		c.paged("no_quorum", "node_down:"+other.name)
		n.boot()
		c.restart(0, other)
		c.must(other.carryOut(api.NodeResume, n.name))
		c.giveBack()
		time.Sleep(3 * time.Second)
		all := c.incidents("quorum was lost", "planned: drain of "+n.name, "planned: upgrade of "+n.name, "planned: failover from "+n.name)
		c.cost(all[0], 14*time.Second, 25*time.Second, "0 registrations, calls unknown", "nothing") // from the journal or by a standby
		for _, in := range all[1:] {
			c.cost(in, 0, handover, "nothing")
		}
	})
}

func TestACrashedWorkerProcessPagesOnce(t *testing.T) {
	simulateAlarms(t, 3, func(c *cluster) {
		c.named("n2").kill(worker)
		time.Sleep(8 * time.Second)
		c.named("n1").showsCause("child_crashed:worker@n2")
		c.paged("child_crashed:worker")
		c.cost(c.incidents("worker process of n2 crashed")[0], 0, handover, "nothing")
	})
}

func TestASingleNodeRemembersItsPast(t *testing.T) {
	simulateAlarms(t, 1, func(c *cluster) {
		n := c.all[0]
		shape := func() string { // # is measured, _ a gap
			hour, err := n.admin.Archive(c.t.Context(), "hour")
			c.must(err)
			var steps []byte
			for _, s := range hour.Steps {
				steps = append(steps, "_#"[min(1, s.Samples)])
			}
			return string(slices.Compact(steps[:len(steps)-1]))
		}
		time.Sleep(time.Minute)
		c.restart(time.Minute, n)
		n.kill(worker)
		time.Sleep(10 * time.Second)
		if got := shape(); got != "_#_#" {
			c.t.Errorf("after a power cut the hour is %s", got)
		}
		n.kill(front)
		time.Sleep(10 * time.Second)

		n.shutDown()
		dir := filepath.Join(n.cfg.Node.DataDir, "history")
		c.must(os.Truncate(filepath.Join(dir, "graphs"), 1000))
		n.host.SetDisk(dir, virtual.DiskFault{Full: true})
		c.restart(10*time.Second, n)
		time.Sleep(time.Minute)
		if got := shape(); got != "_#" {
			c.t.Errorf("with a damaged file on a full disk the hour is %s", got)
		}
		c.await("the phones register", func() error { return c.crowd.Register(c.t.Context()) })
		all := c.incidents("planned: stop of all nodes", "front process of n1 crashed", "worker process of n1 crashed", "all nodes went down")
		c.cost(all[1], 0, restart, "nothing")
		c.cost(all[2], 0, restart, "0 registrations, calls unknown")
		c.cost(all[3], time.Minute, time.Minute+restart, "0 registrations, calls unknown")
	})
}

//test:long
func TestTheVoteOfTwoMachinesMovesWithoutPages(t *testing.T) {
	t.Parallel()
	simulateTwo(t, "alarms of two", 1, func(s *scene) {
		time.Sleep(7 * time.Second)
		if got := s.pager.take(); !slices.Contains(got, "single_point_of_failure:n1") {
			s.t.Errorf("a second node paged for %v", got)
		}
		s.must(s.b.carryOut(api.NodeDrain, s.a.name))
		s.a.powerOff()
		time.Sleep(35 * time.Second) // a missing standby shows after 30 s
		s.a.boot()
		time.Sleep(5 * time.Second)
		s.must(s.b.carryOut(api.NodeResume, s.a.name))
		s.giveBack()
		time.Sleep(7 * time.Second)
		s.b.shutDown()
		s.restart(12*time.Second, s.b)
		s.paged()
		for _, in := range s.incidents("planned: stop of n2", "planned: drain of n1") {
			s.cost(in, 0, handover, "nothing")
		}
	})
}
