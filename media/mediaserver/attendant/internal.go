package attendant

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/media/mediaserver/kv"
)

// Finder returns who holds a target now, and whether it is a user, a group, a room or an attendant.
type Finder func(target string) (h state.Holder, internal bool)

// TransferTargets returns those of all menus as they are written, sorted.
func (p *Plan) TransferTargets() []string { return p.targets(transfer) }

func (p *Plan) targets(verbs ...string) (targets []string) {
	for _, m := range p.menus {
		for _, a := range slices.AppendSeq([]action{m.onTimeout, m.onInvalid}, maps.Values(m.keys)) {
			if slices.Contains(verbs, a.verb) {
				targets = append(targets, a.target)
			}
		}
	}
	slices.Sort(targets)
	return slices.Compact(targets)
}

// MarkInternal makes Save mark the targets that are of the home domain.
func (d *Draft) MarkInternal(find Finder) { d.find = find }

// internalAfter keeps the marks of the attendant that d replaces for the targets that are gone.
func (d *Draft) internalAfter(old stored) state.Names {
	if d.find == nil {
		return nil
	}
	held := slices.DeleteFunc(slices.Clone(d.targets), func(target string) bool { h, _ := d.find(target); return h == 0 })
	return old.Internal.Unmark(held...).Mark(d.targets, d.find)
}

// AddMarks stores those that the attendant of a number lacks, as one of version 0.2.0 does.
func AddMarks(ctx context.Context, store kv.Store, number string, find Finder) error {
	s, err := load(ctx, store, number)
	if err != nil {
		return err
	}
	plan, err := Parse(s.Menu)
	if err != nil {
		return err
	}
	before := s.Internal
	if s.Internal = before.Mark(plan.targets(transfer, mailbox), find); slices.Equal(s.Internal, before) {
		return nil
	}
	value, _ := json.Marshal(s) // bytes and numbers
	return store.Put(ctx, number, kv.Record{Name: recordName, Value: value})
}

// Targets returns those of transfers and deposits as they are written, sorted.
func (p *Plan) Targets() []string { return p.targets(transfer, mailbox) }

// MarkedTargets returns those of transfers and deposits, with their marks.
func (a *Attendant) MarkedTargets() ([]string, state.Names) {
	return a.targets(transfer, mailbox), a.internal
}

// Names reports whether a menu sends callers to a holder, or to that holder's mailbox.
func (a *Attendant) Names(holder state.Holder, is func(target string) bool) bool {
	return slices.ContainsFunc(a.targets(transfer, mailbox), func(target string) bool { return is(target) && !a.internal.Lapsed(target, holder) })
}

// isGone reports whether an internal target of the menu is now an outside number or another user.
func (d Dialogue) isGone(target, uri string) bool {
	u, _ := sipmsg.ParseURI(uri)
	return d.Attendant.internal.Marked(target) && d.Outside != nil && d.Outside(u.User) || d.hasLapsed(target, uri)
}

func (d Dialogue) hasLapsed(target, uri string) bool {
	return d.Holder != nil && d.Attendant.internal.Lapsed(target, d.Holder(uri))
}

// deposit is Deposit for a target of the menu.
func (d Dialogue) deposit(target, uri string) bool {
	if d.hasLapsed(target, uri) {
		return false
	}
	return d.Deposit(uri)
}

var errGone = errors.New("the target does not exist")
