package transaction

// Cancel does to an INVITE what a CANCEL with a Reason from upstream would do.
func (r *Request) Cancel(reason string) {
	defer r.layer.leave(r.layer.enter())
	r.cancel(reason, func() {})
}

// CancelReason is the Reason with which the request was cancelled, or "".
func (r *Request) CancelReason() string { return r.reason }
