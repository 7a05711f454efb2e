package failure

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// Path follows a response upstream of its P-CSCF's record to the worker where it arose,
// as far as inner has the records. It begins with edge.
func Path(edge Record, inner []Record) []Record {
	path := []Record{edge}
	inner = slices.Clone(inner)
	for {
		last := &path[len(path)-1]
		if last.Origin != transaction.Relayed || last.Next.Group == 0 && last.Worker.Kind != state.SCSCF {
			return path
		}
		worker, previous := last.Next.Group, last.Worker.Group
		if worker == 0 { // a proxy application server returns the request to its S-CSCF
			worker, previous = previous, 0
		}
		follows := func(r Record) bool {
			return r.CallID == edge.CallID && r.Method == edge.Method && r.Worker.Group == worker && r.Previous.Group == previous && r.Status == last.Received
		}
		i := slices.IndexFunc(inner, func(r Record) bool { return follows(r) && r.CSeq == last.CSeq })
		if i < 0 && len(path) == 1 && edge.Method == "INVITE" { // the IBCF gives a trunk's call a CSeq of its own
			i = slices.IndexFunc(inner, follows)
		}
		if i < 0 {
			return path
		}
		path = append(path, inner[i])
		inner = slices.Delete(inner, i, i+1)
	}
}

// Cause explains the last record of a path to an operator, with a stable code.
func Cause(r Record) (code, text string) {
	if r.Trunk != "" {
		return "trunk", "trunk " + r.Trunk + ": " + r.Reason
	}
	if strings.HasSuffix(r.Reason, " bellwether-amr") {
		return "rejected", "no common codec; install the package bellwether-amr on each node"
	}
	worker, next := r.Worker.String(), r.Next.String()
	// An S-CSCF reaches phones through a P-CSCF, so an address beyond it is a server.
	server := r.Worker.Kind == state.SCSCF && r.Next.Group == 0 && r.Next.Name != ""
	if server {
		next = "application server " + r.Next.Name
	}
	switch r.Origin {
	case transaction.Overload:
		return "overload", "overload of " + worker
	case transaction.Timeout:
		if r.Next.Group != 0 || server { // later hops send no 408 but to an INVITE (RFC 4320 §4.2)
			return "timeout", "timeout at or beyond " + next
		}
		return "timeout", "callee timeout"
	case transaction.RingTimeout:
		return "no_answer", "callee did not answer"
	case transaction.Unreachable:
		return "unreachable", next + " is unreachable"
	case transaction.NoRoute:
		return "no_route", "no " + missingHop(r) + " available"
	case transaction.Relayed:
		if r.Next.Group != 0 || server {
			return "relayed", "rejected at or beyond " + next
		}
		return "callee", cmp.Or(calleeCauses[r.Received], "rejected by the callee")
	}
	return "rejected", cmp.Or(localCause(r), "rejected by "+worker+": "+r.Reason)
}

// String names a party in a sentence.
func (p Party) String() string {
	if p.Group == 0 {
		return "the callee"
	}
	return strings.TrimSpace(p.KindName() + " " + p.Name)
}

// KindName is the kind as the standards write it, such as "S-CSCF".
func (p Party) KindName() string {
	if strings.HasSuffix(string(p.Kind), "-cscf") || p.Kind == state.PN {
		return strings.ToUpper(string(p.Kind))
	}
	return string(p.Kind)
}

// missingHop names the kind of worker to which a request could not be routed.
func missingHop(r Record) string {
	switch kind := r.Worker.Kind; {
	case kind == state.PCSCF && r.Method == "REGISTER":
		return "I-CSCF"
	case kind == state.PCSCF, kind == state.ICSCF:
		return "S-CSCF"
	case kind == state.SCSCF && r.Status == 480:
		return "P-CSCF of the callee"
	case kind == state.SCSCF && r.Method == "INVITE" && r.Previous.Kind == state.PCSCF:
		return "I-CSCF or next hop"
	}
	return "next hop"
}

var calleeCauses = map[int]string{
	408: "callee sent a timeout", 480: "callee unavailable", 481: "callee has no such dialog",
	486: "callee busy", 488: "callee rejected the media", 500: "error in the callee's phone",
	501: "not implemented by the callee", 503: "callee out of service",
	600: "callee busy", 603: "callee declined",
}

// localCause explains a response that a CSCF decided itself; "" if its phrase says as much.
func localCause(r Record) string {
	switch kind := r.Worker.Kind; {
	case !slices.Contains([]state.Kind{state.PCSCF, state.ICSCF, state.SCSCF, state.PN}, kind):
	case r.Status == 380:
		return "emergency calls are not served"
	case r.Reason == dialplan.ReasonClass:
		return "the caller's class does not allow the number"
	case r.Reason == sipmsg.NetworkNotAllowed:
		return "sent from outside the user's networks"
	case r.Reason == dialplan.ReasonCallLimit:
		return "the caller is at the limit of outside calls"
	case r.Reason == dialplan.ReasonNoRoute:
		return "the dial plan has no route for the number"
	case kind == state.PCSCF && strings.Contains(r.Reason, "Trunk"):
	case r.Status == 407:
		return "challenged: not sent from the registered address"
	case r.Status == 403 && r.Method == "REGISTER" && r.Reason == "Forbidden", kind == state.PN && r.Reason == sipmsg.WrongCredentials:
		return "wrong credentials or unknown subscriber"
	case r.Status == 404, r.Status == 604:
		return "unknown or barred callee"
	case r.Status == 430:
		return "callee's connection lost"
	case r.Status == 480 && kind == state.ICSCF:
		return "callee not registered"
	case r.Status == 480:
		return "callee has no usable contact"
	case r.Status == 481:
		return "no such dialog or transaction"
	case r.Status == 503 && kind == state.SCSCF:
		return "dialog limit of " + r.Worker.String()
	case r.Status == 504 && r.Reason == "Application Server Unavailable":
		return "application server unavailable; see the log of " + r.Worker.String()
	case r.Status == 504 && kind == state.ICSCF:
		return "no S-CSCF assigned, or HSS error"
	}
	return ""
}
