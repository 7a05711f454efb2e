package monitor

import (
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/monitor/alarm"
)

const (
	hssRefusalEvent = "register_refused_by_hss"
	hssRefusalLasts = 10 * time.Minute
)

// hssRefusals watches the S-CSCFs' counts of users whom an outside HSS has stopped accepting.
type hssRefusals struct {
	mu     sync.Mutex
	counts map[string]uint64 // by node
	node   string            // whose count rose last
	rose   time.Time
}

// alarms takes the current reports. A node's first count may be old, and raises nothing.
func (h *hssRefusals) alarms(reports map[string]rpc.LoadMsg, now time.Time) []api.Alarm {
	h.mu.Lock()
	defer h.mu.Unlock()
	counts := make(map[string]uint64, len(reports))
	for node, r := range reports {
		for _, g := range r.Groups {
			counts[node] += g.Counters[hssRefusalEvent]
		}
		if before, known := h.counts[node]; known && counts[node] > before {
			h.node, h.rose = node, now
		}
	}
	if h.counts = counts; now.Sub(h.rose) > hssRefusalLasts {
		return nil
	}
	return []api.Alarm{alarm.HSSRefusesUser.Alarm("", h.node, "the outside HSS refuses a user that it had accepted")}
}
