//go:build !race || soak

package sim

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/trust/joining"
	"bellwether/appliance/trust/pki"
)

// operation is a cluster that lives through a sequence. Its all are the machines in the room,
// whatever the product takes for its members.
type operation struct {
	*cluster
	ledger ledger

	desks         []*deskPhone
	opened, added int // phones, and users

	repairs        []func()            // of the faults that last
	blockedOutside map[*node]time.Time // since when a port is blocked for other machines only
	lossy          map[*node]bool
	lost           map[*node]bool
	snapshots      map[*node]snapshot
	saved          savedBackup

	whole       bool    // nothing has happened since the last repair
	copiedTwice bool    // as entry.twice, for the phones' registrations
	keepers     []*node // the servers that have kept their disks since then
	leaderless  int     // rounds of a repair
}

// playSequence holds a cluster to two rules: see tryPhones and ledger.
func playSequence(t *testing.T, seed uint64, s sequence) {
	t.Run(fmt.Sprintf("seed=%d,%s", seed, s.shape), func(t *testing.T) {
		t.Parallel()
		t.Cleanup(func() {
			if t.Failed() {
				t.Logf("SIM_SEED=%d SIM_SCRIPT='%v'", seed, s)
			}
		})
		inBubble(t, func(t *testing.T, story *story) {
			o := openOperation(t, story, seed, s.shape)
			for _, step := range s.steps {
				o.take(step)
			}
			o.take(sequenceStep{verb{name: "repair at last", run: func(o *operation, _ *node) { o.repair() }}, ""})
		})
	})
}

func openOperation(t *testing.T, story *story, seed uint64, shape string) *operation {
	s := setup{seed, 1, methods[seed%2]}
	if shape == "three" {
		s.nodes = 3
	}
	c := newCluster(t, s, story)
	c.twoNetworks, c.syncCalls, c.restarts = seed&2 != 0, true, make(chan *node)
	c.boot()
	o := &operation{
		cluster: c, blockedOutside: map[*node]time.Time{}, lossy: map[*node]bool{}, lost: map[*node]bool{}, snapshots: map[*node]snapshot{},
	}
	for _, role := range []string{pki.Controller, joining.Witness}[:sequenceShapes[shape]-s.nodes] {
		n := c.newMachine(c.freeName(), role)
		c.enlist(n)
		c.await("the machine joins", func() error { return n.join(c.all[0]) })
		c.await("the node is up", c.healthy)
	}
	o.furnish()
	o.await("the cluster is whole", o.unwhole)
	o.whole = true
	o.repair()
	o.live()
	if len(o.ledger.entries) < 2+len(o.desks) || len(o.desks) < 2 {
		t.Fatalf("a new cluster with %d phones acknowledges only %d things", len(o.desks), len(o.ledger.entries))
	}
	o.backUp(o.all[0])
	for _, n := range o.all {
		o.snapshots[n] = n.snapshot()
	}
	o.live()
	return o
}

func (o *operation) take(step sequenceStep) {
	o.story.nextFault()
	o.story.tell("%v", step)
	began := time.Now()
	switch {
	case step.name == joinVerb:
		o.join(step.node, pki.Controller)
	case step.node == "":
		step.run(o, nil)
	case o.named(step.node) != nil:
		step.run(o, o.named(step.node))
	}
	if time.Since(began) > 0 || step.node == "" {
		o.live()
	}
}

// live is the time between two steps.
func (o *operation) live() {
	o.tryPhones()
	o.work()
	time.Sleep(time.Second)
	if o.whole && len(o.servers()) > 1 {
		o.copiedTwice = true
		o.ledger.setTwice(true)
	}
}

//test:long
func TestSomeSequences(t *testing.T) {
	for _, seed := range []uint64{21, 24, 59} {
		playSequence(t, seed, drawSequence(seed))
	}
}

// keptSequences have each shown a fault.
var keptSequences = []string{
	"three: clone n1, join n4",           // n4 reached only the clone
	"three: join n4, lose n4, remove n1", // n1 had the last copy of the call records of n4
	"two: go-back n1",
	"three: clone n1, clone-elsewhere n2",
	"three: block-port n1",
	"three: lose-route n1",
	"witness: power-off n2, go-back n1, replace n2",     // n2 had the last copy of a voice message
	"two: clone n1, restore n1, recover n1, recover n2", // n2 went on with the clone
	"lone: join n2, power-off n2, go-back n1",           // n2 rejoined a cluster that did not list it
	"witness: join n4, restore n2, replace n3",          // the worker of n1 kept the members from before the restore
	"two: drain n2, lose-packets n1",                    // n1 took n2 for down
}

// TestKeptSequences plays those, or the one in SIM_SCRIPT.
//
//test:long
func TestKeptSequences(t *testing.T) {
	scripts := keptSequences
	if script := os.Getenv("SIM_SCRIPT"); script != "" {
		scripts = strings.Split(script, "; ")
	}
	for _, script := range scripts {
		s, err := parseSequence(script)
		if err != nil {
			t.Fatal(err)
		}
		playSequence(t, number(t, "SIM_SEED", 1), s)
	}
}
