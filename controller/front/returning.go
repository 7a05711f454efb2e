package front

import (
	"slices"
	"sync"
	"time"
)

const (
	// maxReturning is how many reconnecting phones may be between accept and registration. A node
	// that is too busy for the paced rate would otherwise pile up handshakes, and lose its lease.
	maxReturning = 100
	// returnWithin is how long one counts: a trunk never registers.
	returnWithin = 3 * time.Second
	returnPoll   = 10 * time.Millisecond
)

// returning are the connections of those phones.
type returning struct {
	mu  sync.Mutex
	all []arrival
}

type arrival struct {
	s  *stream
	at time.Time
}

func (r *returning) add(s *stream, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all = append(r.all, arrival{s, now})
}

// room is how many more there may be.
func (r *returning) room(now time.Time) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all = slices.DeleteFunc(r.all, func(a arrival) bool {
		return a.s.bound.Load() != 0 || now.Sub(a.at) >= returnWithin || a.s.over()
	})
	return max(0, maxReturning-len(r.all))
}

// awaitReturns counts a connection as returning, and delays the next accept until there is room.
func (f *Front) awaitReturns(s *stream) {
	r := &f.reconnects.returning
	for r.add(s, time.Now()); r.room(time.Now()) == 0 && f.ctx.Err() == nil; {
		time.Sleep(returnPoll)
	}
}
