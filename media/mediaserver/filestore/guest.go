package filestore

import (
	"cmp"
	"context"
	"errors"
	"time"

	"bellwether/media/mediaserver/kv"
)

// Guest reads and uploads audio whose records another node owns.
type Guest struct{ store *Store }

// NewGuest returns a Guest for the owner's records.
func (n *Node) NewGuest(records kv.Records, view func() View) Guest {
	return Guest{n.NewStore(guestHost{records, view}, 0)}
}

// ReadBlob is that of kv.Audio.
func (g Guest) ReadBlob(ctx context.Context, b kv.Blob) ([]byte, error) {
	return g.store.ReadBlob(ctx, b)
}

// Upload sends audio to its holders. It is stored once the owner's [Store.Adopt] has returned.
func (g Guest) Upload(ctx context.Context, b kv.Blob, audio []byte) error {
	if stored, refusal, err := g.store.replicate(ctx, b, seal(b, audio)); len(stored) == 0 {
		return cmp.Or(err, refusal)
	}
	return nil
}

// Adopt is WriteBlob for audio that a Guest has uploaded.
func (s *Store) Adopt(ctx context.Context, b kv.Blob, ttl time.Duration) error {
	view := s.host.View()
	holders, _, err := s.host.Holders(keyOf(b))
	if err != nil {
		return err
	}
	have := s.claimants(ctx, union(holders, view.Pair), b)
	everywhere := len(union(have, holders)) == len(have)
	if everywhere || view.Pair != nil && len(have) >= len(view.Pair) {
		return s.enter(ctx, b, ttl, view, everywhere)
	}
	audio, err := s.ReadBlob(ctx, b) // a holder is new, or has refused
	if err != nil {
		return err
	}
	return s.WriteBlob(ctx, b.ID, audio, ttl)
}

// guestHost is a Host that owns nothing.
type guestHost struct {
	kv.Records
	view func() View
}

func (guestHost) Owned(func(string, kv.Record)) {}
func (guestHost) InMemory() int64               { return 0 }
func (guestHost) Refs([]kv.Record) []kv.Ref     { return nil }
func (h guestHost) View() View                  { return h.view() }

func (guestHost) Holders(string) ([]string, string, error) {
	return nil, "", errors.New("another node owns the audio")
}
