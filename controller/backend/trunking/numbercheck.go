package trunking

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/service/deadend"
	"bellwether/cscf/service/dialplan"
)

// NumberCheck implements admin.NumberSource, for a cluster or a ring.
type NumberCheck struct {
	Plan *Admin // with its Numbers
}

// PublicNumbers returns the dead ends, or those that a removal would add.
func (n NumberCheck) PublicNumbers(ctx context.Context, q api.NumberQuery) (api.NumberReport, error) {
	now := n.Plan.Numbers.Current(ctx, true)
	if q == (api.NumberQuery{}) {
		return now.Report(), nil
	}
	if q.FullMailbox != "" {
		return n.Plan.cutOffByFull(now, q.FullMailbox)
	}
	draft := n.Plan.Draft()
	err := errors.Join(draft.stageWithoutUser(q.WithoutUser), draft.StageWithoutMailbox(q.WithoutMailbox), draft.stageWithoutAttendant(q.WithoutAttendant))
	if err != nil {
		return api.NumberReport{}, apiError(err)
	}
	return now.Update(draft.facts(now)).Since(now), nil
}

// BeginChange is that of admin.NumberSource.
func (n NumberCheck) BeginChange(ctx context.Context, menus bool) func() api.NumberReport {
	before := n.Plan.Numbers.Current(ctx, menus)
	return func() api.NumberReport { return n.Plan.Numbers.Current(ctx, menus).Since(before) }
}

// NewDeadEnds returns the public numbers that lead nowhere in the staged dial plan, and not in the
// stored one. menus has the attendants that would get another.
func (a *Admin) NewDeadEnds(ctx context.Context, menus map[string]api.MenuChoices) api.NumberReport {
	if a.Numbers == nil {
		return api.NumberReport{}
	}
	now := a.Numbers.Current(ctx, false)
	f := a.facts(now)
	f.Menus = maps.Clone(f.Menus)
	maps.Copy(f.Menus, menus)
	return now.Plan(f)
}

// ImportDeadEnds is NewDeadEnds for a draft that has the subscribers of an import's dry run. It counts on
// what the import stores after them: the mailboxes of its rows, and the secrets of the staged users.
func (a *Admin) ImportDeadEnds(ctx context.Context, all []api.SubscriberUpdate, result api.MergeResult) api.NumberReport {
	if len(a.State.Trunks()) == 0 {
		return api.NumberReport{}
	}
	var cmds []state.Command
	for _, impi := range result.Staged {
		if sub, ok := a.State.Subscription(impi); ok { // without secrets, it is not locked out
			cmds = append(cmds, state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{sub}}})
		}
	}
	for _, u := range all {
		if u.Details.Mailbox == nil || u.Disabled {
			continue
		}
		if identity := a.DefaultIdentity(u.IMPI); hss.MailboxOf(a.State, identity) == "" {
			cmds = append(cmds, a.expectedMailbox(identity))
		}
	}
	a.State, _ = a.State.Apply(a.State.Index(), cmds) // a failed check stops no import
	return a.NewDeadEnds(ctx, nil)
}

// cutOffByFull returns the public numbers that lead nowhere because the mailbox of a name is full, also
// if no report says so yet.
func (a *Admin) cutOffByFull(now *deadend.Result, name string) (api.NumberReport, error) {
	identity, err := a.Identity(name)
	if err != nil {
		return api.NumberReport{}, apiError(err)
	}
	identity = cmp.Or(hss.MailboxOf(a.State, identity), identity)
	withRoom, full := now.Facts(), now.Facts()
	withRoom.Full, full.Full = maps.Clone(full.Full), maps.Clone(full.Full)
	delete(withRoom.Full, identity)
	full.Full[identity] = true
	return now.Update(full).Since(now.Update(withRoom)), nil
}

// fullMailboxes returns the identities of those that turn callers away.
func (a *Admin) fullMailboxes() []string {
	if a.Numbers == nil {
		return nil
	}
	return a.Numbers.Full()
}

// facts returns those of a result, with the staged dial plan.
func (a *Admin) facts(of *deadend.Result) deadend.Facts {
	f := of.Facts()
	f.State, f.Network = a.State, a.Network()
	return f
}

// Network returns the cluster, or the ring without its PNs.
func (a *Admin) Network() dialplan.Network {
	if a.Ring == nil {
		return dialplan.Network{Domain: a.Home.Domain}
	}
	return a.Ring.Network
}

// stageWithoutUser removes a subscriber from a Draft, unless the name is "".
func (a *Admin) stageWithoutUser(name string) error {
	if name == "" {
		return nil
	}
	sub, ok := a.State.Subscription(name)
	if !ok {
		var err error
		if sub, err = a.subscriber(name); err != nil {
			return err
		}
	}
	return a.Stage(state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: sub.IMPI}})
}

// StageWithoutMailbox removes the mailbox of a user or a group from State alone, unless the name is "".
func (a *Admin) StageWithoutMailbox(name string) error {
	if name == "" {
		return nil
	}
	identity, err := a.Identity(name)
	if err != nil {
		return err
	}
	if shared := hss.MailboxOf(a.State, identity); shared != "" {
		identity = shared
	}
	return a.stageServices(identity, state.UserServices{Attendant: a.State.UserServices(identity).Attendant})
}

// stageWithoutAttendant removes that of a number from a Draft, unless the number is "".
func (a *Admin) stageWithoutAttendant(number string) error {
	if number == "" {
		return nil
	}
	identity, err := a.Identity(number)
	if err != nil {
		return err
	}
	services := a.State.UserServices(identity)
	services.Attendant = false
	return a.stageServices(identity, services)
}

func (a *Admin) stageServices(identity string, services state.UserServices) error {
	put := &state.PutServices{Users: []state.IdentityServices{{Identity: identity, Services: services}}}
	if err := a.Stage(state.Command{PutServices: put}); err != nil {
		return fmt.Errorf("try the removal: %w", err)
	}
	return nil
}
