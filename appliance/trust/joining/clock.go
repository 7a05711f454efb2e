package joining

import (
	"time"

	"bellwether/appliance/trust/pki"
)

const (
	// HarmlessSkew is by how much a clock may be off and still date a certificate.
	HarmlessSkew = 24 * time.Hour
	// awaitWitnesses is how long a node that has started waits for another to answer.
	awaitWitnesses = 10 * time.Minute
)

// Witnesses is what the other nodes say about a node's clock and certificate.
type Witnesses struct {
	None    bool          // the cluster has no other node
	Refused bool          // one answers, and the handshake fails
	Heard   bool          // one tells its time
	Ahead   time.Duration // of this node's clock; valid if Heard
}

// allowRenewal reports whether a certificate that is due by this node's clock is to be renewed.
// One that a wrong clock has dated would end that node's doubt of its clock, and so lock it out.
func (w Witnesses) allowRenewal(c pki.Certificate, now time.Time, running time.Duration) bool {
	if w.Heard {
		return w.Ahead.Abs() <= HarmlessSkew || c.Stale(now.Add(-w.Ahead))
	}
	return w.None || w.Refused || running >= min(awaitWitnesses, c.NotAfter.Sub(c.NotBefore)/renewPart)
}
