package monitor

import (
	"context"
	"sync"
	"time"

	"bellwether/controller/consensus"
	"bellwether/controller/failover/membership"
	"bellwether/controller/hub"
	"bellwether/controller/monitor/incident"
	"bellwether/controller/state"
)

// succession is what this front knows of the leaders.
type succession struct {
	mu   sync.Mutex
	next incident.Lead // if it were elected now
	lead *incident.Lead
}

// leading is for Controller.WhileLeading.
func (s *succession) leading(ctx context.Context, self string, l consensus.Leadership, tookOver bool) {
	s.mu.Lock()
	lead := s.next
	if tookOver && lead.Previous == "" {
		l.Contact = time.Time{} // Raft counts the takeover as one
	}
	if lead.Elected = l.Elected; !l.Contact.IsZero() && (lead.Previous != self || l.Contact.After(lead.Vacant)) {
		if lead.Vacant = l.Contact; lead.Previous == "" { // it led for less than a sample
			lead.Previous = "?"
		}
	}
	s.lead = &lead
	s.mu.Unlock()
	<-ctx.Done()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lead, s.next = nil, incident.Lead{Previous: self, Vacant: time.Now()}
}

// see notes who leads, and returns this front's leadership, if any.
func (s *succession) see(self, leader string) *incident.Lead {
	s.mu.Lock()
	defer s.mu.Unlock()
	if leader != "" && leader != self {
		s.next.Previous = leader
	}
	return s.lead
}

// record adds each sample to the archives and follows the incidents, until ctx ends.
func (mon *Monitor) record(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctl, self := mon.cfg.Controller, mon.cfg.Node
	leaders := &succession{next: mon.history.load()}
	if !leaders.next.Vacant.IsZero() {
		mon.timeline.note(self, func(n *nodeEvents) { n.down, n.planned = time.Now(), leaders.next.Stop != "" })
	}
	changes := make(chan []state.Incident)
	wg.Go(func() { mon.history.keep(ctx) })
	wg.Go(func() { mon.watchFront(ctx) })
	wg.Go(func() { mon.commitIncidents(ctx, changes) })
	wg.Go(func() {
		ctl.WhileLeading(ctx, func(ctx context.Context, l consensus.Leadership) {
			peer, _ := membership.Peer(ctl.Membership().Get(), self)
			leaders.leading(ctx, self, l, ctl.Fenced(peer.Name))
		})
	})
	var tracker incident.Tracker
	for {
		select {
		case <-ctx.Done():
			return
		case sample := <-mon.samples:
			mon.readFront() // after a stall, before anything is judged
			st, now := ctl.State(), time.Now()
			mon.observe(st, now)
			leader, led := ctl.Leader()
			v := mon.timeline.view(st, now)
			v.Services, v.Renewed, v.Lead = mon.cfg.Hub.Services(st), mon.cfg.Renewed(), leaders.see(self, leader)
			if own := v.Nodes[self]; own.Stop != "" && !own.Back {
				v.Lead = nil // the next leader records it
			}
			mon.history.add(sample, v, led)
			if changed := tracker.Step(v); len(changed) > 0 {
				select {
				case changes <- changed:
				default: // a commit is under way
				}
			}
		}
	}
}

func lacksService(v incident.View) bool {
	for g := range v.State.Groups() {
		if _, served := v.Services[g.ID]; !served && g.Kind.Is(state.Replicated) {
			return true
		}
	}
	return false
}

func (mon *Monitor) commitIncidents(ctx context.Context, changes <-chan []state.Incident) {
	for {
		select {
		case <-ctx.Done():
			return
		case changed := <-changes:
			cmds := make([]state.Command, len(changed))
			for i := range changed {
				cmds[i].PutIncident = &changed[i]
			}
			within, cancel := context.WithTimeout(ctx, hub.ProposeTimeout)
			if _, err := mon.cfg.Controller.CommitHere(within, cmds); err != nil {
				mon.cfg.Log.Debug("record an incident", "err", err) // the next step has it again
			}
			cancel()
		}
	}
}
