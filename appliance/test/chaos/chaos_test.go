//go:build integration || soak

package chaos

import (
	"context"
	"testing"

	"bellwether/appliance/lab/phone"
)

// TestNothingIsLostWhenNothingHappens judges the judge. Its cluster has no group away that
// could return meanwhile, so it also serves one fault for phones on TCP, TLS and WebSocket.
//
//test:soak
func TestNothingIsLostWhenNothingHappens(t *testing.T) {
	b := start(t, small)
	b.suffer(one("nothing", "nothing", func(context.Context) error { return nil }, nil))
	b.within(t, "stream phones come back when their node is unplugged", func() {
		b.addStreams(1, phone.Linphone, phone.JsSIP)
		b.suffer(b.unplug(1))
	})
}

//test:soak -run ^(a_worker_process_is_killed|a_node_is_cut_from_everything)$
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
