package kvtest

import (
	"context"
	"time"

	"bellwether/media/mediaserver/kv"
)

// Probe implements kv.Store.
func (s *Store) Probe(ctx context.Context) error { return kv.Chunks{Records: s}.Probe(ctx) }

// WriteBlob implements kv.Store.
func (s *Store) WriteBlob(ctx context.Context, id string, data []byte, ttl time.Duration) error {
	return kv.Chunks{Records: s}.WriteBlob(ctx, id, data, ttl)
}

// ReadBlob implements kv.Store.
func (s *Store) ReadBlob(ctx context.Context, b kv.Blob) ([]byte, error) {
	return kv.Chunks{Records: s}.ReadBlob(ctx, b)
}

// DeleteBlob implements kv.Store.
func (s *Store) DeleteBlob(ctx context.Context, b kv.Blob) error {
	return kv.Chunks{Records: s}.DeleteBlob(ctx, b)
}
