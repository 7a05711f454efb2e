package alg

import (
	"hash/maphash"
	"net/netip"
	"sync/atomic"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// A phone may write the outer address of its NAT into Via and Contact as soon as a response has
// shown it, and still the inner one into SDP. Then only its first REGISTER, or its SDP in an
// earlier call, tells of the NAT before the phone answers a call.

// sources is a set of a fixed size, since anybody can send a REGISTER: a source may displace another.
type sources [1 << 12]atomic.Uint64

var natSeed = maphash.MakeSeed()

func (n *sources) slot(source netip.AddrPort) (slot *atomic.Uint64, key uint64) {
	key = maphash.Comparable(natSeed, source)
	return &n[key%uint64(len(n))], key
}

func (n *sources) set(source netip.AddrPort, member bool) {
	if slot, key := n.slot(source); member {
		slot.Store(key)
	} else {
		slot.CompareAndSwap(key, 0)
	}
}

func (n *sources) has(source netip.AddrPort) bool {
	slot, key := n.slot(source)
	return slot.Load() == key
}

// NoteNAT records that the source of a phone's SIP is the outer side of a NAT.
func (a *ALG) NoteNAT(source netip.AddrPort) { a.nats.set(source, true) }

// IsNAT reports whether NoteNAT has had a source, as far as that is still known.
func (a *ALG) IsNAT(source netip.AddrPort) bool { return a.nats.has(source) }

// isInner reports whether an address in a party's SDP is a private one other than its source.
func (e Edge) isInner(addr netip.Addr) bool {
	peer := e.Flow.Remote.Addr().Unmap()
	return state.IsPrivate(addr) && (!state.IsPrivate(peer) || e.isPhone() && addr != peer && sameFamily(addr, peer))
}

// noteSDP remembers whether a phone's SDP has an inner address. A request within a dialog does not
// count, since a PBX sets up direct media by those.
func (a *ALG) noteSDP(m *sipmsg.Message, e Edge) {
	if len(m.Body()) == 0 || !e.isPhone() || m.IsRequest() && m.ToTag() != "" {
		return
	}
	if addr := firstAddress(m); addr.IsValid() && !addr.IsUnspecified() {
		a.innerSDP.set(e.Flow.Remote, e.isInner(addr))
	}
}
