package backend

import (
	"context"
	"reflect"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

const (
	seeEvery    = 75 * time.Millisecond // while somebody watches: a change is seen within 100 ms
	figureEvery = time.Second           // for figures that always change
)

// board has the status that all watchers see. It is made once for all of them, and
// only while there are any.
type board struct {
	woken chan struct{} // capacity 1: somebody watches

	mu       sync.Mutex
	watchers int
	shown    *api.Status   // nil: none since nobody watched
	changed  chan struct{} // closed when another one is shown
}

func newBoard() *board { return &board{woken: make(chan struct{}, 1), changed: make(chan struct{})} }

// join counts one more watcher until leave is called.
func (b *board) join() (leave func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.watchers++
	select {
	case b.woken <- struct{}{}:
	default:
	}
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.watchers--; b.watchers == 0 {
			b.shown = nil
		}
	}
}

func (b *board) current() (shown *api.Status, changed <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.shown, b.changed
}

// watched reports whether anybody is there who sees what is shown.
func (b *board) watched() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.watchers > 0
}

func (b *board) show(st *api.Status) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.watchers == 0 {
		return
	}
	b.shown = st
	close(b.changed)
	b.changed = make(chan struct{})
}

// pulse is another one when something happened that watchers are to see at once. It
// costs next to nothing, a status does not.
type pulse struct {
	state  *state.State
	leader string
	stirs  uint64 // links and alarms that came or went
}

func (s *Backend) pulse() pulse {
	leader, _ := s.cfg.Controller.Leader()
	return pulse{s.cfg.Controller.State(), leader, s.cfg.Hub.Revision()}
}

// run looks at the status until ctx ends, when the pulse is another one and once a
// second. What has changed is shown at once, and all of it each second, changed or
// not: who hears nothing for longer knows that the node is in trouble.
func (b *board) run(ctx context.Context, feel func() pulse, look func() api.Status) {
	tick := time.NewTicker(seeEvery)
	defer tick.Stop()
	var plain api.Status // outline of what is shown
	var last pulse
	var figured time.Time
	for {
		if b.watched() {
			now, m := time.Now(), feel()
			due := now.Sub(figured) >= figureEvery
			if shown, _ := b.current(); shown == nil || m != last || due {
				st := look()
				if next := outline(st); shown == nil || due || !reflect.DeepEqual(next, plain) {
					plain = next
					b.show(&st)
				}
				if last = m; due {
					figured = now
				}
			}
			select {
			case <-ctx.Done():
				return
			case <-b.woken:
			case <-tick.C:
			}
			continue
		}
		select {
		case <-ctx.Done():
			return
		case <-b.woken:
		}
	}
}

// outline is a status without what changes all the time.
func outline(st api.Status) api.Status {
	st.Users, st.Calls, st.Refused, st.Received, st.Bans = 0, 0, nil, 0, 0
	st.Traffic, st.Rates, st.Spread, st.Backlog = api.Traffic{}, api.Rates{}, nil, nil
	nodes := make([]api.Node, len(st.Nodes))
	for i, n := range st.Nodes {
		n.CPU, n.Memory, n.Router = 0, 0, nil
		nodes[i] = n
	}
	workers := make([]api.Worker, len(st.Workers))
	for i, w := range st.Workers {
		w.Users, w.Calls, w.Load, w.Lag, w.Traffic = 0, nil, 0, 0, api.Traffic{}
		workers[i] = w
	}
	st.Nodes, st.Workers = nodes, workers
	return st
}

// Watch tells each status that is shown; of several that come while send blocks,
// the last.
func (s *Backend) Watch(ctx context.Context, send func(api.Event) error) error {
	defer s.board.join()()
	var last *api.Status
	for {
		st, changed := s.board.current()
		if st != nil && st != last {
			last = st
			if err := send(api.Event{Type: "status", Time: time.Now(), Status: st}); err != nil {
				return err
			}
			continue
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
}
