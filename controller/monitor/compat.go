package monitor

import (
	"fmt"
	"maps"
	"sync"
	"time"

	"bellwether/controller/fitness"
	"bellwether/controller/link/rpc"
	"bellwether/controller/monitor/alarm"
)

// A front of 0.2.0 reports no fitness, only an address that it cannot serve.

const maxTroubles = 64 // nodes

// troubles are what other nodes say that they cannot do. The zero value has none.
type troubles struct {
	mu   sync.Mutex
	said map[string]trouble // by node
}

type trouble struct {
	address string
	at      time.Time
}

func (t *troubles) note(node string, m rpc.TroubleMsg, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.said == nil {
		t.said = map[string]trouble{}
	}
	if _, known := t.said[node]; known || len(t.said) < maxTroubles {
		t.said[node] = trouble{m.Address, now}
	}
}

// addresses tells which nodes cannot serve a service address, and why.
func (t *troubles) addresses(now time.Time) map[string]string {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.said, func(_ string, s trouble) bool { return now.Sub(s.at) > troubleFor })
	out := map[string]string{}
	for node, s := range t.said {
		out[node] = s.address
	}
	return out
}

// addressTroubles is what is wrong with the addresses of such fronts.
func (mon *Monitor) addressTroubles(now time.Time) map[string]string {
	out := mon.troubles.addresses(now)
	for node := range mon.fronts.recent(now) {
		delete(out, node)
	}
	return out
}

func (mon *Monitor) tellTrouble() {
	if why := mon.cfg.Addresses.Trouble(); why != "" {
		mon.cfg.Hub.TellFronts(rpc.Trouble, rpc.Encode(rpc.TroubleMsg{Address: why}))
	}
}

// oldDiskReport returns what a worker process of 0.2.0 says of its disk.
func oldDiskReport(node string, m rpc.LoadMsg) fitness.Report {
	report := func(level fitness.Level, d alarm.Definition, format, detail string) fitness.Report {
		return fitness.Report{Findings: []fitness.Finding{{Part: fitness.Disk, Level: level, Code: d.Code, Text: fmt.Sprintf(format, node, detail)}}}
	}
	switch {
	case m.Fitness.Level(fitness.Disk) != fitness.OK:
	case m.DiskFull != "":
		return report(fitness.Degraded, alarm.DiskFull, "the disk of node %s is full (%s)", m.DiskFull)
	case m.StoreError != "":
		return report(fitness.Degraded, alarm.StoreFailed, "the journal of node %s cannot be written: %s", m.StoreError)
	case m.DiskLow != "":
		return report(fitness.Warning, alarm.DiskLow, "the disk of node %s is nearly full (%s)", m.DiskLow)
	}
	return fitness.Report{}
}
