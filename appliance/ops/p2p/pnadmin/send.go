package pnadmin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/monitor/notify"
	"bellwether/ha/chord"
)

// changedService tells a PN that alarms of the ring may follow from a change at the caller. The name is on the wire.
const changedService = "report.changed"

// followInterval is how often a PN surveys the ring while it follows a change.
const followInterval = 10 * time.Second

// sending is what the surveys and the sender of alarms share.
type sending struct {
	mu         sync.Mutex
	duty       duty
	conditions []string  // the codes of the last survey, also of those that are no alarms yet
	until      time.Time // the ring's alarms may change without a further cause
}

func (g *sending) changed() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.until = time.Now().Add(followFor)
}

func (g *sending) now() (d duty, changing bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.duty, time.Now().Before(g.until) || len(g.duty.due) > 0
}

func (g *sending) reset() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.duty = duty{}
}

// surveyed takes the result of a survey.
func (g *sending) surveyed(ring api.Ring, conditions, ofRing []api.Alarm, reports map[string]report) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now, codes := time.Now(), codesOf(conditions)
	if !slices.Equal(codes, g.conditions) {
		g.conditions, g.until = codes, now.Add(followFor)
	}
	g.duty = g.duty.after(ring, ofRing, reports, now)
}

func codesOf(alarms []api.Alarm) (codes []string) {
	for _, a := range alarms {
		codes = append(codes, a.Code)
	}
	return slices.Sorted(slices.Values(codes))
}

func (s *Source) targets() targets {
	st, _ := s.pn.Directory.DialPlan()
	return targetsOf(st)
}

// sendAlarms sends alarms until ctx ends. A new target gets those that hold.
func (s *Source) sendAlarms(ctx context.Context) {
	for cadence.Sleep(ctx, time.Second) {
		if to := s.targets(); to != (targets{}) {
			s.sending.reset()
			s.sendTo(ctx, to)
		}
	}
}

// sendTo sends alarms until the targets change. It asks other PNs only after a change.
func (s *Source) sendTo(ctx context.Context, to targets) {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	sender := notify.New(s.cfg.Self, notify.Targets(s.cfg.Machine, s.cfg.Self, to.webhook, to.syslog), s.cfg.Log)
	wg.Go(func() { sender.Run(ctx) })
	var last causes
	for surveyed := (time.Time{}); s.targets() == to && ctx.Err() == nil; cadence.Sleep(ctx, time.Second) {
		now := time.Now()
		own, names := s.ownAlarms(now), s.pn.Directory.Names()
		seen := s.causes(own, names)
		if seen != last {
			s.sending.changed()
		}
		if seen.own != last.own {
			wg.Go(func() { s.tellChanged(ctx) })
		}
		d, changing := s.sending.now()
		if seen.members != last.members || changing && d.follows() && now.Sub(surveyed) >= followInterval {
			s.survey.ask()
			surveyed = now
		}
		last = seen
		sender.See(s.cfg.Domain, withNames(slices.AppendSeq(own, maps.Values(d.sent)), names), s.cfg.Self, nil, now)
	}
}

// causes are what a PN sees by itself of the things from which the ring's alarms follow.
type causes struct {
	members   string
	own       string // which only this PN sees
	plan      uint64
	exposedCA string
}

func (s *Source) causes(own []api.Alarm, names api.PNNames) causes {
	_, down := s.pn.Peers.SuperNodes()
	plan, _ := s.pn.Directory.DialPlan()
	return causes{
		members: fmt.Sprint(slices.Sorted(maps.Keys(names)), slices.Sorted(slices.Values(down))),
		own:     fmt.Sprint(codesOf(own), s.pn.HasPhones()), plan: plan.Index(), exposedCA: s.cfg.ExposedCA(),
	}
}

func (s *Source) tellChanged(ctx context.Context) {
	up, _ := s.pn.Peers.SuperNodes()
	var wg sync.WaitGroup
	for _, peer := range up {
		wg.Go(func() { _, _ = s.pn.Peers.Ask(ctx, peer, changedService, nil) }) // one that is cut off sees that as a change
	}
	wg.Wait()
}

func (s *Source) answerChanged(context.Context, chord.Peer, []byte) ([]byte, error) {
	s.sending.changed()
	return nil, nil
}
