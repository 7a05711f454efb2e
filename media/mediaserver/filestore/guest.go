package filestore

import (
	"cmp"
	"context"
	"errors"
	"time"

	"bellwether/media/mediaserver/kv"
)

// Guest reads and uploads audio whose records another node owns. It keeps no file.
type Guest struct{ store *Store }

// NewGuest returns a Guest for the owner's records. peers is View.Peers.
func (n *Node) NewGuest(records kv.Records, peers func() []string) Guest {
	return Guest{n.NewStore(guestHost{records, peers}, 0)}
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
	for _, node := range holders {
		if r, err := s.node.ask(ctx, node, about(claimOp, b)); err != nil || len(r.Lacking) > 0 { // it is new, or has refused
			audio, err := s.ReadBlob(ctx, b)
			if err != nil {
				return err
			}
			return s.WriteBlob(ctx, b.ID, audio, ttl)
		}
	}
	return s.enter(ctx, b, ttl, view, true)
}

// guestHost is a Host that owns nothing.
type guestHost struct {
	kv.Records
	peers func() []string
}

func (guestHost) Owned(func(string, kv.Record)) {}
func (guestHost) InMemory() int64               { return 0 }
func (guestHost) Refs([]kv.Record) []kv.Ref     { return nil }
func (h guestHost) View() View                  { return View{Upgraded: true, Peers: h.peers()} }

func (guestHost) Holders(string) ([]string, string, error) {
	return nil, "", errors.New("another node owns the audio")
}
