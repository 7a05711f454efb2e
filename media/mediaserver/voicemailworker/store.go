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

	"bellwether/controller/machine"
	"bellwether/cscf/role"
	"bellwether/cscf/transaction"
	"bellwether/ha"
	"bellwether/media/mediaserver/filestore"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

// A kv.Record is an ha.Record under recordPrefix, its key, nameSeparator and its name.
const (
	recordPrefix  = "kv/"
	nameSeparator = "\x00"
)

// record is what the index keeps of an ha.Record. It is small, since each message has two.
type record struct {
	name    string
	value   []byte
	expires int64 // see nanos; 0: never
}

// nanos is UnixNano, unaffected by steps of the clock.
func nanos(t time.Time) int64 { return machine.Unstepped(t).UnixNano() }

func (r record) expired(now time.Time) bool { return r.expires != 0 && r.expires <= nanos(now) }

// at shares the value.
func (r record) at(now time.Time) kv.Record {
	if r.expires == 0 {
		return kv.Record{Name: r.name, Value: r.value}
	}
	return kv.Record{Name: r.name, Value: r.value, TTL: time.Duration(r.expires - nanos(now))}
}

// store is a kv.Store on the records of a group. Values are shared with the ha.Store.
type store struct {
	kv.Audio
	env      role.Env
	maxAudio int64            // bytes
	written  func(key string) // see changed
	mailer   *voicemail.Mailer
	sweeper  *voicemail.Sweeper

	mu     sync.Mutex
	keys   map[string][]record // each sorted by name, and not empty
	chunks int64               // bytes

	files *filestore.Store // see useFiles
}

func isUser(key string) bool { return strings.HasPrefix(key, "sip:") }

func isAudio(key string) bool { return strings.HasPrefix(key, kv.BlobPrefix) }

func loadStore(env role.Env, maxAudio int64) *store {
	s := &store{env: env, maxAudio: maxAudio, keys: map[string][]record{}}
	s.mailer = s.newMailer()
	s.sweeper = voicemail.NewSweeper(s, env.Log, func() []string { return s.keysWith(voicemail.IsMessage) })
	env.Store.Range(env.Group.ID, func(r ha.Record) bool {
		if strings.HasPrefix(r.Key, recordPrefix) {
			s.set(r)
		}
		return true
	})
	return s
}

// set changes the index; a nil value deletes. The caller holds mu.
func (s *store) set(r ha.Record) {
	key, name, _ := strings.Cut(r.Key[len(recordPrefix):], nameSeparator)
	s.drop(key, func(old record) bool { return old.name == name })
	if r.Value == nil {
		return
	}
	kept := record{name: name, value: r.Value}
	if !r.Expires.IsZero() {
		kept.expires = nanos(r.Expires)
	}
	i, _ := slices.BinarySearchFunc(s.keys[key], name, func(r record, name string) int { return strings.Compare(r.name, name) })
	if s.keys[key] = slices.Insert(s.keys[key], i, kept); filestore.InMemory(key) {
		s.chunks += int64(len(r.Value))
	}
}

// drop takes records out of the index. The caller holds mu.
func (s *store) drop(key string, gone func(record) bool) {
	s.keys[key] = slices.DeleteFunc(s.keys[key], func(r record) bool {
		if gone(r) && filestore.InMemory(key) {
			s.chunks -= int64(len(r.value))
		}
		return gone(r)
	})
	if len(s.keys[key]) == 0 {
		delete(s.keys, key)
	}
}

// dropExpired frees the index of expired records. The ha.Store expires its own.
func (s *store) dropExpired() {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for key := range s.keys {
		s.drop(key, func(r record) bool { return r.expired(now) })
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
		if slices.ContainsFunc(records, func(r record) bool { return kv.Listed(r.name) && !r.expired(now) }) {
			keys = append(keys, key)
		}
	}
	s.mu.Unlock()
	return kv.Page(keys, after, limit), nil
}

// InMemory returns the bytes of the audio that is in chunks.
func (s *store) InMemory() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.chunks
}

// Get implements kv.Store.
func (s *store) Get(_ context.Context, key string) ([]kv.Record, error) { return s.records(key), nil }

func (s *store) records(key string) []kv.Record {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []kv.Record
	now := time.Now()
	for _, r := range s.keys[key] {
		if !r.expired(now) {
			r.value = bytes.Clone(r.value)
			all = append(all, r.at(now))
		}
	}
	return all
}

// Put implements kv.Store. It returns when the journal and the standby have the records.
func (s *store) Put(ctx context.Context, key string, records ...kv.Record) error {
	defer s.changed(key)
	defer s.mailer.Written(records)
	defer s.sweeper.Written(key, records)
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
			r.Expires = now.Add(record.TTL)
		}
		if s.set(r); r.Value == nil {
			s.env.Store.Delete(s.env.Group.ID, r.Key, durable)
		} else {
			s.env.Store.Share(s.env.Group.ID, r.Key, r.Value, r.Expires, durable)
		}
	}
	return nil
}

// needsDisk reports whether a Put begins a message or stores something for good. The records
// of a message that is being spoken are kept in memory, since its caller may hang up without a warning.
func needsDisk(key string, records []kv.Record) bool {
	return strings.HasSuffix(key, kv.ProbeSuffix) || slices.ContainsFunc(records, func(r kv.Record) bool { return r.Value != nil && r.TTL == 0 })
}

// admit checks the limits. A full store still takes deletions, and changes of mailboxes.
func (s *store) admit(key string, records []kv.Record, now time.Time) error {
	if disk, ok := s.env.Store.(interface{ DiskFull() bool }); ok && disk.DiskFull() && needsDisk(key, records) {
		return kv.ErrDiskFull
	}
	sizes, before, after := map[string]int{}, 0, 0
	for _, r := range s.keys[key] {
		if !r.expired(now) {
			sizes[r.name] = len(r.value)
			before += len(r.value)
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
	if after > before && after > kv.MaxKeySize {
		return fmt.Errorf("store %d bytes under one key: %w", after, ha.ErrTooLarge)
	}
	return nil
}
