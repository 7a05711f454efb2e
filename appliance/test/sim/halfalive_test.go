//go:build !race || soak

package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e/testcall"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/packaging/soak"
)

// The paces of the test calls: while the outage may last, and afterwards. The second is out of
// step with every flapping part.
const (
	quickPace = 200 * ms
	slowPace  = 1300 * ms
)

// shapes are the kinds of cluster.
var shapes = []string{"lone", "witness", "three"}

// simulateShape runs a cluster whose phones have a network of their own.
func simulateShape(t *testing.T, name, shape string, seed uint64, run func(*cluster)) {
	s := setup{seed, 1, methods[seed%2]}
	if shape == "three" {
		s.nodes = 3
	}
	simulate(t, shape+","+name, s, func(c *cluster) {
		if shape == "witness" {
			c.addPartnerAndWitness()
		}
		c.random, c.killing = rand.New(rand.NewPCG(seed, 1)), make(chan struct{}, 1)
		run(c)
	}, withTwoNetworks)
}

// TestEachDefect gives each part each defect, at one node and at all, in each shape of cluster.
// Outside the soak it plays every SIM_STRIDE-th cell.
//
//test:long -run ^(three,link_without_carrier_at_one|lone,disk_slow_at_all|lone,worker_flapping_at_all|lone,front_hung_at_all),
func TestEachDefect(t *testing.T) {
	seed, stride := number(t, "SIM_SEED", 1), uint64(13)
	if soak.Enabled {
		stride = 1
	}
	stride = number(t, "SIM_STRIDE", stride)
	always := []string{"three,link without carrier at one", "lone,disk slow at all", "lone,worker flapping at all", "lone,front hung at all"}
	cell := uint64(0)
	for _, d := range defects {
		for _, shape := range shapes {
			for _, p := range []placed{{d, true}, {d, false}} {
				if shape == "lone" && !p.everywhere {
					continue
				}
				if cell++; cell%stride == 0 || slices.Contains(always, shape+","+p.String()) {
					simulateShape(t, p.String(), shape, seed+cell, func(c *cluster) { c.endure(p) })
				}
			}
		}
	}
}

// endure lets defects begin, one soon after the other, and holds the cluster to the rule.
func (c *cluster) endure(defects ...placed) {
	d := c.openDesks()
	before, err := c.all[0].status()
	c.must(err)
	c.story.nextFault()
	c.story.tell("%s leads", before.Leader)
	time.Sleep(c.upTo(time.Second)) // any phase of the heartbeats and sensors

	calls := testcall.New(c.t.Context(), d.paths)
	defer calls.Close()
	began, term := time.Now(), c.story.raftTerm()
	var all damages
	for i, p := range defects {
		if i > 0 {
			calls.Dial(quickPace, c.upTo(3*time.Second))
		}
		for _, n := range c.victims(p, all) {
			all = append(all, &broken{placed: p, at: n})
			all[len(all)-1].begin()
		}
	}
	last := time.Now()
	p := c.promise(all, before.Workers)
	d.write()
	calls.Dial(quickPace, p.steady+quickPace)
	for time.Since(last) < max(noticeWithin, p.steady)+2*slowPace {
		calls.Dial(slowPace, slowPace)
	}
	calls.Dial(quickPace, quickPace)
	time.Sleep(promptly + ms)

	if p.outage > 0 {
		extra := (&scene{cluster: c}).allowance(c.story.raftTerm() - term)
		c.wantOutage(calls, last.Sub(began)+p.outage+extra)
		if failed := calls.Failed(last.Add(p.steady+extra), promptly); p.steady > 0 && len(failed) > 0 {
			c.t.Errorf("service: %d calls fail or are slow after %v, such as %s", len(failed), p.steady, failed[0])
		}
	}
	if p.steady > 0 {
		c.blame("running calls", d.holdAndResume(2*promptly))
	}
	roots := c.checkAlarms(p, all)
	moves := c.addressesAway(all)
	ended := time.Now()

	c.followAdvice(roots, all)
	if moves = append(moves, c.takeovers(began, ended)...); p.still && len(moves) > 0 {
		c.t.Errorf("moves: no node is better off, but %s", strings.Join(moves, "; "))
	}
	calls.Close()
	d.wantNothingLost()
}

// victims draws the nodes for a defect, of those whose part is still whole.
func (c *cluster) victims(p placed, earlier damages) []*node {
	hit := func(n *node) bool { return earlier.of(n, p.part) != nil }
	if p.everywhere {
		return slices.DeleteFunc(slices.Clone(c.candidates(p.part)), hit)
	}
	return []*node{pick(c, slices.DeleteFunc(c.servers(), hit)...)}
}

func (c *cluster) blame(what string, err error) {
	if c.t.Helper(); err != nil {
		c.t.Errorf("%s: %v", what, err)
	}
}

func (c *cluster) wantOutage(calls *testcall.Calls, bound time.Duration) {
	outage, which := calls.Outage()
	c.story.tell("outage %v", outage)
	if c.t.Logf("outage %v of %v", outage.Round(ms), bound.Round(ms)); outage > bound {
		c.t.Errorf("service: the outage is %v, want at most %v; %s", outage.Round(ms), bound.Round(ms), which)
	}
}

// observers are the nodes that an operator can ask.
func (c *cluster) observers(all damages) []*node {
	return slices.DeleteFunc(slices.Clone(c.all), func(n *node) bool { return all.of(n, front) != nil })
}

// checkAlarms returns the root alarms of all nodes.
func (c *cluster) checkAlarms(p promise, all damages) (roots []api.Alarm) {
	reported := map[string]bool{}
	for _, n := range c.observers(all) {
		st, err := n.status()
		if err != nil {
			c.t.Errorf("alarms: %v has no status: %v", n, err)
			continue
		}
		roots = append(roots, rootAlarms(st)...)
		for _, wrong := range p.wrongAlarms(all, rootAlarms(st)) {
			if !reported[wrong] {
				c.t.Errorf("alarms: at %v, %s; the roots are%s", n, wrong, listAlarms(rootAlarms(st)))
			}
			reported[wrong] = true
		}
	}
	return roots
}

func (c *cluster) addressesAway(all damages) (away []string) {
	for _, n := range c.observers(all) {
		st, _ := n.status() // checkAlarms has reported it
		for _, o := range st.Nodes {
			if o.Holder != "" && o.Holder != o.Name {
				away = append(away, fmt.Sprintf("%s holds the address of %s", o.Holder, o.Name))
			}
		}
	}
	slices.Sort(away)
	return slices.Compact(away)
}

func (c *cluster) takeovers(from, to time.Time) (moves []string) {
	log, err := c.all[0].admin.Audit(c.t.Context(), from)
	c.must(err)
	for _, e := range log.Entries {
		if e.What == "takeover" && e.Reason != string(state.Resume) && e.At.Before(to) {
			moves = append(moves, e.Detail)
		}
	}
	return moves
}

var advisedCommand = regexp.MustCompile(`'bellwether (node|worker) (giveback|resume) (\w+)'`)

// followAdvice repairs what the alarms advise, and then does what the remaining ones advise,
// until none is left and everything is home.
func (c *cluster) followAdvice(roots []api.Alarm, all damages) {
	for _, b := range all {
		if i := slices.IndexFunc(roots, b.namedBy); i >= 0 && !b.repairedBy(roots[i].WhatToDo) {
			c.t.Errorf("advice: %q of %s does not lead to the %s of %v", roots[i].WhatToDo, roots[i].Code, b.part, b.at)
		}
		b.repair()
	}
	c.await("the cluster has recovered", c.healthy)
	if !soak.Enabled { // which waits for the automatic giveback
		c.giveBack()
	}
	// Minutes of a larger cluster cost too much CPU, so only a lone node's notices are waited out.
	waitsOut := soak.Enabled && len(c.all) == 1
	left := func() (err error) {
		for _, n := range c.all {
			st, down := n.status()
			alarms := slices.DeleteFunc(rootAlarms(st), func(a api.Alarm) bool { return !waitsOut && strings.Contains(a.WhatToDo, "clears after") })
			for _, a := range alarms {
				for _, m := range advisedCommand.FindAllStringSubmatch(a.WhatToDo, -1) {
					c.story.tell("%s: %v", m[0], n.carryOut(advisedPlans[m[1]+" "+m[2]], m[3]))
				}
			}
			if err = errors.Join(err, down); len(alarms) > 0 {
				return fmt.Errorf("%v still shows%s", n, listAlarms(alarms))
			}
		}
		return errors.Join(err, c.home(), c.healthy())
	}
	limit := recoverWithin
	if waitsOut {
		limit += time.Hour + time.Minute // the longest that an advice names
	}
	err := left()
	for until := time.Now().Add(limit); err != nil && time.Now().Before(until); err = left() {
		time.Sleep(2 * time.Second)
	}
	c.blame("after the repair", err)
}

var advisedPlans = map[string]string{
	"node giveback": api.NodeGiveback, "node resume": api.NodeResume, "worker giveback": api.WorkerGiveback, "worker resume": api.WorkerResume,
}

// wantNothingLost ends the running calls, and looks for the acknowledged writes after a power
// cut of all nodes.
func (d *desks) wantNothingLost() {
	d.blame("lost calls", errors.Join(d.holdAndResume(2*promptly), d.hangUp()))
	d.writing.Wait()
	for _, n := range d.all {
		n.powerOff()
	}
	for _, n := range d.all {
		n.boot()
	}
	d.await("the cluster has started", d.healthy)
	time.Sleep(time.Second)
	d.blame("lost writes", d.lostWrites())
	for i := range d.registered {
		d.blame("lost registrations", d.reach(deskURI("desk", i)))
	}
	for _, twice := range d.story.splitBrains() {
		d.t.Errorf("two active copies: %s", twice)
	}
}

// crash cuts the power of a node, which may cost no more than that of any dead machine.
func (d *desks) crash(n *node, repair func()) {
	d.story.nextFault()
	d.story.tell("power of %v off", n)
	calls, term := testcall.New(d.t.Context(), d.paths), d.story.raftTerm()
	defer calls.Close()
	n.powerOff()
	calls.Dial(pace, 2*deadMachineGoal)
	d.wantOutage(calls, deadMachineGoal+(&scene{cluster: d.cluster}).allowance(d.story.raftTerm()-term))
	d.blame("running calls", d.holdAndResume(2*promptly))
	calls.Close()
	repair()
	n.boot()
	d.await("the cluster has recovered", d.healthy)
	d.wantNothingLost()
}

//test:long
func TestACrashAfterSevenPauses(t *testing.T) {
	simulateShape(t, "paused", "three", number(t, "SIM_SEED", 1), func(c *cluster) {
		n := c.all[0]
		c.set(state.TakeoversSetting, "")
		d := c.openDesks()
		for range 7 {
			thawFront, thawWorker := frozen(front)(n), frozen(worker)(n)
			time.Sleep(1500 * ms)
			thawFront()
			thawWorker()
			c.await("the node is back", c.healthy)
			c.giveBack()
		}
		d.crash(n, func() {})
	})
}

//test:long
func TestACrashWithAFullDiskAtTheStandby(t *testing.T) {
	simulateShape(t, "full", "witness", number(t, "SIM_SEED", 1), func(c *cluster) {
		d := c.openDesks()
		free := badDisk(fullDisk)(c.all[1])
		d.write()
		time.Sleep(noticeWithin)
		d.crash(c.all[0], free)
	})
}
