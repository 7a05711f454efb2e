package deadend

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

const (
	// watchInterval is how often a Watch compares the facts with those of its last result.
	watchInterval = 5 * time.Second
	// menuRounds is after how many intervals it reads the menus again, which another node may have changed.
	menuRounds = 12
	// maxBusyRounds is for how many intervals it waits for the end of a bulk change.
	maxBusyRounds = 12
	menuTimeout   = 2 * time.Second // for all menus
)

// Watch keeps the result of a cluster or a ring. Its methods may be called from any goroutine.
type Watch struct {
	// DialPlan returns the current one.
	DialPlan func() (*state.State, dialplan.Network)
	// Menu asks the media server for the choices of an attendant.
	Menu func(ctx context.Context, identity string) (api.MenuChoices, error)
	// Full returns the identities of the full mailboxes, without waiting.
	Full func() []string

	mu   sync.Mutex // held while a result is computed, and never while a menu is read
	last atomic.Pointer[Result]
}

// Last returns the latest result without waiting; nil before the first.
func (w *Watch) Last() *Result { return w.last.Load() }

// Current returns the result of the current dial plan. Without readMenus it reads only those of new attendants.
func (w *Watch) Current(ctx context.Context, readMenus bool) *Result {
	read := w.readMenus(ctx, readMenus)
	w.mu.Lock()
	defer w.mu.Unlock()
	last, f := w.last.Load(), Facts{Menus: map[string]api.MenuChoices{}, Full: map[string]bool{}}
	f.State, f.Network = w.DialPlan()
	if last != nil {
		maps.Copy(f.Menus, last.facts.Menus)
	}
	maps.Copy(f.Menus, read)
	maps.DeleteFunc(f.Menus, func(identity string, _ api.MenuChoices) bool { return !f.State.UserServices(identity).Attendant })
	for _, identity := range w.Full() {
		f.Full[identity] = true
	}
	next := last.Update(f)
	w.last.Store(next)
	return next
}

// readMenus returns those of all attendants, or of the new ones. One that cannot be read stays as it
// was, and is without choices at first.
func (w *Watch) readMenus(ctx context.Context, all bool) map[string]api.MenuChoices {
	st, _ := w.DialPlan()
	if len(st.Trunks()) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, menuTimeout)
	defer cancel()
	read, last := map[string]api.MenuChoices{}, w.last.Load()
	for identity := range attendants(st, last) {
		known := last != nil && last.hasMenu(identity)
		if known && !all {
			continue
		}
		if menu, err := w.Menu(ctx, identity); err == nil || !known {
			read[identity] = menu
		}
	}
	return read
}

func (r *Result) hasMenu(identity string) bool {
	_, ok := r.facts.Menus[identity]
	return ok
}

// attendants returns those of a state. With an earlier result it need not pass all mailboxes.
func attendants(st *state.State, earlier *Result) map[string]bool {
	found, changes := map[string]bool{}, state.RoutingChanges{All: true}
	if earlier != nil {
		changes = st.RoutingChangesSince(earlier.facts.State)
	}
	if changes.All {
		for identity, u := range st.AllServices() {
			if u.Attendant {
				found[identity] = true
			}
		}
		return found
	}
	for identity := range earlier.facts.Menus {
		changes.Identities = append(changes.Identities, identity)
	}
	for _, identity := range changes.Identities {
		if st.UserServices(identity).Attendant {
			found[identity] = true
		}
	}
	return found
}

// Run keeps Last up to date until ctx ends.
func (w *Watch) Run(ctx context.Context) {
	previous, _ := w.DialPlan()
	for round, busy := 0, 0; cadence.Sleep(ctx, watchInterval); {
		st, _ := w.DialPlan()
		bulk := st.RoutingChangesSince(previous).All
		previous = st
		if bulk && busy < maxBusyRounds {
			busy++
			continue
		}
		w.Current(ctx, round%menuRounds == 0)
		round, busy = round+1, 0
	}
}
