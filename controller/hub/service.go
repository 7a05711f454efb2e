package hub

import (
	"context"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

// Service is what the active worker of a group has told this front.
type Service struct {
	Node     string
	Process  uint64
	Since    time.Time // when it announced the group
	Found    rpc.Held  // what the group had then
	Reported time.Time // of its last report
	Lost     int       // as in rpc.GroupLoad
}

// Services lists the groups whose active worker held a lease at its last report.
func (w *Hub) Services(st *state.State) map[state.GroupID]Service {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := map[state.GroupID]Service{}
	for _, pr := range w.conns {
		for _, l := range pr.load.Groups {
			if !l.Silent && !pr.ended && st.ActiveNode(l.Group) == pr.node && slices.Contains(pr.groups, l.Group) {
				out[l.Group] = Service{pr.node, pr.hello.Instance, pr.announced[l.Group], pr.found[l.Group], pr.reportedAt, l.Lost}
			}
		}
	}
	return out
}

// announce notes since when the process serves each of its groups.
func (pr *peer) announce(now time.Time) {
	since := make(map[uint32]time.Time, len(pr.groups))
	for _, g := range pr.groups {
		if since[g] = pr.announced[g]; since[g].IsZero() {
			since[g] = now
		}
	}
	pr.announced = since
}

// OnSample has fn called with each sample. Like the functions of OnYield and OnCall, it must be
// registered before Run and Accept, and must not block.
func (w *Hub) OnSample(fn func(api.Sample)) { w.sampled = fn }

// OnYield has fn called before this front asks for a group to be given up.
func (w *Hub) OnYield(fn func(state.GroupID)) { w.yielding = fn }

// OnCall has fn called before the handler that a method has.
func (w *Hub) OnCall(method string, fn func(Peer)) {
	if handle := w.handlers[method]; handle != nil {
		w.handlers[method] = func(ctx context.Context, from Peer, payload []byte) ([]byte, error) {
			fn(from)
			return handle(ctx, from, payload)
		}
	}
}
