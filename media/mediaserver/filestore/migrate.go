package filestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"bellwether/media/mediaserver/kv"
)

var errUnsettled = errors.New("a node is down or out of sync")

// migrate moves audio from chunks to files. After a failure the rest waits for the next audit.
func (a *audit) migrate(ctx context.Context, key string, ref kv.Ref) {
	if a.stalled != nil {
		return
	}
	began := time.Now()
	switch err := a.toFile(ctx, ref); {
	case errors.Is(err, kv.ErrIncomplete):
		if chunked, _ := a.chunks.Has(ctx, ref.Blob); chunked { // else its owner has just deleted it
			a.reportLoss(key, ref.Blob)
		}
	case err != nil:
		a.stalled = err
	default:
		a.migrated++
		delete(a.chunked, ref.ID)
	}
	pace(ctx, began)
}

// toFile begins anew after a kill: once a chunk is deleted, ReadBlob finds the file.
func (s *Store) toFile(ctx context.Context, ref kv.Ref) error {
	b, view := ref.Blob, s.host.View()
	if !view.Settled {
		return errUnsettled
	}
	audio, err := s.ReadBlob(ctx, b)
	if err != nil {
		return err
	}
	holders, refusal, err := s.replicate(ctx, b, seal(b, audio))
	if err := cmp.Or(err, refusal); err != nil {
		return err
	}
	for _, node := range holders {
		r, err := s.node.ask(ctx, node, request{Op: verifyOp, Blobs: []kv.Blob{b}, Migrating: true})
		if err != nil {
			return err
		} else if len(r.Lacking) > 0 {
			return fmt.Errorf("node %s cannot read back what it has written; check its disk", node)
		}
	}
	if !view.equal(s.host.View()) {
		return errUnsettled
	}
	if chunked, err := s.chunks.Has(ctx, b); !chunked { // it was deleted meanwhile
		return err
	}
	if err := s.enter(ctx, b, ref.TTL, view, true); err != nil {
		return err
	}
	return s.chunks.DeleteBlob(ctx, b)
}

// reportMigration logs its end, and each cause of a delay once.
func (a *audit) reportMigration() {
	a.mu.Lock()
	before := a.migration
	a.migration = a.stalled
	a.mu.Unlock()
	switch log := a.node.cfg.Log; {
	case a.stalled == nil && a.migrated > 0:
		log.Info("audio is migrated to files", "files", a.migrated)
	case a.stalled != nil && (before == nil || before.Error() != a.stalled.Error()):
		log.Warn("the migration of audio to files waits; nothing is lost", "cause", a.stalled)
	}
}
