package callreport

import (
	"bellwether/controller/api"
	"bellwether/cscf/service/release"
)

// HangUpError says why an order was not carried out in full. silent, if not "", names a worker or
// a PN that did not confirm it.
func HangUpError(o release.Order, r release.Result, silent string) error {
	switch {
	case o.CallID != "" && len(r.Ended) > 0:
		return nil
	case o.CallID != "" && len(r.Emergency) > 0:
		return api.Errorf(api.Conflict, "%.64q is an emergency call", o.CallID).Advise("leave it to its parties").OrForce()
	case silent != "":
		return api.Errorf(api.Unavailable, "ended calls: %d; %s did not confirm, so others may go on", len(r.Ended), silent).
			Advise("see in 'bellwether status' whether it is down or not upgraded, then try again")
	case len(r.Kept) > 0:
		return api.Errorf(api.Conflict, "ended calls: %d; calls that began before an upgrade, or have oversized identifiers, go on: %d, such as %.256q",
			len(r.Ended), len(r.Kept), r.Kept[0]).Advise("end an outside call by its Call-ID, and any other at a phone")
	case o.CallID != "":
		return api.Errorf(api.NotFound, "there is no call %.64q", o.CallID).Advise("see 'bellwether call list'")
	}
	return nil
}
