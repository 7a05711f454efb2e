package eventrouter

// Progress returns what reports whether the router has moved on since this call: each handler
// that is running now has returned, and if a shard is ready, another has begun. The length
// of the queues plays no part, so a router that is only overloaded moves on.
func (r *Router[E]) Progress() (moved func() bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	handled := r.stats.Handled
	return func() bool { return r.movedSince(handled) }
}

// movedSince takes the number of events that had begun at an earlier time.
func (r *Router[E]) movedSince(handled uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ready > 0 && r.stats.Handled == handled {
		return false
	}
	if r.active == 0 {
		return true
	}
	for i := range r.shards {
		if s := &r.shards[i]; s.running && s.event <= handled {
			return false
		}
	}
	return true
}
