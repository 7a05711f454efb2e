package alg

import (
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

const (
	portsPerStream = 4 // RTP and RTCP of the access side, and then of the core side
	userShare      = 4 // one user gets at most a quarter of a group's streams
	minUserStreams = 2
	emergencyShare = 100 // one stream in so many is reserved for emergency calls
)

// ReasonNoPort is the reason phrase of a refusal for lack of ports. A proxy forwards no 503
// (RFC 3261 §16.7), so the status is 500 inside the cluster, and the caller's edge makes it 503.
const ReasonNoPort = "No Media Port"

// LacksPort reports whether a response is that 500.
func LacksPort(m *sipmsg.Message) bool { return m.Status() == 500 && m.Reason() == ReasonNoPort }

// ports is a group's use of the port range.
type ports struct {
	used      map[uint16]bool // RTP ports of our sessions
	busy      map[uint16]bool // RTP ports of the pairs that others have bound
	streams   map[string]int  // by user
	next      int             // ports are used in turn, so that late packets reach no other call
	exhausted time.Time
}

// allocate gives the stream at an index its ports, unless it has some. The groups of one
// node divide the range among them.
func (a *ALG) allocate(g *leg, index int) bool {
	for len(g.Streams) <= index {
		g.Streams = append(g.Streams, stream{})
	}
	if has := g.Streams[index].Port != 0; has || g.ended {
		return has
	}
	st, p := a.cfg.State(), &a.ports
	low, high := st.MediaPorts()
	rank, groups := a.cfg.Site.Share()
	slots := (high - low + 1) / portsPerStream / groups
	for range slots {
		if !g.Emergency && len(p.used)/2 >= slots-slots/emergencyShare {
			break
		}
		p.next = (p.next + 1) % slots
		port := uint16(low + (rank*slots+p.next)*portsPerStream)
		if p.used[port] || p.used[port+2] || p.busy[port] || p.busy[port+2] || !a.isFree(port) {
			continue
		}
		if g.Trunk == "" && !g.Emergency && p.streams[g.User] >= max(slots/userShare, minUserStreams) {
			return false
		}
		g.Streams[index].Port = port
		p.claim(g.User, port)
		return true
	}
	p.exhausted = time.Now()
	return false
}

func (a *ALG) isFree(first uint16) bool {
	for i := range uint16(portsPerStream) {
		if !a.cfg.Site.Free(first + i) {
			return false
		}
	}
	return true
}

// rankAtAddress returns a group's position among the P-CSCF groups of its node, and their number.
func rankAtAddress(st *state.State, id state.GroupID) (rank, groups int) {
	home := st.HomeNode(id)
	for g := range st.Groups() {
		if g.Kind == state.PCSCF && g.ID != id && st.HomeNode(g.ID) == home {
			if groups++; g.ID < id {
				rank++
			}
		}
	}
	return rank, groups + 1
}

func (p *ports) claim(user string, port uint16) {
	p.used[port], p.used[port+2] = true, true
	p.streams[user]++
}

func (p *ports) release(g *leg) {
	for _, s := range g.Streams {
		if s.Port == 0 {
			continue
		}
		delete(p.used, s.Port)
		delete(p.used, s.Port+2)
		if p.streams[g.User]--; p.streams[g.User] == 0 {
			delete(p.streams, g.User)
		}
	}
}
