//go:build !race || soak

package sim

import (
	"context"
	"fmt"
	"strings"
	"time"

	"bellwether/controller/mesh"
)

// fault is something that happens to a healthy cluster, and ends.
type fault struct {
	name string
	lone bool // it can happen to a cluster of one node, too
	run  func(s *scene)
}

// scene is one fault as it happens.
type scene struct {
	*cluster
	name string
	a, b *node // drawn at random; they differ where there are three

	// everyCopy says that the fault hits every copy of a group at once. A call that is being
	// set up then has no promise: see docs/internals/replication.md.
	everyCopy bool
	// refuses says that new calls may be refused during the fault, so none is made.
	refuses bool
	// disturbed says that a change of the membership has a fault in its middle.
	disturbed bool
	// chain has the fault meet its parties, in place of the crowd.
	chain *chainStage
}

// suffer lets a fault happen, and ends the test if the fault costs more than it may.
func (c *cluster) suffer(f fault) {
	c.story.nextFault()
	order := c.random.Perm(c.nodes)
	s := &scene{cluster: c, name: f.name, a: c.all[order[0]], b: c.all[order[c.nodes-1]]}
	c.must(c.crowd.Settle(c.t.Context()))
	c.story.tell("%s: a is %v, b is %v, %v leads", f.name, s.a, s.b, c.leader())
	f.run(s)
	c.suffered++
	c.await("the cluster has recovered", c.healthy)
	c.endLoad(f.name)
}

// endLoad waits for the last calls of the load, and ends the test if any was lost.
func (c *cluster) endLoad(name string) {
	c.load.Wait()
	if failures := append(c.crowd.LoadFailures(), c.story.splitBrains()...); len(failures) > 0 {
		c.t.Fatalf("%s:\n%s", name, strings.Join(failures, "\n"))
	}
}

// upTo draws a time.
func (c *cluster) upTo(d time.Duration) time.Duration {
	return time.Duration(c.random.Int64N(int64(d)))
}

// judge sets up calls, lets a step of the fault happen under load, and asks the phones
// what it cost. bound is the longest outage allowed.
func (s *scene) judge(step string, bound time.Duration, do func()) {
	s.t.Helper()
	if s.chain != nil {
		s.story.tell("  %s", step)
		do()
		time.Sleep(bound)
		return
	}
	ctx, name := s.t.Context(), s.name+": "+step
	office := s.office.begin()
	if err := s.crowd.Prepare(ctx); err != nil {
		s.t.Fatalf("before %s: %v", name, err)
	}
	loading, stopLoad := context.WithCancel(ctx)
	defer stopLoad()
	if !s.refuses {
		s.load.Go(func() { s.crowd.Work(loading) })
	}
	term := s.story.raftTerm()
	var inFlight func() error
	var began time.Time
	v, err := s.crowd.Rehearse(ctx, name, func(context.Context) error {
		if s.nodes > mesh.SmallCluster {
			time.Sleep(time.Second) // the bounds are for paths that are no longer idle
		}
		time.Sleep(s.upTo(pace)) // any phase of the heartbeats
		office.dial(!s.everyCopy && !s.refuses)
		inFlight = s.inFlight.begin(!s.everyCopy && !s.refuses)
		s.story.tell("  %s", step)
		office.hangUpSoon()
		began = time.Now()
		do()
		return nil
	})
	stopLoad()
	s.must(err)
	s.story.tell("  outage %v", v.Outage.Round(time.Millisecond))
	if err := inFlight(); err != nil {
		v.Failures = append(v.Failures, err.Error())
	}
	speech, err := office.verdict()
	if err != nil {
		v.Failures = append(v.Failures, err.Error())
	}
	s.outages = append(s.outages, suffered{name, began, v.Outage})
	outages.add(fmt.Sprintf("%s (%d)", name, s.nodes), v, speech)
	if bound += s.allowance(s.story.raftTerm() - term); v.Outage > bound {
		v.Failures = append(v.Failures, fmt.Sprintf("the outage is %v, want at most %v", v.Outage, bound))
	}
	if most := bound + 500*ms; speech > most { // a re-INVITE may need a retransmission
		v.Failures = append(v.Failures, fmt.Sprintf("a message lacks %v of speech, want at most %v", speech, most))
	}
	v.Failures = append(v.Failures, streamFailures(v, bound)...)
	if v.Lost() {
		s.t.Fatalf("%s:\n%s", name, strings.Join(v.Failures, "\n"))
	}
}

// allowance is what chance adds to the bound of a step, during which
// Raft went through so many terms.
func (s *scene) allowance(terms int) (d time.Duration) {
	// A split vote is repeated after up to 300 ms, and each further one after twice as long.
	for split := range min(terms-1, 3) {
		d += 300 * ms << split
	}
	return d
}

// noFailover fails the test if a worker is taken for dead while do runs.
func (s *scene) noFailover(do func()) {
	began := time.Now()
	do()
	log, err := s.all[0].admin.Audit(s.t.Context(), began)
	s.must(err)
	for _, e := range log.Entries {
		if e.What == "takeover" && e.Reason == "silent" || e.What == "unserve" {
			s.t.Fatalf("%s: no worker is down, but there is a %s of %s: %s", s.name, e.What, e.Target, e.Detail)
		}
	}
}
