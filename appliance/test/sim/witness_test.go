//go:build !race || soak

package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/trust/joining"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
	"bellwether/packaging/soak"
)

// witnessDistance is half the round trip to a witness at another site.
const witnessDistance = 15 * ms

// servers are the members but a witness.
func (c *cluster) servers() []*node {
	return slices.DeleteFunc(slices.Clone(c.all), func(n *node) bool { return n.cfg.Witness() })
}

// withWitness runs the pair n1 and n2, to which n3 is added as a distant witness.
func withWitness(t *testing.T, name string, run func(c *cluster, witness *node)) {
	seed := number(t, "SIM_SEED", 1)
	simulate(t, name, setup{seed, 1, methods[seed%2]}, func(c *cluster) {
		c.addPartnerAndWitness()
		run(c, c.all[2])
	})
}

func (c *cluster) addPartnerAndWitness() {
	for _, role := range []string{pki.Controller, joining.Witness} {
		n := c.newMachine(c.freeName(), role)
		if role == joining.Witness {
			n.host.SetDistance(time.Duration(number(c.t, "SIM_WITNESS_MS", uint64(witnessDistance/ms))) * ms)
		}
		c.enlist(n)
		c.await("the machine joins", func() error { return n.join(c.all[0]) })
		c.await("the node is up", c.healthy)
	}
	c.reprovision(c.servers())
}

// witnessFaults fails each machine and each link in turn, each time while the named node leads.
func witnessFaults(t *testing.T, leader string) {
	withWitness(t, leader+" leads", func(c *cluster, witness *node) {
		suffer := func(name string, run func(*scene)) {
			c.giveBack()
			c.suffer(fault{name: fmt.Sprintf("witness n3, leader %s, %s", leader, name), run: func(s *scene) {
				for _, to := range []string{"n1", leader} { // so that the witness has just begun to lead
					c.await("the node leads", func() error { return c.all[0].carryOut(api.ControllerTransfer, to) })
					time.Sleep(1100 * ms)
				}
				run(s)
			}})
		}
		led := func(fail func()) func() {
			return func() {
				if st, err := witness.status(); st.Leader != leader {
					c.t.Fatalf("%q leads at the fault, want %s: %v", st.Leader, leader, err)
				}
				fail()
			}
		}
		for i, n := range c.all {
			suffer(n.name+" off", func(s *scene) {
				s.judge("power off", leaseEnd, led(n.powerOff))
				st, err := c.others(n)[0].status()
				if err != nil || slices.ContainsFunc(st.Nodes, func(o api.Node) bool { return o.Holder == witness.name || o.Witness && o.Holder != "" }) {
					c.t.Fatalf("got %+v, %v; want no address at or of the witness", st.Nodes, err)
				}
				n.boot()
			})
			next := c.all[(i+1)%len(c.all)]
			suffer(n.name+"-"+next.name, func(s *scene) { s.cutLink(linkEnd, led(func() { s.cut(n.host, next.host) })) })
		}
	})
}

//test:long
func TestAPairWithAWitnessBearsEachFault(t *testing.T) {
	witnessFaults(t, "n3")
	if soak.Enabled {
		witnessFaults(t, "n1")
	}
}

//test:long
func TestAWitnessOnlyVotes(t *testing.T) {
	withWitness(t, "plans", func(c *cluster, witness *node) {
		n1 := c.all[0]
		for _, r := range []api.PlanRequest{
			{Kind: api.WorkerAdd, Target: "v3", WorkerKind: "voicemail", Node: witness.name},
			{Kind: api.NodeDrain, Target: "n2", To: witness.name},
			{Kind: api.NodeFailover, Target: witness.name},
		} {
			if err := n1.run(r); !strings.Contains(fmt.Sprint(err), "n3 is a witness") {
				c.t.Errorf("%+v: got %v, want a refusal", r, err)
			}
		}
		if b := witness.addWithMailbox(api.MailboxChange{}); fmt.Sprint(b.AddedWorkers) != "[{v1 n1} {v2 n2}]" {
			c.t.Errorf("the first mailbox has added %v", b.AddedWorkers)
		}
		c.must(n1.carryOut(api.ControllerTransfer, witness.name))
		time.Sleep(20 * time.Second)
		for _, n := range c.all {
			st, err := n.status()
			records, dnsErr := st.DNSRecords()
			c.must(errors.Join(err, dnsErr))
			if w := st.Nodes[2]; !w.Witness || !w.Votes || w.Leader || w.Service != "" || len(st.Alarms) > 0 || strings.Contains(fmt.Sprint(records), "n3") {
				c.t.Errorf("%v says: %+v, alarms %+v, DNS %v", n, w, st.Alarms, records)
			}
		}

		c.must(n1.carryOut(api.NodeReplace, witness.name))
		time.Sleep(time.Second)
		c.all[2] = c.newMachine(witness.name, joining.Witness)
		c.await("another machine joins", func() error { return c.all[2].join(n1) })
		c.await("it votes", c.healthy)
		c.await("the witness is removed", c.removal(c.all[2]))
		c.must(c.crowd.Refresh(c.t.Context()))
	})
}
