//go:build !race || soak

package sim

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/state"
)

const ms = time.Millisecond

// Bounds on an outage, by what the cluster has to wait for. Each includes up to two
// times the pace of the probes.
const (
	handover  = 500 * ms  // nothing: the fault is planned or reported
	detour    = 1200 * ms // a relay by the third node, and an election
	leaseEnd  = 1500 * ms // a lease of 800 ms, and an election
	linkEnd   = 2500 * ms // the timeout of a link, 1.75 s
	diskStall = 3500 * ms // 1.25 s until a disk counts as stalled, twice, and an election
	restart   = lastPause + leaseEnd
)

// The folders of a data directory that nothing works without.
const (
	journal = "store"
	raftLog = "raft"
)

var faults = []fault{
	{"worker killed", true, func(s *scene) { s.judge("killed", s.orRestart(handover), func() { s.a.kill(worker) }) }},
	{"front killed", true, (*scene).killFront},
	{"node killed", false, func(s *scene) { s.powerCut(s.a) }},
	{"leader killed", false, func(s *scene) { s.powerCut(s.leader()) }},
	{"node stopped", false, (*scene).stopNode},
	{"node drained", false, (*scene).drain},
	{"node rebooted", false, func(s *scene) { s.reboot(s.a) }},
	{"all nodes rebooted", true, func(s *scene) { s.reboot(s.all...) }},

	{"worker frozen", false, func(s *scene) { s.freeze(s.a, worker) }},
	{"front frozen", false, func(s *scene) { s.freeze(s.a, front) }},
	{"front of the leader frozen", false, func(s *scene) { s.freeze(s.leader(), front) }},
	{"node frozen", false, func(s *scene) { s.freeze(s.a, front, worker) }},
	{"worker overloaded", false, (*scene).overload},

	{"two workers killed in turn", false, (*scene).killInTurn},
	{"worker killed in a takeover", false, (*scene).killInTakeover},
	{"worker killed while it catches up", true, (*scene).killAgain},
	{"partner killed before a catch-up", false, (*scene).killPartner},
	{"worker killed in a planned switch", false, (*scene).killInSwitch},

	{"link cut", false, func(s *scene) { s.cutLink(detour, func() { s.cut(s.a.host, s.b.host) }) }},
	{"link cut one way", false, func(s *scene) { s.cutLink(detour, func() { s.net.Cut(s.a.host, s.b.host) }) }},
	{"relay killed", false, (*scene).killRelay},
	{"link flapping", false, (*scene).flap},
	{"worker cut from a front", false, func(s *scene) { s.cutLink(linkEnd, func() { s.filter(s.a, s.b) }) }},
	{"worker restarted while cut from a front", false, (*scene).restartFiltered},
	{"workers cut from each other", false, func(s *scene) { s.cutLink(linkEnd, func() { s.filter(s.a, s.b); s.filter(s.b, s.a) }) }},
	{"node cut from the nodes", false, func(s *scene) { s.isolate() }},
	{"node cut from everything", false, func(s *scene) { s.isolate(s.outside()...) }},
	{"packets delayed", true, func(s *scene) { s.impair(handover, virtual.Impairment{Delay: s.upTo(10 * ms)}) }},
	{"packets reordered and duplicated", true, func(s *scene) { s.impair(handover, virtual.Impairment{Jitter: 10 * ms, Duplicate: 0.2}) }},
	{"packets lost", true, func(s *scene) { s.impair(linkEnd, virtual.Impairment{Loss: 0.01}) }},

	{"journal full", false, func(s *scene) { s.breakDisk(s.a, journal, virtual.DiskFault{Full: true}) }},
	{"journal stalled", false, func(s *scene) { s.breakDisk(s.a, journal, virtual.DiskFault{Stalled: true}) }},
	{"Raft log full", false, func(s *scene) { s.breakDisk(s.a, raftLog, virtual.DiskFault{Full: true}) }},
	{"Raft log stalled", false, func(s *scene) { s.breakDisk(s.a, raftLog, virtual.DiskFault{Stalled: true}) }},
	{"Raft log of the leader stalled", false, func(s *scene) { s.breakDisk(s.leader(), raftLog, virtual.DiskFault{Stalled: true}) }},
	{"leader killed on slow disks", false, (*scene).slowElection},

	{"worker cut from one front, then from the other", false, (*scene).moveFilter},

	{"journal cut short", false, func(s *scene) { s.loseWrites(cutJournal) }},
	{"journal zeroed at its end", false, func(s *scene) { s.loseWrites(zeroJournal) }},
	{"journal file deleted", false, func(s *scene) { s.loseWrites(deleteJournal) }},
	{"store rolled back", false, func(s *scene) { s.loseWrites(rollBackStore) }},
	{"data directory rolled back", false, func(s *scene) { s.loseWrites(rollBackNode) }},
}

// orRestart is a bound for three nodes. A lone node has to wait for its supervisor.
func (s *scene) orRestart(bound time.Duration) time.Duration {
	if s.nodes == 1 {
		return restart
	}
	return bound
}

func (s *scene) killFront() {
	s.judge("killed", s.orRestart(leaseEnd), func() { s.a.kill(front) })
}

// moveFilter needs as a relay the node that a worker process has just had a detour to.
func (s *scene) moveFilter() {
	for _, n := range s.all {
		if n != s.a {
			s.cutLink(linkEnd, func() { s.filter(s.a, n) })
		}
	}
}

func (s *scene) powerCut(n *node) {
	s.judge("power off", leaseEnd, n.powerOff)
	n.boot()
}

// stopNode is SIGTERM, and then a start and a give-back.
func (s *scene) stopNode() {
	s.judge("stopped", leaseEnd, func() {
		ctx, cancel := context.WithTimeout(s.t.Context(), 5*time.Second)
		defer cancel()
		s.must(s.a.askFront(ctx, rpc.Leave, nil))
		s.a.powerOff()
	})
	s.judge("started and given back", detour, func() {
		s.a.boot()
		s.await("the node is back", s.healthy)
		s.giveBack()
	})
}

// drain takes the P-CSCF of a phone on TCP out of service during a call. The phone's
// connection breaks, and a re-INVITE has to find it at the P-CSCF where it registers next.
func (s *scene) drain() {
	ctx, callee := s.t.Context(), s.inFlight.overTCP
	talk, hangUp := s.inFlight.callOverTCP()
	u, err := s.a.admin.User(ctx, callee.aor)
	s.must(err)
	s.a = s.named(u.PCSCF.Home)
	s.judge("drained", detour, func() {
		moved := make(chan error, 1) // users leave the node while their calls ring
		time.AfterFunc(s.upTo(100*ms), func() { moved <- s.refresh() })
		s.must(s.a.carryOut(api.NodeDrain, s.a.name))
		callee.Reconnect()
		s.must(errors.Join(talk.Hold(ctx), <-moved))
	})
	hangUp()
	s.must(s.a.carryOut(api.NodeResume, s.a.name))
	s.giveBack()
	s.must(s.crowd.Settle(s.t.Context()))
	s.crowd.Unregister(s.t.Context()) // so that the node gets users again
	s.register()
}

// reboot cuts the power for so short a time that the nodes go on from their own disks.
func (s *scene) reboot(nodes ...*node) {
	s.everyCopy = len(nodes) == s.nodes
	off := s.upTo(time.Second)
	s.judge("power off and on", off+linkEnd, func() {
		for _, n := range nodes {
			n.powerOff()
		}
		time.Sleep(off)
		for _, n := range nodes {
			n.boot()
		}
	})
}

func (s *scene) freeze(n *node, processes ...string) {
	s.judge("frozen", leaseEnd, func() {
		for _, p := range processes {
			n.process(p).Freeze()
		}
	})
	s.judge("thawed", leaseEnd, func() {
		for _, p := range processes {
			n.process(p).Thaw()
		}
	})
}

// overload has calls wait for longer than an event router may be silent, 5 s.
func (s *scene) overload() {
	const backlog = 10 * time.Second
	s.refuses = true // 503
	s.giveBack()
	s.must(s.crowd.Settle(s.t.Context()))
	s.noFailover(func() { s.judge("backlog", backlog+handover, func() { s.a.busy.backlog(backlog) }) })
}

func (s *scene) killInTurn() {
	s.judge("a killed", handover, func() { s.a.kill(worker) })
	s.judge("b killed", restart, func() { s.b.kill(worker) })
}

func (s *scene) killInTakeover() {
	s.judge("a and b killed", restart, func() {
		s.a.kill(worker)
		time.Sleep(s.upTo(20 * ms))
		s.b.kill(worker)
	})
}

// restartWorker kills the worker process of a, and returns while the next one starts.
func (s *scene) restartWorker() {
	killed := s.a.process(worker)
	for s.a.kill(worker); s.a.process(worker) == killed; {
		time.Sleep(5 * ms)
	}
	time.Sleep(s.upTo(30 * ms))
}

func (s *scene) killAgain() {
	s.judge("killed three times", 3*s.orRestart(handover), func() {
		s.restartWorker()
		s.restartWorker()
		s.a.kill(worker)
	})
}

// killPartner leaves records that only a dead worker process has.
func (s *scene) killPartner() {
	const away = 3 * time.Second
	s.judge("a and b killed", away+restart, func() {
		s.restartWorker()
		s.b.holdSupervisor(away)
		s.b.kill(worker)
	})
}

func (s *scene) killInSwitch() {
	id := fmt.Sprintf("%c%s", "ps"[s.random.IntN(2)], s.a.name[1:])
	w, err := s.a.admin.Worker(s.t.Context(), id)
	s.must(err)
	kind := api.WorkerFailover
	if w.Serving != id {
		kind = api.WorkerGiveback
	}
	s.judge("killed", leaseEnd, func() {
		done := make(chan error, 1)
		go func() { done <- s.a.carryOut(kind, id) }()
		time.Sleep(s.upTo(15 * ms))
		s.named(w.Serving).kill(worker)
		s.story.tell("  %s %s: error %v", kind, id, <-done) // the plan may fail
	})
}

func (c *cluster) cut(x, y *virtual.Host) {
	c.net.Cut(x, y)
	c.net.Cut(y, x)
}

func (s *scene) filter(from, to *node) { s.net.CutConnections(from.host, worker, to.host) }

func (s *scene) cutLink(bound time.Duration, cut func()) {
	s.noFailover(func() {
		s.judge("cut", bound, cut)
		s.judge("restored", detour, s.net.Restore)
	})
}

// restartFiltered leaves a worker process with a front to which it never had a link.
func (s *scene) restartFiltered() {
	s.judge("killed and given back", linkEnd, func() {
		s.filter(s.a, s.b)
		s.restartWorker()
		time.Sleep(linkEnd)
		s.giveBack()
	})
	s.net.Restore()
}

// killRelay kills the third node while it still carries links of the other two.
func (s *scene) killRelay() {
	s.cut(s.a.host, s.b.host)
	time.Sleep(time.Second)
	s.net.Restore()
	time.Sleep(4 * time.Second) // new connections go directly again
	relay := s.all[slices.IndexFunc(s.all, func(n *node) bool { return n != s.a && n != s.b })]
	s.judge("power off", leaseEnd, relay.powerOff)
	relay.boot()
}

func (s *scene) flap() {
	s.judge("cut and restored six times", linkEnd, func() {
		for range 6 {
			s.cut(s.a.host, s.b.host)
			time.Sleep(350 * ms)
			s.net.Restore()
			time.Sleep(200 * ms)
		}
	})
}

// isolate cuts a from the other nodes, and from more hosts.
func (s *scene) isolate(hosts ...*virtual.Host) {
	for _, n := range s.all {
		if n != s.a {
			hosts = append(hosts, n.host)
		}
	}
	s.judge("cut", linkEnd, func() {
		for _, h := range hosts {
			s.cut(s.a.host, h)
		}
	})
	s.judge("restored", detour, s.net.Restore)
}

// impair lasts while the ringing calls are decided, but not while the verdict is made,
// which takes a slow call for a lost registration.
func (s *scene) impair(bound time.Duration, i virtual.Impairment) {
	if i.Loss == 0 {
		s.net.Impair(i)
		s.judge("impaired", bound, func() {})
		s.net.Restore()
		return
	}
	s.judge("impaired", bound, func() {
		s.net.Impair(i)
		time.Sleep(time.Second)
		time.AfterFunc(time.Second, s.net.Restore)
	})
}

func (n *node) setDisk(folder string, f virtual.DiskFault) {
	n.host.SetDisk(filepath.Join(n.cfg.Node.DataDir, folder), f)
}

// refresh registers the crowd again, during a fault.
func (s *scene) refresh() error {
	if s.chain != nil {
		s.chain.refresh()
		return nil
	}
	return s.crowd.Refresh(s.t.Context())
}

func (s *scene) breakDisk(n *node, folder string, f virtual.DiskFault) {
	s.judge("broken", diskStall, func() {
		stale := s.net.StaleAnnouncements.Load()
		n.setDisk(folder, f)
		if folder == journal { // a disk shows its fault at the next write
			s.must(s.refresh())
			return
		}
		ctx, cancel := context.WithTimeout(s.t.Context(), 2*diskStall)
		defer cancel()
		running := n.process(front).Context()
		value := strconv.Itoa(500 + s.random.IntN(500))
		_, _ = n.admin.Set(ctx, state.TakeoversSetting, value) // a leader may be deposed before it knows the outcome
		_, err := n.admin.Set(ctx, state.TakeoversSetting, value)
		if s.must(err); running.Err() != nil {
			s.t.Fatalf("the front process of %v has ended", n)
		}
		if s.net.StaleAnnouncements.Load() > stale {
			s.t.Fatalf("%v has announced a service address that has moved", n)
		}
	})
	s.await("the node has handed its groups over", func() error { return s.handedOver(n) })
	s.judge("repaired", leaseEnd, func() { n.setDisk(folder, virtual.DiskFault{}) })
}

// handedOver returns an error while a node serves a group that has records and a standby.
func (c *cluster) handedOver(n *node) error {
	st, err := n.status()
	for _, w := range st.Workers {
		if strings.Contains("ps", w.ID[:1]) && c.named(w.Serving) == n {
			return fmt.Errorf("%s serves the group of %s", w.Serving, w.ID)
		}
	}
	return err
}

// slowElection has a ballot take longer than Raft's election timeout.
func (s *scene) slowElection() {
	leader := s.leader()
	s.judge("power off", 15*time.Second, func() {
		for _, n := range s.all {
			n.setDisk(raftLog, virtual.DiskFault{SyncTime: 100 * ms})
		}
		leader.powerOff()
	})
	for _, n := range s.all {
		n.setDisk(raftLog, virtual.DiskFault{})
	}
	leader.boot()
}
