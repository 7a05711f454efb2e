//go:build soak

package reconnect

import (
	"cmp"
	"errors"
	"maps"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// faults return when n1 has stopped serving. Their result brings the node back.
var faults = []struct {
	name   string
	inject func(*testing.T, *site) (repair func())
}{
	{"unplug", func(t *testing.T, s *site) func() {
		s.lan.Unplug(t, 1)
		return func() { s.lan.Plug(t, 1) }
	}},
	{"kill", func(t *testing.T, s *site) func() {
		s.Nodes[0].Kill()
		return func() { must(t, s.Nodes[0].Start()) }
	}},
	{"stop", func(t *testing.T, s *site) func() {
		wait := s.untilMoved(t, s.Nodes[0].Stop)
		return func() { wait(); must(t, s.Nodes[0].Start()) }
	}},
	{"failover", func(t *testing.T, s *site) func() {
		return s.untilMoved(t, func() error { _, err := s.command(t, "node failover --yes n1"); return err })
	}},
	{"restart", func(t *testing.T, s *site) func() { // as in an upgrade
		return s.untilMoved(t, func() error { return errors.Join(s.Nodes[0].Stop(), s.Nodes[0].Start()) })
	}},
}

// untilMoved begins an operation, and returns when both other nodes know that the address of n1 has
// moved. An earlier call could ring over the old connection, and so show no outage. Its response
// would be lost, and linphonec 5.1 crashes when it then gets the INVITE again.
func (s *site) untilMoved(t *testing.T, operation func() error) (wait func()) {
	done := make(chan error, 1)
	go func() { done <- operation() }()
	for _, n := range s.Nodes[1:] {
		eventually.True(t, soak.HangTimeout, "the address moves", func() bool {
			status, err := n.Admin.Status(t.Context())
			return err == nil && cmp.Or(status.Nodes[0].Holder, "n1") != "n1"
		})
	}
	return func() { must(t, <-done) }
}

// TestOutageOfIdlePhones prints, for FAULTS faults of each kind, when a call placed at the fault
// rings. For baresip it prints when one that registered just before the fault is registered again.
func TestOutageOfIdlePhones(t *testing.T) {
	rounds, err := strconv.Atoi(cmp.Or(os.Getenv("FAULTS"), "2"))
	must(t, err)
	s := newSite(t)
	pairs := s.pairs(t, s.linphone(t, "tls", s.Nodes[0].Service), s.jssip(t))
	outages := map[string][]time.Duration{}
	var later []func()
	for _, fault := range faults {
		for range rounds {
			ignoring := s.baresip(t, "tcp")
			repair := fault.inject(t, s)
			began := time.Now()
			note := func(p *phone, at time.Time) {
				row := p.name + ", " + fault.name
				t.Log(row, at.Sub(began))
				outages[row] = append(outages[row], at.Sub(began))
			}
			dial(pairs)
			for _, p := range pairs {
				note(p.near, p.near.await(t, rings))
			}
			later = append(later, func() { note(ignoring, ignoring.awaitWithin(t, registered, 3*time.Minute)) })
			hangUpFar(t, pairs)
			for _, p := range pairs {
				p.near.forget()
			}
			repair()
			s.giveBack(t)
			for _, p := range pairs {
				p.near.await(t, registered)
			}
		}
		e2e.Progress("%d faults: %s", rounds, fault.name)
	}
	for _, await := range later {
		await()
	}
	for _, row := range slices.Sorted(maps.Keys(outages)) {
		all := slices.Sorted(slices.Values(outages[row]))
		e2e.Progress("%-30s median %6.2f s, at most %6.2f s", row, all[len(all)/2].Seconds(), all[len(all)-1].Seconds())
	}
}

// Either side hangs up at the fault, when the phone still has its dead connection.
func TestCallsEndAcrossAFault(t *testing.T) {
	const limit = 3 * time.Minute
	for _, fault := range faults {
		t.Run(fault.name, func(t *testing.T) {
			s := newSite(t)
			pairs, _ := s.callsInBothDirections(t)
			defer fault.inject(t, s)()
			began := time.Now()
			for _, p := range pairs {
				p.near.hangUp()
			}
			for _, p := range pairs {
				at := p.far.awaitWithin(t, ended, limit-time.Since(began))
				e2e.Progress("%s hangs up, and %s knows after %.1f s", p.near.name, p.far.name, at.Sub(began).Seconds())
			}
			s.awaitNoCalls(t, limit-time.Since(began))
		})
	}
}

func TestCallsOutlastTheReconnect(t *testing.T) {
	s := newSite(t)
	pairs, phones := s.callsInBothDirections(t)
	s.lan.Unplug(t, 1)
	for _, p := range phones {
		p.awaitWithin(t, registered, 2*time.Minute)
	}
	someEnded := func() error {
		if slices.ContainsFunc(pairs, func(p pair) bool { return len(p.near.seen[ended])+len(p.far.seen[ended]) > 0 }) {
			return nil
		}
		return errors.New("none")
	}
	if eventually.Poll(10*time.Second, someEnded) == nil { // by then the S-CSCF has asked for each dialog
		t.Fatal("a call has ended by itself")
	}
	hangUpFar(t, pairs)
	s.awaitNoCalls(t, soak.HangTimeout)
}

// callsInBothDirections sets up a call to and from each program. The callee of a pair is near.
func (s *site) callsInBothDirections(t *testing.T) (pairs []pair, behindNAT []*phone) {
	for range 2 {
		behindNAT = append(behindNAT, s.linphone(t, "tls", s.Nodes[0].Service), s.jssip(t), s.baresip(t, "tcp"))
	}
	pairs = s.pairs(t, behindNAT...)
	for i := range len(pairs) / 2 {
		pairs[i].near, pairs[i].far = pairs[i].far, pairs[i].near
	}
	dial(pairs)
	answer(t, pairs)
	s.awaitStandbys(t)
	return pairs, behindNAT
}
