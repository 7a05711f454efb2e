package voicemailworker

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/service"
	"bellwether/cscf/service/adminquery"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/options"
	"bellwether/media/mediaserver/voicemail"
)

const queryTimeout = 20 * time.Second

// Queries implements role.Responder.
func (g *group) Queries() role.Handlers {
	return role.Handlers{
		role.Handle(adminquery.Media, g.respondAdmin),
		role.Handle(StoreQuery, g.respondStore),
		role.Handle(adminquery.VerifyAudio, func(context.Context, role.None) (bool, error) {
			intact := g.store.files == nil || g.store.files.Verified(g.ctx)
			return intact, g.ctx.Err()
		}),
		role.Handle(email.ServerQuery, func(context.Context, role.None) (email.Server, error) { return g.store.options().SMTP, nil }),
		role.Handle(OptionsQuery, func(context.Context, role.None) (options.Options, error) { return g.store.callOptions(), nil }),
		role.Handle(service.CallQuery, func(_ context.Context, callID string) (bool, error) { return g.server.Has(callID), nil }),
		role.Handle(service.RoomQuery, func(_ context.Context, number string) (bool, error) { return g.server.Mixes(number), nil }),
	}
}

func (g *group) respondAdmin(_ context.Context, q api.MediaQuery) (reply api.MediaReply, _ error) {
	ctx, cancel := context.WithTimeout(g.ctx, queryTimeout)
	defer cancel()
	result, err := g.answer(ctx, q)
	if err == nil {
		reply.Result, err = json.Marshal(result)
	}
	if err != nil && !g.env.Serving() {
		return reply, err
	}
	if err != nil && !errors.As(err, &reply.Error) {
		reply.Error = api.Errorf(api.Unavailable, "%v", err)
	}
	return reply, nil
}

func (g *group) answer(ctx context.Context, q api.MediaQuery) (result any, err error) {
	if err := g.checkLoaded(ctx, q); err != nil {
		return nil, err
	}
	admin := g.admin
	admin.Storage = func(context.Context) *api.VoicemailStorage { return new(g.store.Storage()) }
	admin.Vacant = func(_ context.Context, aor string) bool {
		st := g.env.State()
		return st.OwnerOf(aor) == state.Owner{} && !service.IsGroup(st, admin.Domain, aor)
	}
	switch q.Op {
	case api.ListMailboxes, api.ExportMedia:
		_ = g.setAsideVacated(ctx) // maintain retries it
	case api.SetMailbox, api.RemoveMailbox, api.DeleteMessage, api.SetAttendant, api.RemoveAttendant:
		err = g.exclusively(ctx, func() error { result, err = g.change(ctx, admin, q); return err })
		return result, err
	case api.ShowMailbox, api.GetMessage, api.GetGreeting:
		if g.isVacated(q.User) {
			if err := g.reconcile(ctx, q.User); err != nil {
				return nil, err
			}
		}
	}
	return q.Ask(ctx, admin)
}

// isVacated reports whether the mailbox of an identity is yet to be set aside.
func (g *group) isVacated(identity string) bool {
	records := g.store.records(identity)
	_, kept := owner(g.env.State(), identity, records, g.outsideHSS)
	return !kept && !voicemail.IsSetAside(identity) && slices.ContainsFunc(records, ofMailbox)
}

// change carries a query out, and publishes what follows from it.
func (g *group) change(ctx context.Context, admin mediaserver.Admin, q api.MediaQuery) (any, error) {
	st := g.env.State()
	if q.Op == api.SetMailbox || q.Op == api.SetAttendant {
		longest := state.UserServices{RingSeconds: 100, Attendant: true}
		if _, err := st.PublishServices(map[string]state.UserServices{q.User: longest}); err != nil {
			return nil, api.Errorf(api.TooLarge, "%v", err).Advise("finish the upgrade, or remove some that are not used")
		}
	}
	if q.Op == api.SetMailbox {
		if admin.Owner = st.OwnerOf(q.User); admin.Owner == (state.Owner{}) && service.IsGroup(st, admin.Domain, q.User) {
			admin.Owner = state.GroupOwner
		} else if admin.Owner == (state.Owner{}) {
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
