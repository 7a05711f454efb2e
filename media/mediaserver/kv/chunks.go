package kv

import (
	"context"
	"fmt"
	"strings"

	"golang.org/x/sync/errgroup"
)

// ProbeSuffix ends the key with which Audio.Probe asks whether records can be written.
const ProbeSuffix = "/probe"

const (
	chunkSize = 56_000 // 7 s of G.711
	chunkName = "chunk"
)

// Chunks reads and deletes audio in its first form: in records, and so in memory.
type Chunks struct{ Records Records }

func (b Blob) key(offset int) string { return fmt.Sprint(BlobPrefix, b.ID, "/", offset/chunkSize) }

// ParseChunk returns the id of the Blob of which a key has a chunk, and whether that is the first.
func ParseChunk(key string) (id string, first, ok bool) {
	rest, audio := strings.CutPrefix(key, BlobPrefix)
	id, number, chunk := strings.Cut(rest, "/")
	return id, number == "0", audio && chunk && !strings.HasSuffix(key, ProbeSuffix)
}

// ReadBlob is that of Audio.
func (c Chunks) ReadBlob(ctx context.Context, b Blob) ([]byte, error) {
	var data []byte
	for len(data) < min(b.Size, MaxBlob) {
		records, err := c.Records.Get(ctx, b.key(len(data)))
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

// Has reports whether the first chunk of a Blob is stored, which is written first and deleted last.
func (c Chunks) Has(ctx context.Context, b Blob) (bool, error) {
	records, err := c.Records.Get(ctx, b.key(0))
	return len(records) > 0, err
}

// DeleteBlob is that of Audio.
func (c Chunks) DeleteBlob(ctx context.Context, b Blob) error {
	var rest errgroup.Group // together, so that they share a sync of the journal
	for offset := chunkSize; offset < min(b.Size, MaxBlob); offset += chunkSize {
		rest.Go(func() error { return c.Records.Put(ctx, b.key(offset), Record{Name: chunkName}) })
	}
	err := rest.Wait()
	if err == nil {
		err = c.Records.Put(ctx, b.key(0), Record{Name: chunkName})
	}
	if err != nil {
		return fmt.Errorf("delete audio: %w", err)
	}
	return nil
}
