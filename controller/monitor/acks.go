package monitor

import (
	"context"
	"iter"
	"maps"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/hub"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
)

const (
	// ackFor is how long an acknowledgement outlives its alarm: a warning that comes
	// and goes need not be acknowledged each time. What is critical is news each time.
	ackFor       = time.Minute
	ackLookEvery = 2 * time.Second
)

// ended are the acknowledged alarms that are over, by key, and since when.
type ended map[string]time.Time

// see returns the keys whose alarms have been over for ackFor, or are critical, so
// that the next one of that key is news again. It leaves out those that are about
// nodes of others.
func (e ended) see(acks iter.Seq[state.AckAlarm], there []api.Alarm, ours func(node string) bool, now time.Time) (over []string) {
	acked := map[string]bool{}
	for a := range acks {
		acked[a.Key] = ours(a.Key[strings.LastIndexByte(a.Key, '@')+1:])
	}
	for _, al := range there {
		delete(acked, al.Key)
	}
	maps.DeleteFunc(e, func(key string, _ time.Time) bool { return !acked[key] })
	for key, ours := range acked {
		if !ours {
			continue
		}
		if _, ok := e[key]; !ok {
			e[key] = now
		}
		code, _, _ := strings.Cut(key, ":")
		if d, _ := alarm.Find(code); d.Severity == alarm.Critical || now.Sub(e[key]) >= ackFor {
			over = append(over, key)
		}
	}
	return over
}

// endAcks takes acknowledgements back whose alarms are over. The node that an
// alarm is about does, since some alarms are seen only there, and the leader for
// one that is away.
func (mon *Monitor) endAcks(ctx context.Context) {
	e := ended{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-cadence.After(ackLookEvery):
		}
		own := mon.cfg.Node
		leader, _ := mon.cfg.Controller.Leader()
		up, now := mon.cfg.Hub.Picture().Nodes, time.Now()
		there := mon.alarms.current(now)
		for i := range there {
			there[i].Key = alarm.Key(there[i])
		}
		ours := func(node string) bool { return node == own || leader == own && !up[node] }
		for _, key := range e.see(mon.cfg.Controller.State().Acks(), there, ours, now) {
			pctx, cancel := context.WithTimeout(ctx, hub.ProposeTimeout)
			_, err := mon.cfg.Controller.Propose(pctx, state.Command{AckAlarm: &state.AckAlarm{Key: key}})
			cancel()
			if err != nil {
				mon.cfg.Log.Warn("clear the acknowledgement of a cleared alarm", "key", key, "err", err) // it is tried again
			}
		}
	}
}
