package transaction

import (
	"hash/maphash"
	"net/netip"
	"sync"

	"bellwether/cscf/sipmsg"
)

// Shares divides a number of bytes among the senders of requests that wait for their final
// response. Each may have an eighth of what is free, so those who ask much of somebody who
// does not answer always leave room for others. Requests inside dialogs find as many bytes
// again. It is safe for concurrent use; nil has any number.
type Shares struct {
	mu          sync.Mutex
	limit, used int64
	held        map[netip.AddrPort]int64
}

// NewShares divides n bytes.
func NewShares(n int) *Shares { return &Shares{limit: int64(n), held: map[netip.AddrPort]int64{}} }

// overhead is about what a request costs a hop beside its own bytes.
const overhead = 4 << 10

// take takes the share of a request. giveBack is nil where that is none.
func (s *Shares) take(m *sipmsg.Message, from Peer) (giveBack func(), ok bool) {
	if s == nil || from.Group != 0 || m.Method() == "REGISTER" {
		return nil, true
	}
	sender, n, limit := from.Flow.Remote, overhead+spaceOf(m), s.limit
	if inDialog(m) {
		limit *= 2
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held[sender]+n > (limit-s.used)/8 {
		return nil, false
	}
	s.used += n
	s.held[sender] += n
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.used -= n
		if s.held[sender] -= n; s.held[sender] == 0 {
			delete(s.held, sender)
		}
	}, true
}

func inDialog(m *sipmsg.Message) bool { return m.ToTag() != "" && m.Method() != "REGISTER" }

var callSeed = maphash.MakeSeed()

// callOf stands for the Call-ID of a request inside a dialog; 0 for any other.
func callOf(m *sipmsg.Message) uint32 {
	if !inDialog(m) {
		return 0
	}
	return uint32(maphash.String(callSeed, m.CallID())) | 1
}

// full reports whether Config.Max leaves no room for a request.
func (l *Layer) full(m *sipmsg.Message) bool {
	call, most := callOf(m), l.cfg.Max
	if call != 0 && m.Method() == "BYE" {
		most *= 2
	}
	return most > 0 && (l.byCall[call] >= most || call != 0 && len(l.servers) >= 4*most)
}
