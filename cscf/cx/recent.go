package cx

import "time"

// A generation of a Recent ends at this size or age. The age exceeds the time that a
// phone has to answer a challenge.
const (
	recentEntries = 16384
	recentAge     = time.Minute
)

// Recent is a bounded map for what unauthenticated requests leave behind. It forgets
// its entries in two generations. The zero value is ready; it has no lock.
type Recent[V any] struct {
	current, older map[string]V
	began          time.Time
}

// Get returns the value of a key, or the zero value.
func (r *Recent[V]) Get(key string, now time.Time) V {
	r.rotate(now)
	if v, ok := r.current[key]; ok {
		return v
	}
	return r.older[key]
}

// Put stores a value.
func (r *Recent[V]) Put(key string, v V, now time.Time) {
	r.rotate(now)
	r.current[key] = v
}

func (r *Recent[V]) rotate(now time.Time) {
	if age := now.Sub(r.began); age > recentAge || len(r.current) >= recentEntries {
		r.current, r.older, r.began = map[string]V{}, r.current, now
		if age > 2*recentAge {
			r.older = nil
		}
	}
}
