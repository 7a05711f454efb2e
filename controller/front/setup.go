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

// noteSetup follows the calls that are being set up over a connection, by what the phone sends:
// from an initial INVITE to its ACK, and from a provisional response to the final one.
func (s *stream) noteSetup(m *sipmsg.Message, now time.Time) {
	_, method := m.CSeq()
	if method != "ACK" && (method != "INVITE" || m.IsRequest() && m.ToTag() != "") {
		return
	}
	over := method == "ACK" || m.Status() >= 200
	call := maphash.String(s.front.seed, m.CallID())
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.setups, func(other uint64, until time.Time) bool { return other == call || now.After(until) })
	switch {
	case over && len(s.setups) == 0:
		s.setups = nil
	case over || len(s.setups) >= maxSetups:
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
	n := 0
	for _, s := range f.boundStreams(addresses, now) {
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
