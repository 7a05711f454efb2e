package notifier

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"bellwether/ha"
)

// maxTableSize bounds the encoded values of a table, in bytes.
const maxTableSize = 64 << 20

// table holds the records of one key prefix until they expire.
type table[T any] struct {
	cfg    Config
	prefix string

	mu   sync.Mutex
	rows map[string]*row[T]
	size int
}

type row[T any] struct {
	value T
	size  int
	stop  func()
}

func newTable[T any](cfg Config, prefix string) *table[T] {
	return &table[T]{cfg: cfg, prefix: prefix, rows: map[string]*row[T]{}}
}

// get returns a value, which must not be changed; zero if there is none.
func (t *table[T]) get(key string) (value T) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.rows[key]; r != nil {
		return r.value
	}
	return value
}

// put stores a value. If the table is full, put returns false and does not call durable.
func (t *table[T]) put(key string, value T, expires time.Time, durable func(error)) bool {
	raw := encode(value)
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.set(strings.Clone(key), &row[T]{value: value, size: len(raw)}, expires) {
		return false
	}
	t.cfg.Store.Share(t.cfg.Group, t.prefix+key, raw, expires, durable)
	return true
}

func (t *table[T]) load(record ha.Record) error {
	r := &row[T]{size: len(record.Value)}
	if err := decoding.Unmarshal(record.Value, &r.value); err != nil {
		return fmt.Errorf("decode record: %w", err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.set(strings.TrimPrefix(record.Key, t.prefix), r, record.Expires)
	return nil
}

func (t *table[T]) set(key string, r *row[T], expires time.Time) bool {
	old := t.rows[key]
	if old == nil {
		old = &row[T]{stop: func() {}}
	}
	if t.size+r.size-old.size > maxTableSize {
		return false
	}
	old.stop()
	t.rows[key], t.size = r, t.size+r.size-old.size
	r.stop = t.cfg.After(time.Until(expires), func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.rows[key] == r {
			delete(t.rows, key)
			t.size -= r.size
			t.cfg.Store.Delete(t.cfg.Group, t.prefix+key, nil)
		}
	})
	return true
}

func (t *table[T]) stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range t.rows {
		r.stop()
	}
}
