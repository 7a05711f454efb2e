package voicemailworker

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"bellwether/controller/state"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/options"
	"bellwether/media/mediaserver/voicemail"
)

// The store says who has a mailbox or an attendant, and the cluster state says who has an
// identity. This file publishes the first in the state, and applies the second to the store.

const (
	pollInterval   = 250 * time.Millisecond
	retryInterval  = 5 * time.Second
	expiryInterval = time.Minute
	// auditInterval is how often everything is compared, for what a crash has left.
	auditInterval = 10 * time.Minute

	reconcileBatch = 1000 // identities for which an operator's change waits
	reconcileWidth = 32   // mailboxes that are written at a time

	restoringSetting = "backup.restoring"
)

// owner returns whose the mailbox among the records of an identity is, and false if that user
// has lost the identity. The state knows the owner of a mailbox of the first form.
func owner(st *state.State, identity string, records []kv.Record, outsideHSS bool) (state.Owner, bool) {
	stored, published, current := voicemail.OwnerOf(records), st.UserServices(identity), st.OwnerOf(identity)
	if stored == state.UnknownOwner {
		stored = cmp.Or(published.Owner, stored)
	}
	last := cmp.Or(stored, published.Owner, current, state.UnknownOwner)
	switch {
	case published.Vacated && (stored.External || stored == state.Owner{}): // the next holder may have the same IMPI
		return last, false
	case last == state.UnknownOwner && !outsideHSS:
		return last, false
	}
	return cmp.Or(current, last), last.Keeps(current)
}

func ofMailbox(r kv.Record) bool { return strings.HasPrefix(r.Name, voicemail.Prefix) }

// ownedStore is the store as calls see it: without the mailboxes that are yet to be set aside.
type ownedStore struct {
	*store
	outsideHSS bool
}

// Get implements kv.Store.
func (s ownedStore) Get(_ context.Context, key string) ([]kv.Record, error) {
	records := s.records(key)
	if _, kept := owner(s.env.State(), key, records, s.outsideHSS); !kept {
		records = slices.DeleteFunc(records, ofMailbox)
	}
	return records, nil
}

// exclusively runs fn while no other mailbox or attendant is made, removed or published.
func (g *group) exclusively(ctx context.Context, fn func() error) error {
	select {
	case g.changing <- struct{}{}:
		defer func() { <-g.changing }()
		return fn()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// reconcile brings the store and the cluster state into agreement about some keys.
func (g *group) reconcile(ctx context.Context, keys ...string) (err error) {
	for part := range slices.Chunk(keys, reconcileBatch) {
		err = cmp.Or(err, g.exclusively(ctx, func() error { return g.reconcileLocked(ctx, part...) }))
	}
	return err
}

func (g *group) reconcileLocked(ctx context.Context, keys ...string) error {
	st, services := g.env.State(), make([]state.UserServices, len(keys))
	var writes errgroup.Group
	writes.SetLimit(reconcileWidth)
	for i, key := range keys {
		writes.Go(func() (err error) { services[i], err = g.checkOwner(ctx, st, key); return err })
	}
	err, users := writes.Wait(), map[string]state.UserServices{}
	for i, key := range keys {
		users[key] = services[i]
	}
	return cmp.Or(err, g.publish(ctx, st, users))
}

// checkOwner sets a mailbox aside or stores its owner, and returns the services to publish.
func (g *group) checkOwner(ctx context.Context, st *state.State, key string) (u state.UserServices, err error) {
	records := g.store.records(key)
	if voicemail.IsSetAside(key) {
		g.noteSuspended(key, records)
		return u, nil
	}
	_ = g.admin.AddMarks(ctx, key, records) // the next audit tries again
	u = mediaserver.Services(records)
	switch o, kept := owner(st, key, records, g.outsideHSS); {
	case !kept:
		err = g.setAside(ctx, st, voicemail.Read(g.store, key, records), o)
		u = state.UserServices{Attendant: u.Attendant, Vacated: err != nil}
	case u.Mailbox() && u.Owner != o:
		u.Owner = o
		_ = g.store.Put(ctx, key, voicemail.OwnerRecord(o)) // on a full disk the state has it until the next audit
	}
	return u, err
}

// publish returns when this process's copy of the state has the services.
func (g *group) publish(ctx context.Context, st *state.State, users map[string]state.UserServices) error {
	type outcome struct {
		index uint64
		err   error
	}
	cmds, err := st.PublishServices(users)
	outcomes := make(chan outcome, len(cmds))
	for _, cmd := range cmds {
		g.env.Propose(cmd, func(r state.Result, err error) { outcomes <- outcome{r.Index, err} })
	}
	for range cmds {
		select {
		case o := <-outcomes:
			err = cmp.Or(err, o.err)
			for g.env.State().Index() < o.index && ctx.Err() == nil {
				time.Sleep(2 * time.Millisecond)
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return err
}

// setAsideVacated follows the subscribers who have lost an identity, or have it again.
func (g *group) setAsideVacated(ctx context.Context) error {
	err := g.reconcile(ctx, slices.DeleteFunc(g.env.State().Vacated(reconcileBatch), g.unloaded)...)
	return cmp.Or(err, g.resumeReturned(ctx))
}

// audit reconciles all keys of the store, and all identities that have services.
func (g *group) audit(ctx context.Context) error {
	g.suspended.Clear() // some have expired
	keys, err := g.store.Keys(ctx, "", math.MaxInt)
	if err != nil {
		return err
	}
	var absent []string
	for identity := range g.env.State().AllServices() {
		if _, stored := slices.BinarySearch(keys, identity); !stored {
			absent = append(absent, identity)
		}
	}
	_ = g.admin.AddMarks(ctx, options.Key, g.store.records(options.Key)) // the next audit tries again
	return g.reconcile(ctx, append(keys, absent...)...)
}

// maintain runs until the role ends. It acts only while this group has the mailboxes.
func (g *group) maintain() {
	var expired, audited time.Time
	last := g.env.State()
	for pause, failing := pollInterval, false; ; {
		select {
		case <-g.ctx.Done():
			return
		case <-time.After(pause):
		}
		st := g.env.State()
		if holder, _ := st.VoicemailGroup(); holder.ID != g.env.Group.ID {
			last = nil // an old state can take as much memory as the present one
			continue
		}
		if !g.env.Serving() {
			continue
		}
		due := g.unpublished.Swap(false) || time.Since(audited) >= auditInterval || last == nil || hasHolders(st) != hasHolders(last)
		if last == nil || !st.SameSubscribers(last) {
			g.lamps.RefreshShared()
		}
		last = st
		if time.Since(expired) >= expiryInterval {
			g.store.dropExpired()
			expired = time.Now()
		}
		if _, restoring := st.Setting(restoringSetting); restoring {
			audited = time.Time{} // the store is incomplete
			continue
		}
		err := g.setAsideVacated(g.ctx)
		if due {
			err, audited = cmp.Or(err, g.audit(g.ctx)), time.Now()
		}
		if pause = pollInterval; err != nil {
			if pause, audited = retryInterval, (time.Time{}); !failing && g.ctx.Err() == nil {
				g.env.Log.Warn("publish the mailboxes and attendants; retrying", "err", err)
			}
		}
		failing = err != nil
	}
}
