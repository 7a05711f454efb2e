package membership

// Answer is what another member says when it is polled.
type Answer struct {
	Leader  string // "": it knows none
	HasLog  bool
	Verdict Verdict
	// Rejection, if not "", says why the handshake has failed. Nothing else is known of the member.
	Rejection string
}

// Verdict is what an Answer means for the data of the node that has asked.
type Verdict int

// The verdicts, the gravest last.
const (
	// Accepted means that the node may start with its data.
	Accepted Verdict = iota
	// Overruled means that the node was restored or recovered, and the earlier history still has a leader.
	Overruled
	// Outdated means that the cluster has gone on without the node's log.
	Outdated
	// Stranger means that the cluster's state does not list the node, as after a restore from before its join.
	Stranger
	// Revoked means that the node was removed or replaced.
	Revoked
)
