package role

import (
	"hash/maphash"
	"strings"
	"sync"
	"time"
)

const (
	refusalEntries = 1024
	maxWhy         = 512 // bytes
)

var refusalSeed = maphash.MakeSeed()

// Refusals keeps the last refusal of each subscriber in bounded memory:
// subscribers whose IMPIs hash to the same entry displace each other. It
// implements [Refuser]. The zero value is empty and safe for concurrent use.
type Refusals struct {
	mu      sync.Mutex
	entries [refusalEntries]struct {
		impi string
		last Refusal
	}
}

// Put records a subscriber's refusal; the zero Refusal removes the recorded one.
// Put copies its strings, and truncates Why to 512 bytes. Why must quote text
// that comes from a phone, as %q does.
func (t *Refusals) Put(impi string, r Refusal) {
	if len(r.Why) > maxWhy {
		r.Why = strings.ToValidUTF8(r.Why[:maxWhy-len("…")], "") + "…"
	}
	e := &t.entries[maphash.String(refusalSeed, impi)%refusalEntries]
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case r.Why != "":
		e.impi, e.last = strings.Clone(impi), Refusal{At: r.At, Why: strings.Clone(r.Why)}
	case e.impi == impi:
		e.impi, e.last = "", Refusal{}
	}
}

// Accepted records a successful registration, which outdates the subscriber's
// earlier refusals, also those of other roles. It displaces no other
// subscriber's refusal.
func (t *Refusals) Accepted(impi string, at time.Time) {
	e := &t.entries[maphash.String(refusalSeed, impi)%refusalEntries]
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case e.impi == impi && !e.last.At.After(at):
		e.last = Refusal{At: at}
	case e.impi != impi && e.last.Why == "":
		e.impi, e.last = strings.Clone(impi), Refusal{At: at}
	}
}

// Refused returns what was last recorded of a subscriber, or the zero Refusal.
func (t *Refusals) Refused(impi string) Refusal {
	e := &t.entries[maphash.String(refusalSeed, impi)%refusalEntries]
	t.mu.Lock()
	defer t.mu.Unlock()
	if e.impi != impi {
		return Refusal{}
	}
	return e.last
}
