package kv

import (
	"context"
	"fmt"
	"time"
)

// Upload stores a value while the value grows. A call that failed may be repeated.
type Upload struct {
	store   Store
	ttl     time.Duration
	written Blob
}

// NewUpload begins a Blob whose chunks have a TTL.
func NewUpload(s Store, ttl time.Duration) *Upload {
	return &Upload{store: s, ttl: ttl, written: Blob{ID: NewBlobID()}}
}

// Probe reports whether the store accepts a write. It comes before Append.
func (u *Upload) Probe(ctx context.Context) error {
	return u.store.Put(ctx, u.written.key(0)+ProbeSuffix, Record{Name: chunkName, Value: []byte{0}, TTL: time.Minute})
}

// Append writes the whole chunks of data that are not stored yet. data is all of the value so far.
func (u *Upload) Append(ctx context.Context, data []byte) error {
	_, err := u.Finish(ctx, data[:len(data)-len(data)%chunkSize])
	return err
}

// Finish writes what is not stored yet of the complete value. After an error, the Blob
// is the part that was written.
func (u *Upload) Finish(ctx context.Context, data []byte) (Blob, error) {
	for b := &u.written; b.Size < len(data); {
		chunk := data[b.Size:min(b.Size+chunkSize, len(data))]
		if err := u.store.Put(ctx, b.key(b.Size), Record{Name: chunkName, Value: chunk, TTL: u.ttl}); err != nil {
			return *b, fmt.Errorf("store audio: %w", err)
		}
		b.Size += len(chunk)
	}
	return u.written, nil
}
