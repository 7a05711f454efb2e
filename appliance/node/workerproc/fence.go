package workerproc

import (
	"time"

	"bellwether/ha"
)

// fencedStore is the store of one engine's role. It refuses writes once the engine has
// stopped. The engine's transactions still run into their timeouts then, and after a
// giveback the process's store would accept their outdated records again.
type fencedStore struct {
	ha.Store
	e *engine
}

func (e *engine) store() fencedStore { return fencedStore{e.p.store, e} }

// admit reports whether a write may proceed, and otherwise fails it as ha.Store does.
func (s fencedStore) admit(durable func(error)) bool {
	stopped := s.e.stopped.Load()
	if stopped && durable != nil {
		go durable(ha.ErrNotServing)
	}
	return !stopped
}

// Put implements ha.Store.
func (s fencedStore) Put(group uint32, key string, value []byte, expires time.Time, durable func(error)) {
	if s.admit(durable) {
		s.Store.Put(group, key, value, expires, durable)
	}
}

// Share implements ha.Store.
func (s fencedStore) Share(group uint32, key string, value []byte, expires time.Time, durable func(error)) {
	if s.admit(durable) {
		s.Store.Share(group, key, value, expires, durable)
	}
}

// PutVolatile is [ha.Replicated.PutVolatile], which the S-CSCF finds by a type assertion.
func (s fencedStore) PutVolatile(group uint32, key string, value []byte, expires time.Time, durable func(error)) {
	if s.admit(durable) {
		s.e.p.store.PutVolatile(group, key, value, expires, durable)
	}
}

// PutDeferred is [ha.Replicated.PutDeferred], found in the same way.
func (s fencedStore) PutDeferred(group uint32, key string, value []byte, expires time.Time, durable func(error)) {
	if s.admit(durable) {
		s.e.p.store.PutDeferred(group, key, value, expires, durable)
	}
}

// Delete implements ha.Store.
func (s fencedStore) Delete(group uint32, key string, durable func(error)) {
	if s.admit(durable) {
		s.Store.Delete(group, key, durable)
	}
}
