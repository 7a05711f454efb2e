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
)

// sending has the duty, which the surveys renew and the sender of alarms reads.
type sending struct {
	mu   sync.Mutex
	to   targets // of duty
	duty duty
}

// dutyTo returns the duty towards some targets. New ones have been sent nothing.
func (g *sending) dutyTo(to targets) duty {
	g.mu.Lock()
	defer g.mu.Unlock()
	if to != g.to {
		return duty{}
	}
	return g.duty
}

func (s *Source) targets() targets {
	st, _ := s.pn.Directory.DialPlan()
	return targetsOf(st)
}

// renewDuty takes the result of a survey. Before a new alarm is sent, the PNs are asked whether one has sent it.
func (s *Source) renewDuty(ring api.Ring, ofRing []api.Alarm, reports map[string]report) {
	g, to := &s.sending, s.targets()
	var next duty
	last := g.dutyTo(to)
	if to != (targets{}) {
		next = last.after(ring, ofRing, reports, time.Now())
	}
	g.mu.Lock()
	g.to, g.duty = to, next
	g.mu.Unlock()
	if !slices.Equal(next.led, last.led) {
		s.survey.ask()
	}
}

// sendAlarms sends alarms until ctx ends. A new target gets those that hold.
func (s *Source) sendAlarms(ctx context.Context) {
	for cadence.Sleep(ctx, time.Second) {
		if to := s.targets(); to != (targets{}) {
			s.sendTo(ctx, to)
		}
	}
}

// sendTo sends alarms until the targets change. It has the ring surveyed as soon as a PN comes or goes.
func (s *Source) sendTo(ctx context.Context, to targets) {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	sender := notify.New(s.cfg.Self, notify.Targets(s.cfg.Machine, s.cfg.Self, to.webhook, to.syslog), s.cfg.Log)
	wg.Go(func() { sender.Run(ctx) })
	known := api.PNNames{} // also of the PNs that are gone, for the ends of their alarms
	for surveyed := ""; s.targets() == to && ctx.Err() == nil; cadence.Sleep(ctx, time.Second) {
		now, names := time.Now(), s.pn.Directory.Names()
		_, down := s.pn.Peers.SuperNodes()
		if members := fmt.Sprint(names, slices.Sorted(slices.Values(down))); members != surveyed {
			surveyed = members
			s.survey.ask()
		}
		maps.Copy(known, names)
		alarms := slices.AppendSeq(s.ownAlarms(now), maps.Values(s.sending.dutyTo(to).sent))
		sender.See(s.cfg.Domain, withNames(alarms, known), s.cfg.Self, nil, now)
	}
}
