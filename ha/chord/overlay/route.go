package overlay

import (
	"net"
	"net/netip"
	"time"

	"bellwether/ha/chord"
)

// Route is how a peer is reached.
type Route struct {
	Via chord.Peer // the peer that forwards; "": the link is direct
	RTT time.Duration
	// Of a direct link, Remote is the address that its packets come from, and Seen the one that
	// this peer's come from at the other end. Where one is not
	// the host of that peer's name, the peer is behind a NAT that it has not declared.
	Remote, Seen netip.Addr
}

func (l *link) route() Route {
	_, rtt, _ := l.meter.state()
	return Route{l.via, rtt, remoteIP(l.conn), l.seen}
}

func remoteIP(c net.Conn) netip.Addr {
	if a, ok := c.RemoteAddr().(*net.TCPAddr); ok {
		return a.AddrPort().Addr().Unmap()
	}
	return netip.Addr{}
}

// Route returns that to a peer, and false if there is no link. It is cheap.
func (o *Overlay) Route(p chord.Peer) (Route, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.route(p)
}

func (o *Overlay) route(p chord.Peer) (r Route, linked bool) {
	if s := o.sessions[p]; s != nil && s.current != nil {
		return s.current.route(), true
	}
	return r, false
}

// Connect reports whether a peer has a link, and else begins to open one. It does not block.
func (o *Overlay) Connect(p chord.Peer) (linked bool) {
	o.step(func(now time.Time) {
		if _, linked = o.route(p); o.sessions[p] == nil && now.Sub(o.warmth.began[p]) > heartbeatTimeout && !o.node.Left() {
			o.warmth.began[p] = now
			o.dialIfDue(now, o.session(now, p))
		}
	})
	return linked
}

// Direct reports whether a peer is up, and reached without another peer in between.
func (o *Overlay) Direct(p chord.Peer) bool {
	r, linked := o.Route(p)
	return linked && r.Via == ""
}

// Routes returns those to all peers that have a link.
func (o *Overlay) Routes() map[chord.Peer]Route {
	o.mu.Lock()
	defer o.mu.Unlock()
	routes := map[chord.Peer]Route{}
	for p, s := range o.sessions {
		if s.current != nil {
			routes[p] = s.current.route()
		}
	}
	return routes
}

// LinkStatus is what a peer knows of its links without asking.
type LinkStatus struct {
	Changes  uint64 // rises when a link of this peer, or of one that may forward, comes or goes
	Forwards bool   // it is an ordinary node, and carries a link of two others
}

// Links is cheap.
func (o *Overlay) Links() LinkStatus {
	o.mu.Lock()
	defer o.mu.Unlock()
	return LinkStatus{o.changes, o.node.Ordinary() && time.Since(o.forwarded) < forwardedTimeout}
}
