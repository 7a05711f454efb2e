package workerproc

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/eventrouter"
)

const (
	maxHeld      = 1000    // messages that a group which is being given up holds
	maxHeldBytes = 4 << 20 // of them
	// resumeAfter is how long a takeover may take to be committed after the
	// group was given up for it.
	resumeAfter = time.Second
	resumeAgain = 100 * time.Millisecond
	yieldWithin = 3 * time.Second // for the standby to hold everything
)

// How much of its events an engine holds back.
const (
	holdNothing int32 = iota
	holdMessages
	holdAll
)

// held is what an engine holds back while its group is given up.
type held struct {
	mode atomic.Int32 // written with mu held

	mu     sync.Mutex
	events []heldEvent
	msgs   int
	bytes  int
}

type heldEvent struct {
	shard int
	event
}

// take holds an event back, if the mode says so. What it cannot hold, the
// oldest message, is lost as a datagram would be.
func (h *held) take(shard int, e event) bool {
	if h.mode.Load() == holdNothing || e.now {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	mode := h.mode.Load()
	if mode == holdNothing || mode == holdMessages && e.msg == nil {
		return false
	}
	h.events = append(h.events, heldEvent{shard, e})
	if e.msg == nil {
		return true
	}
	h.msgs++
	h.bytes += e.size()
	for i := 0; i < len(h.events) && (h.msgs > maxHeld || h.bytes > maxHeldBytes); i++ {
		if old := &h.events[i].event; old.msg != nil {
			h.msgs, h.bytes = h.msgs-1, h.bytes-old.size()
			e.eng.p.count("held_too_much")
			*old = event{}
		}
	}
	return true
}

// set changes the mode, and returns what was held if nothing is held from now on.
func (h *held) set(mode int32) (out []heldEvent) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mode.Store(mode)
	if mode == holdNothing {
		out, h.events, h.msgs, h.bytes = h.events, nil, 0, 0
	}
	return out
}

// yield lets go of a group: nothing of it happens here from some moment on, and
// the standby holds everything that happened before. Until it ends well,
// nothing is promised, and after an error the group is served on.
func (p *Process) yield(ctx context.Context, m rpc.YieldMsg) (rpc.YieldReply, error) {
	e := p.engine(m.Group)
	if e == nil || e.epoch.Load() != m.Epoch || !e.speaks() {
		return rpc.YieldReply{}, fmt.Errorf("yield group %d: it is not served here in epoch %d", m.Group, m.Epoch)
	}
	if !e.yielding.CompareAndSwap(false, true) {
		return rpc.YieldReply{}, fmt.Errorf("yield group %d: a handover is already in progress", m.Group)
	}
	ctx, cancel := context.WithTimeout(ctx, yieldWithin)
	defer cancel()
	// First what is under way ends, such as an answer that waits for its record;
	// then everything stands still, and what that left behind is copied.
	for _, mode := range []int32{holdMessages, holdAll} {
		e.held.set(mode)
		err := p.pass(ctx, e)
		if err == nil {
			err = p.flush(ctx, e.group)
		}
		if err == nil && e.epoch.Load() != m.Epoch { // nobody else would let go of what is held
			err = errDeposed
		}
		if err != nil {
			p.resume(e)
			return rpc.YieldReply{}, fmt.Errorf("yield group %d: %w", m.Group, err)
		}
	}
	p.log.Info("group yielded", "group", m.Group, "worker", e.workerID, "epoch", m.Epoch)
	go p.takeBack(m.Group, e.workerID, m.Epoch, "the group was yielded, but no takeover followed")
	return rpc.YieldReply{Held: e.holding(), Process: p.instance}, nil
}

// pass waits until each shard has handled what was put into it before.
func (p *Process) pass(ctx context.Context, e *engine) error {
	var left atomic.Int64
	left.Store(eventrouter.Shards)
	done := make(chan struct{})
	for shard := range eventrouter.Shards {
		p.router.Post(shard, event{eng: e, now: true, fn: func() {
			if left.Add(-1) == 0 {
				close(done)
			}
		}})
	}
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait for requests in flight: %w", ctx.Err())
	}
}

// flush waits until the standby of a group holds everything put before.
func (p *Process) flush(ctx context.Context, g state.Group) error {
	if !g.Kind.Is(state.Replicated) {
		return nil
	}
	done := make(chan error, 1)
	p.store.Flush(g.ID, func(err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("wait for the standby: %w", ctx.Err())
	}
}

// resume goes on with a group that was to be given up.
func (p *Process) resume(e *engine) {
	for _, h := range e.held.set(holdNothing) {
		if h.eng != nil {
			p.router.Post(h.shard, h.event)
		}
	}
	e.yielding.Store(false)
}

// deposed takes a standby's word that a group has a later epoch. If the cluster state never gets
// that, the standby has it from another state, as after a snapshot.
func (p *Process) deposed(group uint32, epoch uint64) {
	if g, _ := p.State().Group(group); g.Epoch == epoch { // its engine may not have started
		p.takeBack(group, g.Serving, epoch, "the standby has an epoch that the cluster state lacks")
	}
}

// takeBack waits for the takeover that a group was given up for. If none is
// committed, it goes on with the group, in an epoch of its own: whoever still
// wants to commit that takeover is refused.
func (p *Process) takeBack(group uint32, worker string, epoch uint64, evidence string) {
	ctx, cancel := context.WithTimeout(p.ctx, resumeAfter)
	for p.epoch(group) == epoch && p.state.await(ctx, p.State().Index()+1) == nil {
	}
	cancel()
	id, log := "", rate.Sometimes{Interval: 10 * time.Second}
	for p.ctx.Err() == nil && p.epoch(group) == epoch {
		ctx, cancel := context.WithTimeout(p.ctx, commitWithin)
		cmd := state.Command{RequestID: id, Takeover: &state.Takeover{
			Group: group, From: worker, To: worker, Epoch: epoch, Reason: state.Resume,
			Evidence: evidence, At: time.Now().UnixMilli(),
		}}
		_, err := p.propose(ctx, cmd)
		cancel()
		if err != nil && p.ctx.Err() == nil {
			log.Do(func() { p.log.Warn("resume a group", "group", group, "err", err) })
			select {
			case <-p.ctx.Done():
			case <-time.After(resumeAgain):
			}
		}
	}
}

// epoch is that of a group in the copy of the state; 0: there is no such group.
func (p *Process) epoch(group uint32) uint64 {
	g, _ := p.State().Group(group)
	return g.Epoch
}

// handOver gives what an engine held to whoever serves its group now. What only
// the engine can do is done: its timers and callbacks end what they must, and
// nothing of it leaves.
func (p *Process) handOver(e *engine) {
	for _, h := range e.held.set(holdNothing) {
		switch {
		case h.fn != nil:
			p.router.Post(h.shard, h.event)
		case h.msg != nil:
			p.passOn(e.group.ID, e.entry, h.event)
		}
	}
}

// passOn sends a message that reached the wrong worker process to the front
// that is nearest to the right one.
func (p *Process) passOn(group uint32, entry byte, m event) {
	f := p.links.toward(group)
	if f == nil {
		p.count("front_unreachable")
		return
	}
	if m.raw == nil {
		m.raw = m.msg.Bytes()
	}
	b := rpc.Encode(rpc.PassOnMsg{SIP: link.SIP{
		To: group, From: m.from.Group, Entry: entry, Flow: m.from.Flow, Raw: m.raw,
	}})
	if f.Notify(rpc.PassOn, b) != nil {
		p.count("link_full")
	}
}
