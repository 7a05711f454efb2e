package kvtest

import (
	"context"
	"fmt"
	"time"

	"bellwether/media/mediaserver/kv"
)

// Probe implements kv.Store.
func (s *Store) Probe(ctx context.Context) error { return Chunks{Records: s}.Probe(ctx) }

// WriteBlob implements kv.Store.
func (s *Store) WriteBlob(ctx context.Context, id string, data []byte, ttl time.Duration) error {
	return Chunks{Records: s}.WriteBlob(ctx, id, data, ttl)
}

// ReadBlob implements kv.Store.
func (s *Store) ReadBlob(ctx context.Context, b kv.Blob) ([]byte, error) {
	return Chunks{Records: s}.ReadBlob(ctx, b)
}

// DeleteBlob implements kv.Store.
func (s *Store) DeleteBlob(ctx context.Context, b kv.Blob) error {
	return Chunks{Records: s}.DeleteBlob(ctx, b)
}

// Chunks is a kv.Audio that writes what kv.Chunks reads.
type Chunks kv.Chunks

const chunkSize, chunkName = 56_000, "chunk"

// Probe implements kv.Audio.
func (c Chunks) Probe(ctx context.Context) error {
	return c.Records.Put(ctx, kv.BlobPrefix+kv.NewBlobID()+"/0"+kv.ProbeSuffix, kv.Record{Name: chunkName, Value: []byte{0}, TTL: time.Minute})
}

// WriteBlob implements kv.Audio.
func (c Chunks) WriteBlob(ctx context.Context, id string, data []byte, ttl time.Duration) error {
	for offset := 0; offset < len(data); offset += chunkSize {
		chunk := kv.Record{Name: chunkName, Value: data[offset:min(offset+chunkSize, len(data))], TTL: ttl}
		if err := c.Records.Put(ctx, fmt.Sprint(kv.BlobPrefix, id, "/", offset/chunkSize), chunk); err != nil {
			return err
		}
	}
	return nil
}

// ReadBlob implements kv.Audio.
func (c Chunks) ReadBlob(ctx context.Context, b kv.Blob) ([]byte, error) {
	return kv.Chunks(c).ReadBlob(ctx, b)
}

// DeleteBlob implements kv.Audio.
func (c Chunks) DeleteBlob(ctx context.Context, b kv.Blob) error {
	return kv.Chunks(c).DeleteBlob(ctx, b)
}
