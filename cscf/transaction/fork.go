package transaction

import (
	"slices"

	"bellwether/cscf/sipmsg"
)

// Fork sends the request to one more target at once, beside the branches that are
// pending. Forward.Response may call it for a refusal and drop that, which then
// competes again with the new branch's response. It reports false, and does nothing,
// if the request was cancelled, has its final response, or has not been forwarded yet.
func (r *Request) Fork(t Target, response func(*Request, *Target, *sipmsg.Message) Verdict) bool {
	if r.Finished() || r.cancelled || r.answered || r.held || r.targets == 0 || r.recovered != nil {
		return false
	}
	defer r.layer.leave(r.layer.enter())
	r.decided, r.forked = false, true
	r.finals, r.deciding = append(r.finals, r.deciding...), nil // a successor must acknowledge them
	r.waiting = slices.Insert(r.waiting, 0, group{forward: &Forward{Response: response}, targets: []Target{t}, index: r.targets})
	r.targets++
	r.startGroup()
	return true
}

// CancelPending cancels the pending branches without a Reason, so that their phones
// list a missed call (RFC 3326 §3.1).
func (r *Request) CancelPending() {
	defer r.layer.leave(r.layer.enter())
	r.cancelLive("")
}

// SentTo reports whether the request has or had a branch to an engine, also a
// predecessor's.
func (r *Request) SentTo(group uint32) bool {
	return slices.ContainsFunc(r.live, func(b *branch) bool { return b.to.Group == group }) ||
		slices.ContainsFunc(slices.Concat(r.finals, r.deciding), func(f final) bool { return f.target.To.Group == group })
}
