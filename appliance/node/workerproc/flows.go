package workerproc

import (
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
)

// flows are those that are bound at fronts, and until when. There is one for each
// phone, so what many have in common is kept once. The zero value is empty.
type flows struct {
	until  map[flowID]int64 // Unix milliseconds
	places []place
	number map[place]uint32 // in places

	expected int // size of until, when the first flow comes
}

// place is what the flows of many phones have in common.
type place struct {
	node      string
	transport sipmsg.Transport
	local     netip.AddrPort
	four      bool // IPv4, which is not the same as one written as IPv6
	zone      string
}

// flowID is a flow beside its place.
type flowID struct {
	place uint32
	port  uint16
	host  [16]byte
	conn  uint64
}

func split(f sipmsg.Flow) (place, flowID) {
	host := f.Remote.Addr()
	return place{f.Node, f.Transport, f.Local, host.Is4(), host.Zone()},
		flowID{port: f.Remote.Port(), host: host.As16(), conn: f.Conn}
}

func (s *flows) set(f sipmsg.Flow, until time.Time) {
	at, id := split(f)
	n, ok := s.number[at]
	if !ok {
		if s.until == nil {
			s.until, s.number = make(map[flowID]int64, s.expected), map[place]uint32{}
		}
		at.node, at.zone = strings.Clone(at.node), strings.Clone(at.zone) // they outlive the message's buffer
		n = uint32(len(s.places))
		s.places, s.number[at] = append(s.places, at), n
	}
	id.place = n
	s.until[id] = until.UnixMilli()
}

func (s *flows) get(f sipmsg.Flow) (until time.Time, ok bool) {
	at, id := split(f)
	if id.place, ok = s.number[at]; !ok {
		return time.Time{}, false
	}
	ms, ok := s.until[id]
	return time.UnixMilli(ms), ok
}

// atAnyNode reports whether a flow is bound now, whichever node had its address then.
func (s *flows) atAnyNode(f sipmsg.Flow, now time.Time) bool {
	at, id := split(f)
	for _, p := range s.places {
		if at.node = p.node; at == p && now.UnixMilli() < s.until[id] {
			return true
		}
		id.place++
	}
	return false
}

func (s *flows) remove(f sipmsg.Flow) {
	at, id := split(f)
	if n, ok := s.number[at]; ok {
		id.place = n
		delete(s.until, id)
	}
}

// which returns those of the present flows that fit. The result needs no lock.
func (s *flows) which(fits func(sipmsg.Flow) bool) iter.Seq[sipmsg.Flow] {
	places, ids := s.places, slices.AppendSeq(make([]flowID, 0, len(s.until)), maps.Keys(s.until))
	return func(yield func(sipmsg.Flow) bool) {
		for _, id := range ids {
			p := places[id.place]
			host := netip.AddrFrom16(id.host).WithZone(p.zone)
			if p.four {
				host = host.Unmap()
			}
			f := sipmsg.Flow{Node: p.node, Transport: p.transport, Local: p.local, Remote: netip.AddrPortFrom(host, id.port), Conn: id.conn}
			if fits(f) && !yield(f) {
				return
			}
		}
	}
}
