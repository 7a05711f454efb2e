package monitor

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/monitor/alarm"
)

// addressAlarms holds the alarms that only one node can detect: those of its probes and of
// its hook. Every front needs them, since any front answers the admin API.
type addressAlarms struct {
	mu      sync.Mutex
	reports map[string]addressReport // by sender
}

type addressReport struct {
	alarms   []rpc.KnownAlarm
	received time.Time
}

func (a *addressAlarms) set(sender string, alarms []rpc.KnownAlarm, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.reports == nil {
		a.reports = map[string]addressReport{}
	}
	a.reports[sender] = addressReport{alarms, now}
}

// list returns the alarms of the recent reports, in the same order on every node.
func (a *addressAlarms) list(now time.Time) (out []api.Alarm) {
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(a.reports, func(_ string, r addressReport) bool { return now.Sub(r.received) > troubleFor })
	for _, sender := range slices.Sorted(maps.Keys(a.reports)) {
		for _, k := range a.reports[sender].alarms {
			if d, ok := alarm.Find(k.Code); ok {
				_, subject, _ := strings.Cut(k.Code, ":")
				out = append(out, d.Alarm(subject, k.Node, k.Text))
			}
		}
	}
	return out
}

// ownAddressAlarms returns the alarms of this node's probes, hook and backups.
func (mon *Monitor) ownAddressAlarms() (out []rpc.KnownAlarm) {
	self := mon.cfg.Node
	alarms := mon.unreachable(time.Now())
	if cause := mon.cfg.HookFailure(); cause != "" {
		alarms = append(alarms, alarm.AddressHookFailed.Alarm(self, self, "node "+self+": "+cause))
	}
	if cause := mon.cfg.Addresses.ProbeFailure(); cause != "" {
		alarms = append(alarms, alarm.ReconnectDelayed.Alarm(self, self, "node "+self+": phones may reconnect late after a failover: "+cause))
	}
	if mon.cfg.OwnAlarms != nil {
		alarms = append(alarms, mon.cfg.OwnAlarms()...)
	}
	for _, al := range alarms {
		out = append(out, rpc.KnownAlarm{Code: al.Code, Node: al.Node, Text: al.Text})
	}
	return out
}
