// Package kvtest is a kv.Store in memory, for tests. It enforces the limits of the
// contract, and fails on demand.
package kvtest

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"bellwether/media/mediaserver/kv"
)

// Store is empty as its zero value.
type Store struct {
	mu             sync.Mutex
	keys           map[string]map[string]entry
	getErr, putErr error
}

type entry struct {
	value   []byte
	expires time.Time // zero: never
}

// Fail sets the errors of all later calls of Get and of Put; nil is none.
func (s *Store) Fail(get, put error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.getErr, s.putErr = get, put
}

// live returns a copy of the entries of a key that have not expired.
func (s *Store) live(key string) map[string]entry {
	entries := map[string]entry{}
	for name, e := range s.keys[key] {
		if e.expires.IsZero() || time.Now().Before(e.expires) {
			entries[name] = e
		}
	}
	return entries
}

// Keys implements kv.Store.
func (s *Store) Keys(ctx context.Context, after string, limit int) (keys []string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key := range s.keys {
		if slices.ContainsFunc(slices.Collect(maps.Keys(s.live(key))), kv.Listed) {
			keys = append(keys, key)
		}
	}
	return kv.Page(keys, after, limit), cmp.Or(ctx.Err(), s.getErr)
}

// AllKeys returns the keys that have records, sorted.
func (s *Store) AllKeys() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.keys)), func(key string) bool { return len(s.live(key)) == 0 })
}

// Get implements kv.Store.
func (s *Store) Get(ctx context.Context, key string) ([]kv.Record, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := cmp.Or(ctx.Err(), s.getErr); err != nil {
		return nil, err
	}
	var records []kv.Record
	for name, e := range s.live(key) {
		r := kv.Record{Name: name, Value: bytes.Clone(e.value)}
		if !e.expires.IsZero() {
			r.TTL = max(time.Until(e.expires), 1)
		}
		records = append(records, r)
	}
	return records, nil
}

// Put implements kv.Store.
func (s *Store) Put(ctx context.Context, key string, records ...kv.Record) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := cmp.Or(ctx.Err(), s.putErr); err != nil {
		return err
	}
	entries := s.live(key)
	for _, r := range records {
		e := entry{value: bytes.Clone(r.Value)}
		if r.TTL != 0 {
			e.expires = time.Now().Add(r.TTL)
		}
		if entries[r.Name] = e; r.Value == nil {
			delete(entries, r.Name)
		}
	}
	size := 0
	for name, e := range entries {
		if size += len(e.value); len(e.value) > kv.MaxValue || size > kv.MaxKeySize {
			return fmt.Errorf("put %s of %s: too large", name, key)
		}
	}
	if s.keys == nil {
		s.keys = map[string]map[string]entry{}
	}
	s.keys[key] = entries
	return nil
}
