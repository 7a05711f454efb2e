package codec

import (
	"runtime"
	"strings"
	"sync"
)

// Core is the cost of all of a processor's time.
const Core = 1000

// Cost returns the share of a Core that is set aside for encoding and decoding one call.
func Cost(name string) int {
	switch strings.ToLower(name) {
	case "opus":
		return Core / 70
	case "amr":
		return Core / 40
	case "amr-wb":
		return Core / 20
	case "g722":
		return Core / 200
	}
	return 0
}

// Budget admits calls by the Cost of their codecs. It is safe for concurrent use. A nil Budget
// admits all.
type Budget struct {
	Limit int

	mu    sync.Mutex
	spent int
}

// ProcessBudget leaves half of the processors to other work.
var ProcessBudget = &Budget{Limit: runtime.GOMAXPROCS(0) * Core / 2}

// Share is what one call has of a Budget. It is safe for concurrent use.
type Share struct {
	Budget *Budget
	cost   int
	closed bool
}

// Take changes the call's codec, unless that exceeds the budget.
func (s *Share) Take(name string) bool { return s.change(Cost(name), false) }

// Force changes the codec of a call that cannot be refused any more.
func (s *Share) Force(name string) { s.change(Cost(name), true) }

// Close gives the share back. Later changes, which may race with the end of a call, cost nothing.
func (s *Share) Close() {
	if b := s.Budget; b != nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.spent, s.cost, s.closed = b.spent-s.cost, 0, true
	}
}

func (s *Share) change(cost int, force bool) bool {
	b := s.Budget
	if b == nil {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	more := cost - s.cost
	if s.closed || !force && more > 0 && b.spent+more > b.Limit {
		return false
	}
	b.spent, s.cost = b.spent+more, cost
	return true
}
