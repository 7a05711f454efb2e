//go:build !race || soak

package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/state"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/filestore"
	"bellwether/media/mediaserver/ivr/ivrtest"
	"bellwether/packaging/soak"
)

// mediaNode returns the node whose media server has answered a call.
func (c *cluster) mediaNode(k *officeCall) *node {
	return c.machines[slices.IndexFunc(c.machines, func(n *node) bool { return n.cfg.Cluster.Address.Addr() == k.FirstRemote().Addr() })]
}

// callAt dials until the media server of a node answers; any, for nil. The other calls end before the beep.
func (o *office) callAt(n *node, from *phone.Phone, to string) *officeCall {
	for range 200 {
		k := o.call(from, to, longestMessage)
		if n == nil || o.c.mediaNode(k) == n {
			return k
		}
		o.c.must(k.end())
	}
	o.c.t.Fatalf("%v gets no call to %s", n, to)
	return nil
}

const mailbox1001 = "sip:1001@" + domain

// simulateMailbox has three nodes that choose their voicemail workers. n1 has the mailboxes, and n2 their standby.
func simulateMailbox(t *testing.T, name string, run func(*cluster, *office)) {
	simulate(t, name, setup{number(t, "SIM_SEED", 1), 3, methods[0]}, func(c *cluster) {
		c.set(state.MediaRelaySetting, state.RelayNever)
		o := &office{c: c, desk: c.member("desk", 440)}
		defer o.close()
		b := c.all[0].addWithMailbox(api.MailboxChange{Greeting: wav.Encode(ivrtest.Tone(600, 100*ms))})
		if fmt.Sprint(b.AddedWorkers) != "[{v1 n1} {v2 n2} {v3 n3}]" {
			c.t.Fatalf("the first mailbox has added %v", b.AddedWorkers)
		}
		c.await("the pairs are in sync", c.healthy)
		time.Sleep(time.Second) // the fronts have told of them
		run(c, o)
	})
}

// shares counts some calls by node.
func (o *office) shares(calls int) map[string]int {
	count := map[string]int{}
	for range calls {
		k := o.call(o.desk, "sip:*98@"+domain, 0)
		count[o.c.mediaNode(k).name]++
		o.c.must(k.end())
	}
	return count
}

// expectMessage waits for the one message of a call that has ended.
func (c *cluster) expectMessage(k *officeCall, mostLost time.Duration) {
	ctx, admin := c.t.Context(), c.all[1].admin
	c.await("the message is stored", func() error {
		b, err := admin.Mailbox(ctx, "1001")
		if len(b.Messages) != 1 {
			return fmt.Errorf("the messages are %+v, %v", b.Messages, err)
		}
		file, err := admin.VoiceMessage(ctx, "1001", b.Messages[0].ID)
		c.must(err)
		pcm, err := wav.Decode(file, time.Hour)
		if lost := k.result.Talk - untilBeep - sound(pcm); lost > mostLost {
			c.t.Errorf("the message lacks %v of speech, want at most %v", lost, mostLost)
		}
		return err
	})
}

//test:long
func TestVoicemailCallsAreSpreadOverTheNodes(t *testing.T) {
	simulateMailbox(t, "a fourth joins", func(c *cluster, o *office) {
		n4 := c.newMachine(c.freeName(), pki.Controller)
		c.enlist(n4)
		c.await("the machine joins", func() error { return n4.join(c.all[0]) })
		c.await("it has a voicemail worker", func() error { _, err := n4.admin.Worker(c.t.Context(), "v-n4"); return err })
		time.Sleep(2 * time.Second)
		for _, n := range c.all {
			c.must(o.callAt(n, o.desk, "sip:*98@"+domain).end())
		}
		if soak.Enabled { // Call-IDs are random, so the bound needs many
			const calls = 1200
			count := o.shares(calls)
			share := float64(slices.Max(slices.Collect(maps.Values(count)))*len(c.all)) / calls
			if c.t.Logf("the busiest node has %.2f times the mean: %v", share, count); share > 1.3 {
				c.t.Error("want at most 1.3")
			}
		}

		c.must(c.all[0].carryOut(api.WorkerPause, "v-n4")) // so its group stays on the dead node
		n4.powerOff()
		time.Sleep(5 * time.Second)
		c.t.Log("without n4:", o.shares(20))
	})
}

//test:long -run ^the_node_with_the_mailboxes_dies_as_the_caller_hangs_up,
func TestARecordingAwayFromItsMailboxBecomesAMessage(t *testing.T) {
	cases := []struct {
		name     string
		mostLost time.Duration
		end      func(*cluster, *officeCall)
	}{
		{"its node dies", 2500 * ms, func(c *cluster, k *officeCall) {
			c.all[2].powerOff()
			time.Sleep(4 * time.Second)
			c.must(k.end())
		}},
		{"the node with the mailboxes dies as the caller hangs up", 100 * ms, func(c *cluster, k *officeCall) {
			c.must(k.end())
			c.all[0].powerOff()
		}},
		{"the mailboxes have no service, and then its own worker is killed", 100 * ms, func(c *cluster, k *officeCall) {
			c.must(c.all[0].carryOut(api.WorkerPause, "v1"))
			c.all[0].holdSupervisor(15 * time.Second)
			c.all[0].kill(worker)
			c.must(k.end())
			time.Sleep(12 * time.Second)
			c.all[2].kill(worker)
		}},
		{"all journals are almost too slow to count as healthy", 100 * ms, func(c *cluster, k *officeCall) {
			for _, n := range c.all {
				n.setDisk(journal, virtual.DiskFault{SyncTime: 1200 * ms})
			}
			c.must(k.end())
		}},
		{"the disk of a holder stalls", 100 * ms, func(c *cluster, k *officeCall) {
			c.all[1].setDisk(filestore.Folder, virtual.DiskFault{Stalled: true})
			c.must(k.end())
		}},
		{"its node is being removed", 800 * ms, func(c *cluster, k *officeCall) {
			removal := api.PlanRequest{Kind: api.NodeRemove, Target: "n3", Force: true}
			c.must(c.all[0].run(removal))
			time.Sleep(3 * time.Second)
			if p, err := c.all[0].admin.Plan(c.t.Context(), removal); !strings.Contains(fmt.Sprint(p.Removal), "1 call to mailboxes") {
				c.t.Errorf("the removal is %+v, %v", p.Removal, err)
			}
			c.must(k.end())
		}},
	}
	if !soak.Enabled {
		cases = cases[:2]
	}
	for _, tt := range cases {
		simulateMailbox(t, tt.name, func(c *cluster, o *office) {
			k := o.callAt(c.all[2], o.desk, mailbox1001)
			time.Sleep(untilBeep + time.Second)
			if w, err := c.all[0].admin.Worker(c.t.Context(), "v3"); w.Calls == nil || *w.Calls != 1 {
				c.t.Errorf("the worker is listed as %+v, %v", w, err)
			}
			tt.end(c, k)
			c.expectMessage(k, tt.mostLost)
		})
	}
}
