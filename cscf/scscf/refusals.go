package scscf

import (
	"fmt"
	"hash/maphash"
	"sync"

	"bellwether/cscf/digest"
	"bellwether/cscf/role"
)

// Refusal says why a phone of a subscriber was not let in.
type Refusal = role.Refusal

const refusalEntries = 1024

// refusals keeps the last refusal of a subscriber's phones, in bounded memory:
// subscribers who fall to the same entry displace each other.
type refusals struct {
	seed maphash.Seed

	mu      sync.Mutex
	entries [refusalEntries]struct {
		impi string
		last Refusal
	}
}

func newRefusals() *refusals { return &refusals{seed: maphash.MakeSeed()} }

// put keeps a refusal; the zero one forgets what there was.
func (r *refusals) put(impi string, last Refusal) {
	e := &r.entries[maphash.String(r.seed, impi)%refusalEntries]
	r.mu.Lock()
	defer r.mu.Unlock()
	if e.impi == impi || last.Why != "" {
		e.impi, e.last = impi, last
	}
}

// Refused says why a phone of a subscriber was refused last, if none was let in
// since; Why is empty where that is not known.
func (c *CSCF) Refused(impi string) Refusal {
	r := c.refusals
	e := &r.entries[maphash.String(r.seed, impi)%refusalEntries]
	r.mu.Lock()
	defer r.mu.Unlock()
	if e.impi != impi {
		return Refusal{}
	}
	return e.last
}

// wrong says what is wrong with credentials that a subscriber's phone sent.
func (p proof) wrong(cred digest.Credentials) string {
	switch {
	case cred.Username != p.answer.IMPI:
		return fmt.Sprintf("it gives the user name %q for authentication, not %q", cred.Username, p.answer.IMPI)
	case cred.Algorithm == digest.AKAv1MD5:
		return "its SIM has other keys than the subscriber"
	case p.answer.HA1[string(cred.Algorithm)] == "":
		return fmt.Sprintf("it answers with %s, for which the subscriber has no password", cred.Algorithm)
	}
	return "it has another password than the subscriber"
}
