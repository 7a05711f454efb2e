//go:build soak

package chaos

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
)

func TestEachRareFault(t *testing.T) {
	b := startFull(t, small)
	b.each(t, []named{
		{"a front process stands still", func() fault { return b.freezeProcesses(1, "front") }},
		{"the front process of the leader stands still", func() fault { return b.freezeProcesses(b.leader(), "front") }},
		{"a node stands still", func() fault { return b.freezeProcesses(2, "") }},
		{"a node is cut from the others", func() fault { return b.alone(0) }},
		{"one is killed while the other takes over", func() fault { return b.inTurn(1, 2, false) }},
	})
}

// TestTheDrillRehearsesAndRestores runs bellwether drill as an operator would.
func TestTheDrillRehearsesAndRestores(t *testing.T) {
	b := startFull(t, small)
	if err := b.whole(t.Context()); err != nil {
		t.Fatal(err)
	}
	n := b.Nodes[0]
	cmd := exec.CommandContext(t.Context(), b.Spec.Binary, "drill", "-c", n.ConfigFile(), "--yes", "--json")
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

// TestEachJumpOfAClock sets a node's clock forward and back, by more than the lifetime of the
// bindings behind a NAT, and then of all.
func TestEachJumpOfAClock(t *testing.T) {
	b := startFull(t, small)
	b.addStreams(1, phone.Linphone, phone.JsSIP)
	for _, by := range []time.Duration{10 * time.Minute, -10 * time.Minute, 3 * time.Hour} {
		b.each(t, []named{
			{fmt.Sprint("the leader's by ", by), func() fault { return b.jumpClock(b.leader(), by) }},
			{fmt.Sprint("a follower's by ", by), func() fault { return b.jumpClock(b.follower(), by) }},
		})
	}
}

func TestEachFaultOfADisk(t *testing.T) {
	b := startFull(t, small, journal, raftLog)
	b.each(t, []named{
		{"the journal stalls", func() fault { return b.stallDisk(0, journal) }},
		{"the journal of another node stalls", func() fault { return b.stallDisk(1, journal) }},
		{"the journal finds no room", func() fault { return b.fillDisk(1, journal) }},
		{"the log of a follower stalls", func() fault { return b.stallDisk(b.follower(), raftLog) }},
		{"the log of the leader stalls", func() fault { return b.stallDisk(b.leader(), raftLog) }},
		{"the log of a follower finds no room", func() fault { return b.fillDisk(b.follower(), raftLog) }},
		{"the log of the leader finds no room", func() fault { return b.fillDisk(b.leader(), raftLog) }},
	})
}

// TestEachCutLinkUnderEachLeader is TestEachCutLink while each node leads once, and
// judges the restoring of each link, too.
func TestEachCutLinkUnderEachLeader(t *testing.T) {
	b := startFull(t, small)
	for _, n := range b.Nodes {
		b.within(t, n.Name+" leads", func() {
			b.lead(n.Name)
			b.cutEach(b.TB.(*testing.T), func(f fault) fault { return f })
			b.within(b.TB.(*testing.T), "a link comes and goes", func() { b.suffer(b.flapping(0, 1)) })
		})
	}
}

func TestEachRareLinkOfAWorker(t *testing.T) {
	b := startFull(t, small)
	b.each(t, []named{
		{"a worker process is cut from the leader", func() fault { return b.snipLink(b.follower(), b.leader()) }},
		{"the workers of two nodes are cut from each other", func() fault { return b.snipPair(1, 2) }},
	})
}
