package voicemailworker

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/role"
	"bellwether/cscf/transaction"
	"bellwether/ha"
	"bellwether/media/mediaserver/kv"
)

// A kv.Record is an ha.Record under recordPrefix, its key, nameSeparator and its name.
const (
	recordPrefix  = "kv/"
	nameSeparator = "\x00"
)

// store is a kv.Store on the records of a group. Values are shared with the ha.Store.
type store struct {
	kv.Audio
	env      role.Env
	maxAudio int64            // bytes
	written  func(key string) // see changed

	mu    sync.Mutex
	keys  map[string]map[string]ha.Record // by key and name
	audio int64                           // bytes under keys that are no user
}

func isUser(key string) bool { return strings.HasPrefix(key, "sip:") }

func isAudio(key string) bool { return strings.HasPrefix(key, kv.BlobPrefix) }

func loadStore(env role.Env, maxAudio int64) *store {
	s := &store{env: env, maxAudio: maxAudio, keys: map[string]map[string]ha.Record{}}
	s.Audio = kv.Chunks{Records: s}
	env.Store.Range(env.Group.ID, func(r ha.Record) bool {
		if rest, ok := strings.CutPrefix(r.Key, recordPrefix); ok {
			key, name, _ := strings.Cut(rest, nameSeparator)
			s.set(key, name, r)
		}
		return true
	})
	return s
}

// set changes the index; a nil value deletes. The caller holds mu.
func (s *store) set(key, name string, r ha.Record) {
	records := s.keys[key]
	if isAudio(key) {
		s.audio += int64(len(r.Value) - len(records[name].Value))
	}
	switch {
	case r.Value == nil:
		if delete(records, name); len(records) == 0 {
			delete(s.keys, key)
		}
	case records == nil:
		s.keys[key] = map[string]ha.Record{name: r}
	default:
		records[name] = r
	}
}

// dropExpired frees the index of expired records. The ha.Store expires its own.
func (s *store) dropExpired() {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for key, records := range s.keys {
		for name, r := range records {
			if r.Expired(now) {
				s.set(key, name, ha.Record{})
			}
		}
	}
}

// users returns the keys that are SIP URIs.
func (s *store) users() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Collect(maps.Keys(s.keys)), func(key string) bool { return !isUser(key) })
}

// Keys implements kv.Store.
func (s *store) Keys(_ context.Context, after string, limit int) (keys []string, _ error) {
	s.mu.Lock()
	now := time.Now()
	for key, records := range s.keys {
		for name, r := range records {
			if kv.Listed(name) && !r.Expired(now) {
				keys = append(keys, key)
				break
			}
		}
	}
	s.mu.Unlock()
	return kv.Page(keys, after, limit), nil
}

// Storage returns the use of the store.
func (s *store) Storage() api.VoicemailStorage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return api.VoicemailStorage{Bytes: s.audio, InMemory: s.audio, Limit: s.maxAudio}
}

// Get implements kv.Store.
func (s *store) Get(_ context.Context, key string) ([]kv.Record, error) { return s.records(key), nil }

func (s *store) records(key string) []kv.Record {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []kv.Record
	now := time.Now()
	for name, r := range s.keys[key] {
		if r.Expired(now) {
			continue
		}
		record := kv.Record{Name: name, Value: bytes.Clone(r.Value)}
		if !r.Expires.IsZero() {
			record.TTL = r.Expires.Sub(now)
		}
		all = append(all, record)
	}
	slices.SortFunc(all, func(a, b kv.Record) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// Put implements kv.Store. It returns when the journal and the standby have the records.
func (s *store) Put(ctx context.Context, key string, records ...kv.Record) error {
	defer s.changed(key)
	records = slices.Clone(records)
	for i := range records {
		records[i].Value = bytes.Clone(records[i].Value)
	}
	results := make(chan error, len(records)+1)
	s.env.Do(key, func(_ *transaction.Layer, err error) {
		if err == nil {
			err = s.write(key, records, func(err error) { results <- err })
		}
		results <- err
	})
	for range cap(results) {
		select {
		case err := <-results:
			if err != nil {
				return err
			}
		case <-ctx.Done():
			return fmt.Errorf("store a record: %w", ctx.Err())
		}
	}
	return nil
}

// write calls durable once for each record, unless it returns an error.
func (s *store) write(key string, records []kv.Record, durable func(error)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if err := s.admit(key, records, now); err != nil {
		return err
	}
	for _, record := range records {
		r := ha.Record{Key: recordPrefix + key + nameSeparator + record.Name, Value: record.Value}
		if record.TTL != 0 {
			r.Expires = now.Add(record.TTL).Round(0)
		}
		if s.set(key, record.Name, r); r.Value == nil {
			s.env.Store.Delete(s.env.Group.ID, r.Key, durable)
		} else {
			s.env.Store.Share(s.env.Group.ID, r.Key, r.Value, r.Expires, durable)
		}
	}
	return nil
}

// needsDisk reports whether a Put begins a message or stores something for good. A message
// that is being spoken is completed in memory, since its caller may hang up without a warning.
func needsDisk(key string, records []kv.Record) bool {
	return strings.HasSuffix(key, kv.ProbeSuffix) || slices.ContainsFunc(records, func(r kv.Record) bool { return r.Value != nil && r.TTL == 0 })
}

// admit checks the limits. A full store still takes deletions, and changes of mailboxes.
func (s *store) admit(key string, records []kv.Record, now time.Time) error {
	if disk, ok := s.env.Store.(interface{ DiskFull() bool }); ok && disk.DiskFull() && needsDisk(key, records) {
		return kv.ErrDiskFull
	}
	sizes, before, after := map[string]int{}, 0, 0
	for name, r := range s.keys[key] {
		if !r.Expired(now) {
			sizes[name] = len(r.Value)
			before += len(r.Value)
		}
	}
	for _, r := range records {
		if sizes[r.Name] = len(r.Value); len(r.Value) > kv.MaxValue {
			return fmt.Errorf("store a record of %d bytes: %w", len(r.Value), ha.ErrTooLarge)
		}
	}
	for _, size := range sizes {
		after += size
	}
	switch {
	case after <= before:
	case after > kv.MaxKeySize:
		return fmt.Errorf("store %d bytes under one key: %w", after, ha.ErrTooLarge)
	case isAudio(key) && s.audio+int64(after-before) > s.maxAudio:
		return kv.ErrFull
	}
	return nil
}
