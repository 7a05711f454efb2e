package filestore

import (
	"context"
	"encoding/json"
	"strings"
	"time"

	"bellwether/media/mediaserver/kv"
)

const (
	entryName = "file"
	// grace is how long a file is kept without an entry or without a reference. An entry
	// outlives its file by as much, for the nodes that are down.
	grace = 7 * 24 * time.Hour
)

// entry is the record of a file. Its JSON is stored.
type entry struct {
	Deleted      bool  `json:"deleted,omitempty"`
	Unreferenced int64 `json:"unreferenced,omitempty"` // since when no record refers to it, in Unix seconds

	ttl time.Duration // of the file; 0: it does not expire
}

func keyOf(b kv.Blob) string { return kv.BlobPrefix + nameOf(b) }

// InMemory reports whether a key is one of kv.Chunks.
func InMemory(key string) bool {
	return strings.HasPrefix(key, kv.BlobPrefix) && !strings.Contains(key, ".")
}

// entryOf returns an entry whose file has expired as deleted. A damaged one keeps its file.
func entryOf(r kv.Record) (e entry) {
	_ = json.Unmarshal(r.Value, &e)
	if r.TTL != 0 {
		e.ttl = max(0, r.TTL-grace)
		e.Deleted = e.Deleted || e.ttl == 0
	}
	return e
}

// covers reports whether the file is kept for as long as a reference.
func (e entry) covers(ref kv.Ref) bool {
	return !e.Deleted && e.Unreferenced == 0 && (e.ttl == 0 || ref.TTL != 0 && ref.TTL < e.ttl+time.Hour)
}

func (s *Store) entry(ctx context.Context, b kv.Blob) (e entry, found bool, err error) {
	records, err := s.host.Get(ctx, keyOf(b))
	r, found := kv.Find(records, entryName)
	return entryOf(r), found, err
}

func (s *Store) putEntry(ctx context.Context, b kv.Blob, e entry) error {
	r := kv.Record{Name: entryName}
	r.Value, _ = json.Marshal(e) // its fields cannot fail
	if e.Deleted || e.ttl != 0 {
		r.TTL = e.ttl + grace
	}
	added := 0
	if s.host.View().Nodes != nil {
		if was, found, _ := s.entry(ctx, b); found && !was.Deleted {
			added--
		}
		if !e.Deleted {
			added++
		}
	}
	s.count(b, added) // a sync sees the entry before Put returns
	err := s.host.Put(ctx, keyOf(b), r)
	if err != nil {
		s.count(b, -added)
	}
	return err
}

// owned returns the entries that this node owns, and the ids of the audio whose first chunk it owns.
func (s *Store) owned() (entries map[kv.Blob]entry, chunked map[string]bool) {
	entries, chunked = map[kv.Blob]entry{}, map[string]bool{}
	s.host.Owned(func(key string, r kv.Record) {
		if id, first, ok := kv.ParseChunk(key); ok && first {
			chunked[id] = true
		} else if b, ok := parseName(strings.TrimPrefix(key, kv.BlobPrefix)); ok {
			entries[b] = entryOf(r)
		}
	})
	return entries, chunked
}
