package coordinator

import "time"

// Renewed returns when each worker process last renewed its lease with this leader, by instance.
func (o *Coordinator) Renewed() map[uint64]time.Time {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.reign == nil {
		return nil
	}
	out := map[uint64]time.Time{}
	for n := range o.ctl.State().Nodes() {
		if age, ok := o.reign.workers.Age(n.Name, o.now()); ok {
			out[o.reign.workers.Instance(n.Name)] = time.Now().Add(-age)
		}
	}
	return out
}
