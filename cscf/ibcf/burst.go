package ibcf

import (
	"strings"
	"sync"
	"time"

	"bellwether/cscf/ibcf/trunkstatus"
)

const (
	burstMinutes = int64(trunkstatus.BurstWindow / time.Minute)
	maxCallers   = 1000 // in a minute; the rest are counted together
)

// burstCounter counts calls by caller and minute. The zero value is ready.
type burstCounter struct {
	mu      sync.Mutex
	minutes [burstMinutes]struct {
		minute int64
		calls  map[string]int
	}
}

func (c *burstCounter) add(caller string, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	minute := now.Unix() / 60
	m := &c.minutes[minute%burstMinutes]
	if m.minute != minute || m.calls == nil {
		m.minute, m.calls = minute, make(map[string]int)
	}
	if m.calls[caller] == 0 && len(m.calls) >= maxCallers {
		caller = "others"
	}
	m.calls[strings.Clone(caller)]++
}

func (c *burstCounter) sum(now time.Time) map[string]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make(map[string]int)
	for _, m := range c.minutes {
		if now.Unix()/60-m.minute < burstMinutes {
			for caller, n := range m.calls {
				all[caller] += n
			}
		}
	}
	return all
}
