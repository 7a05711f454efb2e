package ua

import (
	"context"
	"sync"
	"time"

	"github.com/emiago/sipgo/sip"
)

// maxTurn is how long a request holds up the next of its dialog. sipgo does not say when it
// has absorbed one, such as a retransmission.
const maxTurn = 100 * time.Millisecond

// arrivals restores the order of the requests in a dialog, each of which sipgo passes on in a
// goroutine of its own. One that is overtaken would be refused for its CSeq (RFC 3261 §12.2.2).
type arrivals struct {
	mu      sync.Mutex
	maxTurn time.Duration
	last    map[string]*turn // by Call-ID
	turns   map[*sip.Request]*turn
}

// turn is a request's place in its dialog.
type turn struct {
	before <-chan struct{} // nil: none is ahead
	over   <-chan struct{}
	end    func()
}

func newArrivals() *arrivals {
	return &arrivals{maxTurn: maxTurn, last: map[string]*turn{}, turns: map[*sip.Request]*turn{}}
}

// read takes each message in the goroutine that has read it.
func (a *arrivals) read(m sip.Message) {
	r, ok := m.(*sip.Request)
	if !ok || r.CallID() == nil || r.To() == nil || !r.To().Params.Has("tag") {
		return
	}
	callID := r.CallID().Value()
	a.mu.Lock()
	defer a.mu.Unlock()
	ctx, end := context.WithTimeout(context.Background(), a.maxTurn)
	t := &turn{over: ctx.Done(), end: end}
	if last := a.last[callID]; last != nil {
		t.before = last.over
	}
	a.last[callID], a.turns[r] = t, t
	context.AfterFunc(ctx, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		delete(a.turns, r)
		if a.last[callID] == t {
			delete(a.last, callID)
		}
	})
}

// await returns when it is a request's turn, which lasts until end is called.
func (a *arrivals) await(r *sip.Request) (end func()) {
	a.mu.Lock()
	t := a.turns[r]
	a.mu.Unlock()
	if t == nil {
		return func() {}
	}
	if t.before != nil {
		<-t.before
	}
	return t.end
}
