package filestore

import (
	"context"
	"errors"
	"time"

	"bellwether/media/mediaserver/kv"
)

// claimWithin lets Adopt pass a silent holder before the guest repeats its query.
const claimWithin = 500 * time.Millisecond

// Guest reads and uploads audio whose records another node owns. It keeps no file.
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
	_, err := g.store.upload(ctx, b, seal(b, audio))
	return err
}

// Adopt is WriteBlob for audio that a Guest has uploaded.
func (s *Store) Adopt(ctx context.Context, b kv.Blob, ttl time.Duration) error {
	view := s.host.View()
	holders, _, err := s.host.Holders(keyOf(b))
	if err != nil {
		return err
	}
	copies := 0
	for _, node := range holders {
		briefly, cancel := context.WithTimeout(ctx, claimWithin)
		if r, err := s.node.ask(briefly, node, about(claimOp, b)); err == nil && len(r.Lacking) == 0 {
			copies++
		}
		cancel()
	}
	if copies == len(holders) || view.Quorum > 0 && copies >= view.Quorum {
		return s.enter(ctx, b, ttl, view, copies == len(holders))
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
