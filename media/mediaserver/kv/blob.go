package kv

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"
)

// BlobPrefix begins the keys under which a Store keeps track of audio.
const BlobPrefix = "audio/"

// MaxBlob is the size of a Blob at most, in bytes.
const MaxBlob = 4 << 20

// ErrIncomplete means that no node that can be reached has all of a Blob.
var ErrIncomplete = errors.New("the audio is missing or damaged")

// Blob names audio, by both of its fields. The audio never changes.
type Blob struct {
	ID   string `json:"id"`
	Size int    `json:"size"` // in bytes
}

// Ref is a record's reference to a Blob.
type Ref struct {
	Blob
	TTL time.Duration // that the record has left; 0: it does not expire
}

// NewBlobID returns a random id of 20 characters.
func NewBlobID() string { return strings.ToLower(rand.Text()[:20]) }

// Check returns an error unless the Blob is safe in a key and in the name of a file.
func (b Blob) Check() error {
	if b.ID == "" || len(b.ID) > 64 || strings.Trim(b.ID, "abcdefghijklmnopqrstuvwxyz0123456789") != "" {
		return fmt.Errorf("the audio id %.70q is not 1 to 64 lower-case letters and digits", b.ID)
	}
	if b.Size < 0 || b.Size > MaxBlob {
		return fmt.Errorf("the audio has %d bytes, and the limit is %d", b.Size, MaxBlob)
	}
	return nil
}

// Read returns the audio.
func (b Blob) Read(ctx context.Context, s Store) ([]byte, error) {
	if b.Size == 0 {
		return nil, nil
	}
	return s.ReadBlob(ctx, b)
}

// Probe returns why a recording should not begin.
func Probe(ctx context.Context, s Store) error { return s.Probe(ctx) }

// WriteBlob stores audio for a time, or with a ttl of 0 until it is discarded. It may be
// repeated, also at another node.
func WriteBlob(ctx context.Context, s Store, id string, data []byte, ttl time.Duration) (Blob, error) {
	b := Blob{ID: id, Size: len(data)}
	err := b.Check()
	if err == nil && b.Size > 0 {
		err = s.WriteBlob(ctx, id, data, ttl)
	}
	if err != nil {
		return Blob{}, fmt.Errorf("store audio: %w", err)
	}
	return b, nil
}

// Write stores audio that does not expire. After an error it tries to delete what it wrote.
func Write(ctx context.Context, s Store, data []byte) (Blob, error) {
	id := NewBlobID()
	b, err := WriteBlob(ctx, s, id, data, 0)
	if err != nil {
		Discard(ctx, s, Blob{ID: id, Size: len(data)})
	}
	return b, err
}

// Discard tries for some seconds, also after ctx has ended, to delete Blobs to which no
// record refers.
func Discard(ctx context.Context, s Store, blobs ...Blob) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	for _, b := range blobs {
		if b.Size > 0 {
			_ = s.DeleteBlob(ctx, b) // the change that freed the Blob has succeeded or failed already
		}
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
