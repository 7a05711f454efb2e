//go:build !race || soak

package sim

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e/testcall"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
	"bellwether/controller/machine/virtual"
	"bellwether/ha/lease"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/filestore"
)

// recordedAfter is how long an outage takes to be on record, with its cause.
const recordedAfter = 7 * time.Second

// suffered is an outage as the phones have measured it.
type suffered struct {
	name   string
	began  time.Time // the step of the fault
	outage time.Duration
}

// onThePath matches the faults that delay messages while every group and address is served.
var onThePath = regexp.MustCompile(`^link (cut|flapping)|cut from (a front|one front|each other)|^packets|overloaded`)

// wantRecorded checks that each outage of a lease or longer is one incident of about its length.
func (c *cluster) wantRecorded() {
	long := slices.DeleteFunc(c.outages, func(o suffered) bool { return o.outage < 800*ms || onThePath.MatchString(o.name) })
	if c.outages = nil; len(long) == 0 {
		return
	}
	time.Sleep(recordedAfter)
	all, err := c.all[0].admin.Incidents(c.t.Context())
	c.must(err)
	for _, o := range long {
		var found []string
		var longest time.Duration
		for _, in := range all {
			if in.Start.Before(o.began.Add(o.outage+time.Second)) && (in.End.IsZero() || in.End.After(o.began)) {
				found = append(found, in.Summary())
				longest = max(longest, time.Duration(*cmp.Or(in.OutageMS, new(0.0)))*ms)
			}
		}
		// Phones also wait for their retransmissions, and a power cut is dated by a file.
		fits := longest > 0 && longest >= o.outage-1500*ms && longest <= o.outage+2500*ms
		if faults := 1 + strings.Count(o.name, "a and b"); len(found) > faults || !fits {
			c.t.Errorf("%s: the phones had an outage of %v, and the incidents are %q", o.name, o.outage, found)
		}
	}
}

// wantRecordedFor is wantRecorded for the outage that some calls have met.
func (c *cluster) wantRecordedFor(calls *testcall.Calls, fault string, began time.Time) {
	outage, _ := calls.Outage()
	c.outages = append(c.outages, suffered{fault, began, outage})
	c.wantRecorded()
}

// pause freezes processes of every node, and the supervisors, which would restart them.
func (c *cluster) pause(d time.Duration, processes ...string) {
	processes = append(processes, supervisor)
	for _, n := range c.all {
		for _, p := range processes {
			n.process(p).Freeze()
		}
	}
	time.Sleep(d)
	for _, n := range c.all {
		for _, p := range processes {
			n.process(p).Thaw()
		}
	}
	c.await("the cluster has recovered", c.healthy)
	time.Sleep(recordedAfter)
}

//test:long
func TestAPauseOfEveryNodeIsOneIncident(t *testing.T) {
	simulateAlarms(t, 3, func(c *cluster) {
		c.pause(10*time.Second, front, worker)
		c.cost(c.incidents("all nodes stalled")[0], 9500*ms, 12*time.Second, "nothing")
	})
}

//test:long
func TestAPauseOfALoneNodeIsOneIncident(t *testing.T) {
	simulateAlarms(t, 1, func(c *cluster) {
		c.pause(10*time.Second, front, worker)
		c.cost(c.incidents("n1 stalled")[0], 9500*ms, 12*time.Second, "nothing")
		c.pause(10*time.Second, worker)
		c.cost(c.incidents("n1 lost its lease", "n1 stalled")[0], 9500*ms, 12*time.Second, "nothing")
	})
}

// The supervisor reports an exit only to the next front, after a pause that doubles.
//
//test:long
func TestEachKilledFrontIsAnIncident(t *testing.T) {
	simulateAlarms(t, 3, func(c *cluster) {
		n := c.leader()
		for _, held := range []time.Duration{0, 0, 6 * time.Second, 0} {
			n.holdSupervisor(held)
			n.kill(front)
			time.Sleep(held + 2*time.Second)
			c.giveBack()
		}
		time.Sleep(recordedAfter)
		all := c.incidents(slices.Repeat([]string{"front process of " + n.name + " crashed"}, 4)...)
		slices.Reverse(all)
		for i, in := range all { // the address is back after the pause, or moves when the lease has ended
			c.cost(in, min(firstPause<<i, lease.Length-2*lease.RenewEvery), leaseEnd, "nothing")
		}
	})
}

// advises checks the text and the advice of an alarm.
func (n *node) advises(code, want, not string) {
	n.c.t.Helper()
	st, err := n.status()
	n.c.must(err)
	said := "no such alarm"
	for _, a := range st.Alarms {
		if a.Code == code {
			said = a.Text + "; " + a.WhatToDo
		}
	}
	if !strings.Contains(said, want) || strings.Contains(said, not) {
		n.c.t.Errorf("%s: got %q, want %q and not %q", code, said, want, not)
	}
}

//test:long
func TestADeadLinkIsOneAlarmAndOneIncident(t *testing.T) {
	t.Parallel()
	simulate(t, "dead link", setup{number(t, "SIM_SEED", 1), 3, methods[0]}, func(c *cluster) {
		time.Sleep(6 * time.Second)
		c.pager.take()
		n1, n2 := c.all[0], c.all[1]
		n1.setLink(virtual.LinkFault{NoCarrier: true})
		time.Sleep(20 * time.Second)
		n2.showsCause("link_down:n1@n1")
		n2.advises("taken_over:s1", "has no carrier", "giveback")
		if err := n2.carryOut(api.NodeGiveback, n1.name); !strings.Contains(fmt.Sprint(err), "has no carrier; check the cable") {
			c.t.Errorf("a giveback without the cable: %v", err)
		}
		n1.setLink(virtual.LinkFault{})
		time.Sleep(12 * time.Second)
		n2.showsCause("recovery:n1")
		n2.advises("taken_over:s1", "fit for a minute", "carrier")
		c.paged("link_down:n1")
		one := c.incidents("link of n1 was down")[0]
		c.cost(one, 200*ms, leaseEnd, "nothing")
		if lasted := one.End.Sub(one.Start); lasted < 19*time.Second || lasted > 27*time.Second {
			c.t.Errorf("the incident has lasted %v, and the fault 20 s", lasted)
		}

		c.giveBack()
		for _, f := range []virtual.LinkFault{{NoCarrier: true}, {}} { // nothing can be moved
			for _, n := range c.all {
				n.setLink(f)
			}
			time.Sleep(15 * time.Second)
		}
		c.cost(c.incidents("link of all nodes was down", "link of n1 was down")[0], 14*time.Second, 21*time.Second, "nothing")
	}, withTwoNetworks)
}

// A second node joins, and is later taken over from.
//
//test:long
func TestWhatIsShownOfASecondNodeIsTrue(t *testing.T) {
	simulateAlarms(t, 1, func(c *cluster) {
		n1, n2 := c.all[0], c.newMachine("n2", pki.Controller)
		n1.addWithMailbox(api.MailboxChange{Greeting: wav.Encode(make([]int16, 8000))})
		n2.setDisk(filestore.Folder, virtual.DiskFault{Full: true})
		c.must(n2.join(n1))
		c.enlist(n2)
		shows := func(want api.State) error {
			w, err := n1.admin.Worker(c.t.Context(), "v1")
			if got := w.StandbyState(); err != nil || got != want {
				return fmt.Errorf("the standby is %s, want %s: %w", got, want, err)
			}
			return nil
		}
		time.Sleep(15 * time.Second)
		c.must(shows(api.StateSyncing))
		n2.setDisk(filestore.Folder, virtual.DiskFault{})
		c.await("the standby is in sync", func() error { return shows(api.StateInSync) })
		if len(n2.audioFiles()) != 1 {
			c.t.Errorf("the standby is in sync with the audio files %q", n2.audioFiles())
		}

		n1.powerOff()
		time.Sleep(5 * time.Second)
		n2.advises("node_down:n1", "start the node", "rejoin")
		n2.advises("no_quorum", "'bellwether recover'", "--force")
		c.must(n2.carryOut(api.ClusterTakeover, ""))
		time.Sleep(2 * time.Second)
		n2.advises("node_down:n1", "has to rejoin", "start")
		n2.advises("taken_over:s1", "has to rejoin", "giveback")
	})
}
