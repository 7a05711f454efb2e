package pcscf

import (
	"maps"
	"strings"
	"sync"
	"time"

	"bellwether/cscf/hss/digest"
)

// nonceCounts remembers the answers to a 407 that were accepted, so that none can be
// replayed by a host to which a NAT gives the flow later. Only a right password adds
// an entry, and the entry goes with its nonces. The store does not have them.
type nonceCounts struct {
	mu    sync.Mutex
	uses  map[string]digest.Uses // by IMPI
	swept time.Time
}

// check calls verify with the uses of a subscriber, and keeps what verify notes.
func (n *nonceCounts) check(impi string, now time.Time, verify func(*digest.Uses) digest.Verdict) digest.Verdict {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.uses == nil {
		n.uses = map[string]digest.Uses{}
	}
	if now.Sub(n.swept) > nonceLifetime {
		maps.DeleteFunc(n.uses, func(_ string, u digest.Uses) bool { return now.After(u.Until(nonceLifetime)) })
		n.swept = now
	}
	uses := n.uses[impi]
	verdict := verify(&uses)
	if verdict != digest.Wrong {
		n.uses[strings.Clone(impi)] = uses
	}
	return verdict
}

// nonceTime is the NonceTime of a subscriber's uses.
func (n *nonceCounts) nonceTime(impi string, now time.Time) time.Time {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.uses[impi].NonceTime(now)
}
