package transaction

import (
	"slices"

	"bellwether/cscf/sipmsg"
)

// Abandon gives up the pending branches, so that the role can Forward elsewhere or Reply
// at once. They are cancelled and not retransmitted. Of their responses only a 2xx to an
// INVITE still goes upstream (RFC 3261 §16.7 step 5).
func (r *Request) Abandon() {
	defer r.layer.leave(r.layer.enter())
	for _, b := range r.live {
		b.abandoned = true
		b.retry.clear()
		if b.cancel(""); !b.invite {
			b.terminate()
		}
	}
	r.live = nil
}

// Proceeding reports whether a pending branch has had a provisional response, 100 included.
func (r *Request) Proceeding() bool {
	return slices.ContainsFunc(r.live, func(b *branch) bool { return b.state == proceeding })
}

// Cancelled reports whether a CANCEL has come for the request.
func (r *Request) Cancelled() bool { return r.cancelled }

// RecoveredBranch returns what the predecessor of a recovered request sent on its first
// pending branch, or else the ACK of its last refusal, which has that branch's Route. The
// Message is nil if there is neither, and after the first Forward.
func (r *Request) RecoveredBranch() (t Target) {
	switch rec := r.recovered; {
	case rec == nil:
	case len(rec.Live) > 0:
		t.Message, _ = sipmsg.Parse(rec.Live[0].Message) // as check did
		t.To = rec.Live[0].To.peer()
	case len(rec.Finals) > 0:
		last := rec.Finals[len(rec.Finals)-1]
		if t.To = last.To.peer(); len(last.Ack) > 0 {
			t.Message, _ = sipmsg.Parse(last.Ack)
		}
	}
	return t
}
