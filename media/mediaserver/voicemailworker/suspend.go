package voicemailworker

import (
	"cmp"
	"context"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

// A user whose number the outside HSS gives to another SIM is still stored. The mailbox returns
// when that holder has the number again: by a replacement of the SIM, or if the HSS moves it back.

// setAside frees the key of a mailbox whose owner has lost the identity.
func (g *group) setAside(ctx context.Context, st *state.State, b *voicemail.Mailbox, owner state.Owner) error {
	sub, _ := st.Subscription(owner.IMPI)
	if !b.Enabled || !owner.External || !st.External(owner.IMPI) || st.OwnerOf(b.User) == owner { // or it is the IMPI's next holder
		return b.SetAside(ctx)
	}
	key, err := b.Suspend(ctx, sub.Holder())
	g.noteSuspended(key, g.store.records(key))
	return err
}

func (g *group) noteSuspended(key string, records []kv.Record) {
	if holder := voicemail.Awaits(records); holder != 0 {
		g.suspended.Store(key, holder)
	}
}

// resumeReturned resumes the mailboxes whose holders have the identity again.
func (g *group) resumeReturned(ctx context.Context) (err error) {
	for k, holder := range g.suspended.Range {
		key, _ := k.(string)
		if identity, _ := api.CutSetAside(key); holder == g.env.State().HolderOf(identity) && !g.unloaded(identity) {
			err = cmp.Or(err, g.exclusively(ctx, func() error { return g.resumeLocked(ctx, key, identity) }))
		}
	}
	return err
}

func (g *group) resumeLocked(ctx context.Context, key, identity string) error {
	if err := g.reconcileLocked(ctx, identity); err != nil { // the mailbox of a holder in between goes first
		return err
	}
	st, records := g.env.State(), g.store.records(key)
	if holder := voicemail.Awaits(records); holder != 0 && holder == st.HolderOf(identity) {
		if err := voicemail.Read(g.store, key, records).Resume(ctx, st.OwnerOf(identity)); err != nil {
			return err
		}
	}
	if err := g.reconcileLocked(ctx, identity); err != nil {
		return err
	}
	g.suspended.Delete(key)
	g.noteSuspended(key, g.store.records(key))
	return nil
}
