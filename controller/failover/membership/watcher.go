package membership

import (
	"context"
	"slices"
	"sync/atomic"

	"bellwether/controller/mesh"
	"bellwether/controller/state"
)

// Watcher holds the membership that a process knows. It is safe for concurrent use.
type Watcher struct{ current atomic.Pointer[version] }

type version struct {
	state.Membership
	replaced chan struct{}
}

// NewWatcher returns a Watcher that holds m.
func NewWatcher(m state.Membership) *Watcher {
	w := new(Watcher)
	w.current.Store(&version{m, make(chan struct{})})
	return w
}

// Get returns the membership.
func (w *Watcher) Get() state.Membership { return w.current.Load().Membership }

// Has reports whether a node is a member, in any status.
func (w *Watcher) Has(name string) bool {
	_, ok := w.Get().Member(name)
	return ok
}

// Set replaces the membership.
func (w *Watcher) Set(m state.Membership) {
	close(w.current.Swap(&version{m, make(chan struct{})}).replaced)
}

// Wait returns when ok holds for the membership, or ctx ends.
func (w *Watcher) Wait(ctx context.Context, ok func(state.Membership) bool) error {
	for v := w.current.Load(); !ok(v.Membership); v = w.current.Load() {
		select {
		case <-v.replaced:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// Each runs fn in one goroutine for each member but self, until ctx ends. The context of a call
// ends when its member is deleted or changes its address. Calls for one name never overlap.
func (w *Watcher) Each(ctx context.Context, self string, fn func(context.Context, mesh.Member)) {
	running := map[mesh.Member]func(){}
	_ = w.Wait(ctx, func(m state.Membership) bool { // ends only with ctx
		members := MeshMembers(m)
		for member, stop := range running {
			if !slices.Contains(members, member) {
				stop()
				delete(running, member)
			}
		}
		for _, member := range members {
			if member.Name == self || running[member] != nil {
				continue
			}
			ctx, cancel := context.WithCancel(ctx)
			done := make(chan struct{})
			running[member] = func() { cancel(); <-done }
			go func() {
				defer close(done)
				fn(ctx, member)
			}()
		}
		return false
	})
	for _, stop := range running {
		stop()
	}
}

// MeshMembers lists the cluster ports of the members.
func MeshMembers(m state.Membership) []mesh.Member {
	members := make([]mesh.Member, len(m.Members))
	for i, member := range m.Members {
		members[i] = mesh.Member{Name: member.Name, Addr: member.Addr}
	}
	return members
}
