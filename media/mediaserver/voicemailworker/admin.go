package voicemailworker

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/media/mediaserver/voicemail"
)

const queryTimeout = 20 * time.Second

// Respond implements role.Responder: it answers an api.MediaQuery, whose user is
// canonical, with an api.MediaReply.
func (g *group) Respond(query []byte) ([]byte, error) {
	var q api.MediaQuery
	if err := json.Unmarshal(query, &q); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(g.ctx, queryTimeout)
	defer cancel()
	var reply api.MediaReply
	result, err := g.answer(ctx, q)
	if err == nil {
		reply.Result, err = json.Marshal(result)
	}
	if err != nil && !errors.As(err, &reply.Error) {
		reply.Error = api.Errorf(api.Unavailable, "%v", err)
	}
	return json.Marshal(reply)
}

func (g *group) answer(ctx context.Context, q api.MediaQuery) (result any, err error) {
	admin := g.admin
	admin.Storage = func(context.Context) *api.VoicemailStorage { return new(g.store.Storage()) }
	switch q.Op {
	case api.ListMailboxes:
		_ = g.setAsideVacated(ctx) // maintain retries it
		return q.Ask(ctx, admin)
	case api.ShowMailbox, api.GetMessage, api.GetGreeting, api.DeleteMessage, api.RemoveMailbox:
		if q.User, err = g.mailboxName(ctx, q.User); err != nil {
			return nil, err
		}
	}
	switch q.Op {
	case api.SetMailbox, api.RemoveMailbox, api.DeleteMessage, api.SetAttendant, api.RemoveAttendant:
		err = g.exclusively(ctx, func() error { result, err = g.change(ctx, q); return err })
		return result, err
	}
	return q.Ask(ctx, admin)
}

// mailboxName returns the mailbox that an operator means by an identity: while that has no
// subscriber, the one that was set aside.
func (g *group) mailboxName(ctx context.Context, identity string) (string, error) {
	st, records := g.env.State(), g.store.records(identity)
	if voicemail.IsSetAside(identity) {
		return identity, nil
	}
	if slices.ContainsFunc(records, ofMailbox) {
		if _, kept := owner(st, identity, records, g.outsideHSS); kept {
			return identity, nil
		}
		if err := g.reconcile(ctx, identity); err != nil {
			return "", err
		}
	}
	if _, subscribed := st.PrivateIdentity(identity); subscribed {
		return identity, nil
	}
	name, err := g.admin.LastSetAside(ctx, identity)
	return cmp.Or(name, identity), err
}

// change carries a query out, and publishes what follows from it.
func (g *group) change(ctx context.Context, q api.MediaQuery) (any, error) {
	st, admin := g.env.State(), g.admin
	if q.Op == api.SetMailbox || q.Op == api.SetAttendant {
		longest := state.UserServices{RingSeconds: 100, Attendant: true}
		if _, err := st.PublishServices(map[string]state.UserServices{q.User: longest}); err != nil {
			return nil, api.Errorf(api.TooLarge, "%v", err).Advise("finish the upgrade, or remove some that are not used")
		}
	}
	if q.Op == api.SetMailbox {
		if admin.Owner = st.OwnerOf(q.User); admin.Owner == (state.Owner{}) {
			return nil, api.Errorf(api.NotFound, "%s is not a subscriber", q.User)
		}
		if err := g.reconcileLocked(ctx, q.User); err != nil { // the last holder's mailbox goes first
			return nil, err
		}
	}
	result, err := q.Ask(ctx, admin)
	if err != nil {
		return nil, err
	}
	if err := g.reconcileLocked(ctx, q.User); err != nil {
		g.unpublished.Store(true)
		return nil, api.Errorf(api.Unavailable, "the change is stored, but does not apply to calls yet: %v", err).
			Advise("see bellwether status; it is retried")
	}
	return result, nil
}
