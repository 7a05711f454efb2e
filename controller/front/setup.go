package front

import (
	"hash/maphash"
	"maps"
	"net/netip"
	"time"

	"bellwether/cscf/sipmsg"
)

// maxSetups bounds the call setups that are remembered of one connection.
const maxSetups = 32

// noteSetup follows the calls that are being set up over a connection: from an
// initial INVITE to the ACK of its final response.
func (s *stream) noteSetup(m *sipmsg.Message, now time.Time) {
	method := m.Method()
	if method != "ACK" && (method != "INVITE" || m.ToTag() != "") {
		return
	}
	call := maphash.String(s.front.seed, m.CallID())
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.setups, func(other uint64, until time.Time) bool { return other == call || now.After(until) })
	switch {
	case method == "ACK" && len(s.setups) == 0:
		s.setups = nil
	case method == "ACK" || len(s.setups) >= maxSetups:
	case s.setups == nil:
		s.setups = map[uint64]time.Time{call: now.Add(inviteKept)}
	default:
		s.setups[call] = now.Add(inviteKept)
	}
}

// CallSetups counts the calls that registered phones are setting up over TCP and
// TLS connections to some service addresses. Many phones give such a call up when
// its connection is reset, as it is when the address moves.
func (f *Front) CallSetups(addresses ...netip.Addr) int {
	now := time.Now()
	var streams []*stream
	f.streams.mu.Lock()
	for _, s := range f.streams.byID {
		for _, a := range addresses {
			if s.at.addr.Addr() == a && s.bound.Load() > now.UnixMilli() {
				streams = append(streams, s)
			}
		}
	}
	f.streams.mu.Unlock()
	n := 0
	for _, s := range streams {
		s.mu.Lock()
		for _, until := range s.setups {
			if now.Before(until) {
				n++
			}
		}
		s.mu.Unlock()
	}
	return n
}
