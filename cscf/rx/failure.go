package rx

import (
	"fmt"
	"net/netip"

	"bellwether/cscf/diameter"
)

// failure is why a call lacks a bearer: a counter's name, and the cause with its remedy.
type failure struct{ event, why string }

var (
	unreachable  = failure{"bearer_no_pcrf", "no PCRF is connected; see 'bellwether hss peers'"}
	unanswered   = failure{"bearer_unanswered", "the PCRF does not answer; see its log, and 'bellwether hss peers'"}
	videoRefused = failure{"bearer_video_refused", "the PCRF grants audio but no video; add a PCC rule for QCI 2 to the subscriber's APN ims"}
	lost         = failure{"bearer_lost", "the network could not set it up, or has released it; see the logs of the MME and the eNodeB"}
	overLimit    = failure{"bearer_over_limit", "the phone or its P-CSCF has too many Rx sessions; see 'bellwether call list' and 'bellwether hss peers'"}
)

func refusal(result diameter.Result, phone netip.Addr) failure {
	switch result {
	case diameter.ServiceNotAuthorized:
		return failure{"bearer_not_authorized", "the PCRF has no PCC rule for QCI 1 (5063); add one to the subscriber's APN ims"}
	case diameter.IPCANSessionNotAvailable:
		return failure{"bearer_unknown_address", fmt.Sprintf("the PCRF has no session for the address %v (5065); the phone must use the APN ims, and reach the P-CSCF without NAT", phone)}
	}
	return failure{"bearer_refused", fmt.Sprintf("the PCRF answers %v; see its log", result)}
}

// transient reports whether a request with that result is worth repeating (RFC 6733 §7.1).
func transient(result diameter.Result) bool {
	return result == diameter.TooBusy || result == diameter.UnableToDeliver || uint32(result)/1000 == 4
}
