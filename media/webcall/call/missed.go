package call

import (
	"bellwether/controller/api"
	"bellwether/cscf/report/cdr"
)

// Missed returns why no agent answered the call that ended with r, as api.MissedCall.Cause, or ""
// if one did.
func (c *Call) Missed(r cdr.Record) (cause string) {
	switch {
	case c.ByVoicemail:
		return api.MissedVoicemail
	case r.Outcome == cdr.Answered:
		return ""
	case c.Closed:
		return api.MissedClosed
	case r.Outcome == cdr.Cancelled && (r.Status == 487 || r.Status == 408):
		return api.MissedAbandoned
	case r.Status == 486, r.Status == 600:
		return api.MissedBusy
	case r.Status == 408, r.Status == 480, r.Status == 487, r.Status == 603:
		return api.MissedUnanswered
	}
	return api.MissedFailed
}
