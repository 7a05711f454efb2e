package mwi

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/service/notifier/document"
)

// Replica is an S-CSCF group's copy of the summaries. It is safe for concurrent use, and holds no
// lock while it calls Changed and Loaded.
type Replica struct {
	State   func() *state.State
	After   func(time.Duration, func()) (stop func())
	Changed func(mailbox string) // its summary differs, or that of a mailbox of which it is a member
	Loaded  func()               // the first copy is complete

	mu           sync.Mutex
	summaries    map[string]entry // nil before the first copy
	copying      map[string]entry // of a new session; nil once that is complete
	session, seq uint64
	unlisted     map[string]bool // mailboxes with messages that the cluster state does not list yet
	stopTick     func()          // nil: no tick is due
	stopped      bool
}

// Summary returns that of a mailbox; false before the first copy.
func (r *Replica) Summary(mailbox string) (document.Summary, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.summaries[mailbox].Summary, r.summaries != nil
}

// Members returns those of a mailbox; false before the first copy.
func (r *Replica) Members(mailbox string) ([]string, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.summaries[mailbox].members(), r.summaries != nil
}

// Queries implements role.Responder.
func (r *Replica) Queries() role.Handlers { return role.Handlers{role.Handle(Query, r.receive)} }

func (r *Replica) receive(_ context.Context, u update) (role.None, error) {
	changed, first, err := r.apply(u)
	if r.announce(changed); first {
		r.Loaded()
	}
	return role.None{}, err
}

// apply returns the mailboxes that an update changes, and whether it completes the first copy.
func (r *Replica) apply(u update) (changed []string, first bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case u.Seq == 0:
		r.session, r.seq, r.copying = u.Session, 0, map[string]entry{}
		return nil, false, nil
	case u.Session != r.session || u.Seq != r.seq+1 || r.summaries == nil && r.copying == nil:
		return nil, false, errors.New("take message summaries: the update is out of sequence")
	}
	if r.seq++; r.copying != nil {
		if maps.Copy(r.copying, u.Summaries); u.More {
			return nil, false, nil
		}
		for name := range r.summaries {
			if _, kept := r.copying[name]; !kept {
				r.copying[name] = entry{}
			}
		}
		if u.Summaries, r.copying, first = r.copying, nil, r.summaries == nil; first {
			r.summaries, r.unlisted = make(map[string]entry, len(u.Summaries)), map[string]bool{}
		}
	}
	for name, summary := range u.Summaries {
		if summary != r.summaries[name] {
			changed = append(append(changed, name), r.summaries[name].members()...) // announce adds the new ones
		}
		if r.summaries[name] = summary; summary.Empty() {
			delete(r.summaries, name)
		}
	}
	r.startTicking()
	return changed, first, nil
}

// announce reports changes. One that is ahead of the cluster state is repeated by a tick.
func (r *Replica) announce(changed []string) {
	for _, name := range changed {
		listed := r.listed(name)
		r.mu.Lock()
		if delete(r.unlisted, name); !listed && !r.summaries[name].Empty() {
			r.unlisted[name] = true
		}
		members := r.summaries[name].members()
		r.mu.Unlock()
		r.Changed(name)
		for _, member := range members {
			r.Changed(member)
		}
	}
}

func (r *Replica) listed(mailbox string) bool {
	return r.State().UserServices(mailbox).Mailbox()
}

// startTicking is called with mu held.
func (r *Replica) startTicking() {
	if r.stopTick == nil && len(r.summaries) > 0 && !r.stopped {
		r.stopTick = r.After(tickInterval, r.tick)
	}
}

// tick follows the cluster state.
func (r *Replica) tick() {
	r.mu.Lock()
	var gone []string
	if _, ok := r.State().VoicemailGroup(); !ok {
		gone, r.session = slices.Collect(maps.Keys(r.summaries)), 0
		clear(r.summaries)
	}
	unlisted := slices.Collect(maps.Keys(r.unlisted))
	r.stopTick = nil
	r.startTicking()
	r.mu.Unlock()
	r.announce(append(gone, slices.DeleteFunc(unlisted, func(name string) bool { return !r.listed(name) })...))
}

// Stop ends the timer.
func (r *Replica) Stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped = true; r.stopTick != nil {
		r.stopTick()
	}
}
