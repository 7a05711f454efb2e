package admission

import (
	"hash/maphash"
	"net/netip"
	"sync"
	"time"

	"bellwether/cscf/eventrouter"
)

// What is let in each second of requests that overload would have refused.
const (
	ofClass  = 100 // of one class, from registered phones; as many from strangers
	ofSender = 50  // from one of them; who goes on to ask for more gets none
)

var seed = maphash.MakeSeed()

// Ration is what each class keeps under overload, so that a flood of one does not starve
// those below it, nor the modest senders of its own. The zero value is whole. It is safe
// for concurrent use.
type Ration struct {
	mu                sync.Mutex
	began             time.Time // the second that is counted
	phones, strangers [eventrouter.NumClasses]int
	asked             [1 << 14]uint8 // by sender; those whose hashes meet share a place
}

// Take reports whether a request that is about to be refused is let in all the same. A
// sender is the flow of a registered phone (bound), else an address.
func (r *Ration) Take(c eventrouter.Class, from netip.AddrPort, bound bool, now time.Time) bool {
	taken := &r.phones[c]
	if !bound {
		taken, from = &r.strangers[c], netip.AddrPortFrom(from.Addr(), 0)
	}
	asked := &r.asked[maphash.Comparable(seed, from)%uint64(len(r.asked))]

	r.mu.Lock()
	defer r.mu.Unlock()
	r.renew(now)
	*asked = min(*asked+1, 2*ofSender)
	if *asked > ofSender || *taken >= ofClass {
		return false
	}
	*taken++
	return true
}

// renew begins another second, if it is time.
func (r *Ration) renew(now time.Time) {
	seconds := min(now.Sub(r.began)/time.Second, 2)
	if seconds <= 0 {
		return
	}
	r.began = now
	clear(r.phones[:])
	clear(r.strangers[:])
	for i, n := range r.asked {
		r.asked[i] -= min(n, uint8(seconds)*ofSender)
	}
}
