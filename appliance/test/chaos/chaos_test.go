package chaos

import (
	"context"
	"os"
	"os/exec"
	"testing"
)

// TestNothingIsLostWhenNothingHappens judges the judge.
func TestNothingIsLostWhenNothingHappens(t *testing.T) {
	b := start(t, small)
	b.suffer(one("nothing", "nothing", func(context.Context) error { return nil }, nil))
}

func TestEachFault(t *testing.T) {
	b := start(t, small, journal)
	b.each(t, []named{
		{"a worker process is killed", func() fault { return b.killProcess(0, "worker") }},
		{"a front process is killed", func() fault { return b.killProcess(1, "front") }},
		{"a worker process stands still", func() fault { return b.freezeProcesses(b.busiest(), "worker") }},
		{"both of a pair are killed", func() fault { return b.inTurn(0, 1, true) }},
		{"a node is killed", func() fault { return b.killNode(2) }},
		{"a node is cut from everything", func() fault { return b.unplugged(1) }},
		{"a journal finds no room", func() fault { return b.fillDisk(b.busiest(), journal) }},
		{"the leader is killed", func() fault { return b.killLeader() }},
		{"the whole cluster is killed", b.restartAll},
	})
}

// TestEachRareFault runs when CHAOS asks for more than the usual tests.
func TestEachRareFault(t *testing.T) {
	if _, long := chaosFor(t); !long {
		return
	}
	b := start(t, small)
	b.each(t, []named{
		{"a front process stands still", func() fault { return b.freezeProcesses(1, "front") }},
		{"the front process of the leader stands still", func() fault { return b.freezeProcesses(b.leader(), "front") }},
		{"a node stands still", func() fault { return b.freezeProcesses(2, "") }},
		{"a node is cut from the others", func() fault { return b.alone(0) }},
		{"one is killed while the other takes over", func() fault { return b.inTurn(1, 2, false) }},
	})
}

type named struct {
	name string
	make func() fault
}

// each lets every fault happen, each as a test of its own.
func (b *bed) each(t *testing.T, all []named) {
	for _, f := range all {
		b.within(t, f.name, func() {
			if err := b.whole(b.Context()); err != nil { // a fault may choose by who serves or leads
				b.Fatal(err)
			}
			b.suffer(f.make())
		})
	}
}

// TestTheDrillRehearsesAndRestores runs bellwether drill as an operator would,
// when CHAOS asks for more than the usual tests.
func TestTheDrillRehearsesAndRestores(t *testing.T) {
	if _, long := chaosFor(t); !long {
		return
	}
	b := start(t, small)
	if err := b.whole(t.Context()); err != nil {
		t.Fatal(err)
	}
	n := b.Nodes[0]
	cmd := exec.CommandContext(t.Context(), binary, "drill", "-c", n.ConfigFile(), "--yes", "--json")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	t.Logf("%s", out)
	if err != nil {
		t.Fatal(err)
	}
	subscribers, err := n.Admin.Status(t.Context())
	if err != nil || subscribers.Subscribers != small.users {
		t.Errorf("%d subscribers are left, %v", subscribers.Subscribers, err)
	}
	for _, w := range subscribers.Workers {
		if w.Serving != w.ID {
			t.Errorf("the group of %s is left with %s", w.ID, w.Serving)
		}
	}
}
