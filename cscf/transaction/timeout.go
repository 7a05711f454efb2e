package transaction

// ReplyBeforeTimeout has a request other than INVITE answered with 480 if it has
// no final response after 56*T1, while its client still waits. Otherwise a silent
// target leaves it without any: a 408 would come after the client's Timer F, and
// is not sent (RFC 4320 §4.2).
func (r *Request) ReplyBeforeTimeout() {
	if !r.Finished() && !r.tx.invite() {
		r.tx.retry.set(r.layer, 56*r.layer.cfg.T1, r.tx)
	}
}
