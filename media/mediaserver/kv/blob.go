package kv

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"
)

// BlobPrefix begins the key of each chunk of a Blob.
const BlobPrefix = "audio/"

// ProbeSuffix ends the key with which Upload.Probe asks whether a recording may begin.
const ProbeSuffix = "/probe"

const (
	chunkSize = 56_000 // 7 s of G.711
	chunkName = "chunk"
	maxBlob   = 4 << 20
)

// ErrIncomplete means that a chunk of a Blob has expired, was deleted, or is on the
// other side of a partition.
var ErrIncomplete = errors.New("a part of the audio is missing")

// Blob names a value that is stored in chunks, each under its own key. It never changes.
type Blob struct {
	ID   string `json:"id"`
	Size int    `json:"size"` // in bytes
}

func (b Blob) key(offset int) string { return fmt.Sprint(BlobPrefix, b.ID, "/", offset/chunkSize) }

// Read returns the value.
func (b Blob) Read(ctx context.Context, s Store) ([]byte, error) {
	var data []byte
	for len(data) < min(b.Size, maxBlob) {
		records, err := s.Get(ctx, b.key(len(data)))
		if err != nil {
			return nil, fmt.Errorf("read audio: %w", err)
		}
		chunk, _ := Find(records, chunkName)
		if len(chunk.Value) != min(chunkSize, b.Size-len(data)) {
			return nil, ErrIncomplete
		}
		data = append(data, chunk.Value...)
	}
	return data, nil
}

// Delete deletes the chunks.
func (b Blob) Delete(ctx context.Context, s Store) error {
	for offset := 0; offset < min(b.Size, maxBlob); offset += chunkSize {
		if err := s.Put(ctx, b.key(offset), Record{Name: chunkName}); err != nil {
			return fmt.Errorf("delete audio: %w", err)
		}
	}
	return nil
}

// Upload stores a value while the value grows. A call that failed may be repeated.
type Upload struct {
	store   Store
	ttl     time.Duration
	written Blob
}

// NewUpload begins a Blob whose chunks have a TTL.
func NewUpload(s Store, ttl time.Duration) *Upload {
	return &Upload{store: s, ttl: ttl, written: Blob{ID: strings.ToLower(rand.Text()[:20])}}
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

// Write stores a value that does not expire. After an error it tries to delete what it wrote.
func Write(ctx context.Context, s Store, data []byte) (Blob, error) {
	b, err := NewUpload(s, 0).Finish(ctx, data)
	if err != nil {
		b.Size++ // the chunk that failed may be stored
		Discard(ctx, s, b)
		return Blob{}, err
	}
	return b, nil
}

// Discard tries for some seconds, also after ctx has ended, to delete Blobs to which no
// record refers.
func Discard(ctx context.Context, s Store, blobs ...Blob) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	for _, b := range blobs {
		_ = b.Delete(ctx, s) // the change that freed the Blob has succeeded or failed already
	}
}

// Find returns the record of a name.
func Find(records []Record, name string) (Record, bool) {
	for _, r := range records {
		if r.Name == name {
			return r, true
		}
	}
	return Record{}, false
}
