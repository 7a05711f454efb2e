package transaction

import "slices"

// endOthers cancels the pending targets if Forward.Decisive says so of a refusal. One that is
// silent delays the decision by 2*T1.
func (r *Request) endOthers(f final) {
	decisive := f.forward.Decisive
	if decisive == nil || f.m == nil || len(r.live)+len(r.waiting) == 0 || !decisive(f.target, f.m) {
		return
	}
	r.waiting = nil
	r.cancelLive("")
	l, cancelled := r.layer, slices.Clone(r.live)
	l.env.After(2*l.cfg.T1, func() {
		defer l.leave(l.enter())
		if !r.decided && len(r.live) > 0 && slices.Contains(cancelled, r.live[len(r.live)-1]) {
			r.Abandon()
			r.settle()
		}
	})
}
