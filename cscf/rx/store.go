package rx

import (
	"bytes"
	"errors"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/transaction"
	"bellwether/ha"
)

const (
	sessionPrefix  = "rx/session/"
	recordLifetime = 24 * time.Hour // renewed after half
)

// decoder accepts tags and Call-IDs that are not UTF-8. Its options are valid.
var decoder, _ = cbor.DecOptions{UTF8: cbor.UTF8DecodeInvalid}.DecMode()

// volatileStore acknowledges a record when the standby has it, without waiting for the disk.
type volatileStore interface {
	PutVolatile(group uint32, key string, value []byte, expires time.Time, durable func(error))
}

func (t *Sessions) load() {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	t.env.Store.Range(t.env.Group.ID, func(r ha.Record) bool {
		if strings.HasPrefix(r.Key, sessionPrefix) && !r.Expired(now) {
			s := &session{stored: bytes.Clone(r.Value), storedAt: r.Expires.Add(-recordLifetime)}
			if err := decoder.Unmarshal(r.Value, s); err != nil || s.Call.Caller > Far {
				t.env.Log.Error("skip an Rx session that cannot be read", "key", r.Key, "err", err)
				return true
			}
			s.open = s.Open
			t.add(s)
			t.schedule(s)
		}
		return true
	})
}

// save stores a session if it has changed, and then does what is due. The call's messages in l,
// which may be nil, wait for the standby.
func (t *Sessions) save(l *transaction.Layer, s *session) {
	if t.ctx.Err() != nil || t.byID[s.ID] != s {
		return
	}
	if s.Call.Ended && s.EndedAt.IsZero() {
		t.retire(s)
	}
	if s.Open = s.open || s.needsAAR(); s.Call.Ended && !s.Open {
		delete(t.byID, s.ID)
		t.env.Store.Delete(t.env.Group.ID, sessionPrefix+s.ID, nil)
		return
	}
	record, _ := cbor.Marshal(s) // every field can be encoded
	if bytes.Equal(record, s.stored) && time.Since(s.storedAt) < recordLifetime/2 {
		t.schedule(s)
		return
	}
	put, resume := t.env.Store.Put, hold(l, s.CallID)
	if v, ok := t.env.Store.(volatileStore); ok {
		put = v.PutVolatile
	}
	s.stored, s.storedAt = record, time.Now()
	s.writes++
	put(t.env.Group.ID, sessionPrefix+s.ID, record, s.storedAt.Add(recordLifetime), func(err error) {
		resume(err)
		go t.written(s) // the store must not wait for mu
	})
}

func (t *Sessions) written(s *session) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s.writes--
	t.schedule(s)
}

// hold holds back a call's messages in l, if that is not nil, until the result of a write.
func hold(l *transaction.Layer, callID string) (resume func(error)) {
	if l == nil {
		return func(error) {}
	}
	release, env := l.Hold(callID), l.Env()
	return func(err error) {
		if errors.Is(err, ha.ErrNotServing) {
			err = transaction.ErrDeposed
		}
		env.Post(func() { release(err) })
	}
}
