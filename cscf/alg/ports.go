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

// portSet has RTP ports.
type portSet map[uint16]bool

// touches reports whether the set has a port of the stream that begins at first.
func (s portSet) touches(first uint16) bool { return s[first] || s[first+2] }

// ports is a group's use of the port range.
type ports struct {
	used      portSet        // RTP ports of our sessions at our own address
	busy      portSet        // RTP ports of the pairs that others have bound
	streams   map[string]int // by user
	next      int            // ports are used in turn, so that late packets reach no other call
	exhausted time.Time

	lent        portSet // RTP ports that guests have
	lentStreams int     // within counted; see taken
	counted     portShare
}

// portShare is a group's part of the range. The groups of one node divide it among them.
type portShare struct{ low, slots int }

func (a *ALG) share() portShare {
	low, high := a.cfg.State().MediaPorts()
	rank, groups := a.cfg.Site.Share()
	slots := (high - low + 1) / portsPerStream / groups
	return portShare{low + rank*slots*portsPerStream, slots}
}

// isFull reports whether only emergency calls get a port at the own address.
func (a *ALG) isFull() bool { return a.ports.fill(a.share()) }

func (p *ports) fill(s portShare) bool { return p.taken(s) >= s.slots-s.slots/emergencyShare }

// allocate gives the stream at an index its ports, unless it has some.
func (a *ALG) allocate(g *leg, index int) bool {
	for len(g.Streams) <= index {
		g.Streams = append(g.Streams, stream{})
	}
	if has := g.Streams[index].Port != 0; has || g.ended {
		return has
	}
	p, own := &a.ports, a.share()
	overQuota := g.Trunk == "" && !g.Emergency && p.streams[g.User] >= max(own.slots/userShare, minUserStreams)
	var port uint16
	switch {
	case g.Host == 0:
		port = a.nextFree(own, g.Emergency)
	case overQuota:
		return false
	default:
		port = a.hostOf(g.Host).takeStream()
	}
	if port == 0 && (g.Host == 0 || a.hostOf(g.Host).borrowed.hostIsFull()) {
		p.exhausted = time.Now()
	}
	if port == 0 || overQuota {
		return false
	}
	g.Streams[index].Port = port
	p.claim(g, port)
	return true
}

// nextFree returns the first port of a free stream at the own address, or 0.
func (a *ALG) nextFree(s portShare, emergency bool) uint16 {
	p := &a.ports
	if !emergency && p.fill(s) {
		return 0
	}
	for range s.slots {
		p.next = (p.next + 1) % s.slots
		if port := uint16(s.low + p.next*portsPerStream); !p.used.touches(port) && !p.lent.touches(port) && !p.busy.touches(port) && a.isFree(port) {
			return port
		}
	}
	return 0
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

func (p *ports) claim(g *leg, port uint16) {
	if p.streams[g.User]++; g.Host == 0 {
		p.used[port], p.used[port+2] = true, true
	}
}

func (a *ALG) release(g *leg) {
	p := &a.ports
	for _, s := range g.Streams {
		if s.Port == 0 {
			continue
		}
		if g.Host == 0 {
			delete(p.used, s.Port)
			delete(p.used, s.Port+2)
		} else {
			b := &a.hostOf(g.Host).borrowed
			b.freed = append(b.freed, s.Port)
		}
		if p.streams[g.User]--; p.streams[g.User] == 0 {
			delete(p.streams, g.User)
		}
	}
}
