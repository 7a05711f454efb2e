// Package kv is the contract between the media server and whatever keeps its mailboxes,
// recordings and menus: a ring, or the store of a group.
//
// It stores nothing itself. Records refer to audio by a Blob.
//
// Invariants: a key that is a user's canonical SIP URI has that user's small records, and
// may have records of others, such as contacts. Audio is under keys that are no SIP URI.
//
// Failure modes: a Put that failed may have taken effect. Puts are no transactions: two
// servers, or both sides of a partition, may write one key, and the later Put of a name wins.
package kv

import (
	"context"
	"errors"
	"time"
)

const (
	// MaxValue is the size of a record's value at most, in bytes.
	MaxValue = 60 << 10
	// MaxKeySize is the size of all values of a key at most, in bytes.
	MaxKeySize = 256 << 10
)

// ErrDiskFull is the error of a Put that had no effect, and is not worth repeating soon.
var ErrDiskFull = errors.New("the disk of the voicemail worker's node is full, slow or failing; see 'bellwether alarm list'")

// ErrFull means that the audio has reached its limit.
var ErrFull = errors.New("the voicemail storage is full; delete messages, or raise voicemail.storage_mb")

// Record is a named value of a key.
type Record struct {
	Name  string
	Value []byte        // in a Put, nil deletes the record
	TTL   time.Duration // 0: the record does not expire
}

// Store is safe for concurrent use.
type Store interface {
	Records
	Audio
}

// Audio is the part of a Store behind the functions Probe, WriteBlob and Discard, and Blob.Read.
type Audio interface {
	Probe(ctx context.Context) error
	// WriteBlob returns when the audio is on disk, also at the other nodes that are to keep it.
	WriteBlob(ctx context.Context, id string, data []byte, ttl time.Duration) error
	ReadBlob(ctx context.Context, b Blob) ([]byte, error)
	DeleteBlob(ctx context.Context, b Blob) error
}

// Records is the part of a Store that is in memory.
type Records interface {
	// Keys returns, in order, the first limit keys after a key that have records of mailboxes
	// or attendants.
	Keys(ctx context.Context, after string, limit int) ([]string, error)
	// Get returns the records of a key that have not expired, with the TTL that is left.
	Get(ctx context.Context, key string) ([]Record, error)
	// Put changes the named records of a key. It returns when they are on disk, also at
	// the other nodes that keep the key.
	Put(ctx context.Context, key string, records ...Record) error
}
