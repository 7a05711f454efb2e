package scscf

import (
	"strconv"
	"strings"
	"sync"
	"time"

	"bellwether/cscf/sipmsg"
)

const (
	serverDownAfter   = 3                // failed requests in a row
	serverFailureLife = 10 * time.Minute // after a server's last failure
	maxFailingServers = 64
)

// serverHealth tracks the application servers that fail, for an alarm. Routing does not
// depend on it. The zero value is ready, and safe for concurrent use.
type serverHealth struct {
	mu      sync.Mutex
	failing map[string]serverFailures // by host and port
}

type serverFailures struct {
	count int
	last  time.Time
	cause string
}

// recordServerResult notes the outcome of a request to a server; a nil cause is a success.
// The built-in media server has the alarms of a worker instead.
func (c *CSCF) recordServerResult(server string, cause error) {
	u, err := sipmsg.ParseURI(server)
	if err != nil || c.isMediaServer(u) {
		return
	}
	host := u.Host
	if u.Port != 0 {
		host += ":" + strconv.Itoa(u.Port)
	}
	c.servers.record(host, cause)
}

func (h *serverHealth) record(host string, cause error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch f, known := h.failing[host]; {
	case cause == nil:
		delete(h.failing, host)
	case known || len(h.failing) < maxFailingServers:
		if h.failing == nil {
			h.failing = make(map[string]serverFailures)
		}
		h.failing[strings.Clone(host)] = serverFailures{f.count + 1, time.Now(), cause.Error()}
	}
}

// down returns the last cause of each server that is down, and forgets old failures.
func (h *serverHealth) down() map[string]string {
	h.mu.Lock()
	defer h.mu.Unlock()
	causes := make(map[string]string)
	for host, f := range h.failing {
		if time.Since(f.last) >= serverFailureLife {
			delete(h.failing, host)
		} else if f.count >= serverDownAfter {
			causes[host] = f.cause
		}
	}
	return causes
}
