package filestore

import (
	"context"
	"slices"
	"time"

	"bellwether/media/mediaserver/kv"
)

const (
	auditEvery = 6 * time.Hour
	auditRetry = 10 * time.Second // doubles while something is left to do
	keysPage   = 2000
)

// audit is a walk through all mailboxes and attendants. It migrates their audio, and makes this
// node's entries agree with what they refer to.
type audit struct {
	*Store
	entries    map[kv.Blob]entry
	chunked    map[string]bool
	referenced map[kv.Blob]bool
	lost       map[kv.Blob]bool
	reported   map[kv.Blob]bool // as lost, in the log

	migrated int
	stalled  error // of the migration
}

func (s *Store) keepAuditing(ctx context.Context) {
	reported := map[kv.Blob]bool{}
	for pause, backoff := auditEvery, auditRetry; ; {
		select {
		case <-ctx.Done():
			return
		case <-s.auditDue:
			backoff = auditRetry
		case <-time.After(pause):
		}
		if !s.host.View().Active {
			pause = auditRetry
			continue
		}
		a := audit{Store: s, referenced: map[kv.Blob]bool{}, reported: reported}
		err := a.run(ctx)
		if ctx.Err() != nil {
			return
		}
		switch a.reportMigration(); {
		case err != nil || a.stalled != nil:
			pause = min(backoff, time.Minute)
		case len(a.chunked) > 0: // their records may be on the way
			pause = backoff
		default:
			pause = auditEvery
		}
		backoff = min(2*backoff, auditEvery)
	}
}

func (a *audit) run(ctx context.Context) error {
	a.entries, a.chunked = a.owned()
	if files, _, _ := a.node.dir.totals(); files+len(a.entries)+len(a.chunked) == 0 {
		return nil
	}
	a.mu.Lock()
	a.lost = a.last.lost
	a.mu.Unlock()
	view := a.host.View()
	for after := ""; ; {
		keys, err := a.host.Keys(ctx, after, keysPage)
		if err != nil {
			return err
		}
		for _, after = range keys {
			if err := a.visit(ctx, after); err != nil {
				return err
			}
		}
		if len(keys) < keysPage {
			break
		}
	}
	if !view.Settled || !view.equal(a.host.View()) { // some records may have been out of reach
		return nil
	}
	for b, e := range a.entries {
		if !a.referenced[b] && !e.Deleted {
			if err := a.age(ctx, b); err != nil {
				return err
			}
		}
	}
	return nil
}

func (a *audit) refs(ctx context.Context, key string) ([]kv.Ref, error) {
	records, err := a.host.Get(ctx, key)
	return a.host.Refs(records), err
}

func (a *audit) visit(ctx context.Context, key string) error {
	refs, err := a.refs(ctx, key)
	for _, ref := range refs {
		e, owned := a.entries[ref.Blob]
		if owned {
			a.referenced[ref.Blob] = true
		}
		if a.lost[ref.Blob] {
			a.reportLoss(key, ref.Blob)
		}
		if a.chunked[ref.ID] {
			a.migrate(ctx, key, ref)
		} else if !owned || !e.covers(ref) {
			if err := a.adopt(ctx, key, ref); err != nil {
				return err
			}
		}
	}
	return err
}

func (a *audit) reportLoss(key string, b kv.Blob) {
	if !a.reported[b] {
		a.reported[b] = true
		a.node.cfg.Log.Error("audio is lost on every node; delete the message, or set the greeting or attendant again", "of", key, "file", nameOf(b))
	}
}

// adopt writes the entry that a reference needs, if this node owns it. A damaged journal, a
// restore or a partition can leave a reference without one.
func (a *audit) adopt(ctx context.Context, key string, ref kv.Ref) error {
	if _, _, err := a.host.Holders(keyOf(ref.Blob)); err != nil {
		return nil
	}
	if a.host.View().Partial && !a.node.dir.has(ref.Blob) { // a node that is down may have it in chunks
		return nil
	}
	// Each is read before what a migration or a deletion changes earlier.
	if chunked, err := a.chunks.Has(ctx, ref.Blob); err != nil || chunked {
		return err
	}
	if e, found, err := a.entry(ctx, ref.Blob); err != nil || found && e.covers(ref) {
		return err
	}
	if refs, err := a.refs(ctx, key); !slices.ContainsFunc(refs, func(r kv.Ref) bool { return r.Blob == ref.Blob }) {
		return err
	}
	return a.enter(ctx, ref.Blob, ref.TTL, View{}, false)
}

// age marks a file to which nothing refers, and deletes it when that has lasted.
func (a *audit) age(ctx context.Context, b kv.Blob) error {
	switch e, found, err := a.entry(ctx, b); {
	case err != nil || !found || e.Deleted:
		return err
	case e.Unreferenced == 0:
		e.Unreferenced = time.Now().Unix()
		return a.putEntry(ctx, b, e)
	case time.Since(time.Unix(e.Unreferenced, 0)) > grace && a.node.dir.now() > auditEvery: // also after a week without power
		return a.DeleteBlob(ctx, b)
	}
	return nil
}
