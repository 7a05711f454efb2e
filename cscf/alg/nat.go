package alg

import (
	"hash/maphash"
	"net/netip"
	"sync/atomic"
)

// A phone may write the outer address of its NAT into Via and Contact as soon as a response has
// shown it, and still the inner one into SDP. If the outer one is private too, only its first
// REGISTER tells of the NAT before the phone answers a call.

// natSources has the sources whose REGISTER has shown a NAT. Its size is fixed, since anybody can
// send one: a source may displace another.
type natSources [1 << 12]atomic.Uint64

var natSeed = maphash.MakeSeed()

func (n *natSources) slot(source netip.AddrPort) (slot *atomic.Uint64, key uint64) {
	key = maphash.Comparable(natSeed, source)
	return &n[key%uint64(len(n))], key
}

// NoteNAT records that the source of a phone's SIP is the outer side of a NAT.
func (a *ALG) NoteNAT(source netip.AddrPort) {
	slot, key := a.nats.slot(source)
	slot.Store(key)
}

// IsNAT reports whether NoteNAT has had a source, as far as that is still known.
func (a *ALG) IsNAT(source netip.AddrPort) bool {
	slot, key := a.nats.slot(source)
	return slot.Load() == key
}
