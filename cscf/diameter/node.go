package diameter

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// DefaultWatchdog is Tw. It is below the 6 s of RFC 3539 §3.4.1, so that a silent
// peer is left while a SIP transaction still waits.
const DefaultWatchdog = 2 * time.Second

// Peer is an entry of the peer table (RFC 6733 §2.6).
type Peer struct {
	Host     string         // its Origin-Host, or with AnyHost a label
	Role     string         // a label for its status
	Connect  []string       // host:port, tried in turn; none: the peer connects to us
	Accept   []netip.Prefix // where it may connect from; none: anywhere, but only with TLS
	TLS      bool           // it must present a certificate for Host
	Commands []Command      // the requests that it may send
	AnyHost  bool           // it is dialled, and its CEA may have any Origin-Host
}

// Config describes a Node.
type Config struct {
	Identity
	Application uint32 // of 3GPP
	Peers       []Peer
	Watchdog    time.Duration // 0: DefaultWatchdog

	// Member is this machine's name, if several share Host. A dialled peer that refuses Host is
	// offered MemberHost: freeDiameter refuses a host until it has given up its last connection.
	Member string

	Dial func(ctx context.Context, address string) (net.Conn, error)
	// TLS returns our Certificates and the peers' RootCAs, for each handshake.
	TLS func() (*tls.Config, error)
	// Handle answers a request that came from a peer. Calls are concurrent.
	Handle func(ctx context.Context, peer string, request *Message) *Message
	Log    *slog.Logger // may be nil
}

// State is the state of a peer (RFC 3539 §3.4.1).
type State string

// The states.
const (
	Down    State = "down"
	Up      State = "up"
	Suspect State = "suspect" // connected, but a watchdog request is unanswered
)

// PeerStatus is the state of a peer, and its counters since the start of the Node.
type PeerStatus struct {
	Host    string
	Role    string
	Dialled bool // the node connects to the peer
	State   State
	Since   time.Time
	Address string // of the connection
	Error   string // why the peer is not up

	Sent, Received uint64 // requests of the application
	Unanswered     uint64 // of Sent
	Invalid        uint64 // messages that were malformed, misrouted or not allowed
}

// Status is what a process reports of its Node.
type Status struct {
	Host       string
	Connecting bool // [Node.Connect] is running
	Peers      []PeerStatus
	Refused    uint64

	// BearerFailure says why a PCRF has given a call no bearer, for some minutes after that.
	BearerFailure string `cbor:",omitempty"`
}

// Merge returns the status of a process with two nodes. Either may be nil.
func (s *Status) Merge(other *Status) *Status {
	if s == nil || other == nil {
		return cmp.Or(s, other)
	}
	return &Status{
		Host: s.Host, Connecting: s.Connecting || other.Connecting, Peers: slices.Concat(s.Peers, other.Peers),
		Refused: s.Refused + other.Refused, BearerFailure: cmp.Or(s.BearerFailure, other.BearerFailure),
	}
}

type peer struct {
	Peer
	sent, received, unanswered, invalid atomic.Uint64

	// Guarded by Node.mu.
	conn  *conn
	state State
	since time.Time
	cause string
}

// Node is a Diameter end point. It is safe for concurrent use.
type Node struct {
	cfg        Config
	peers      []*peer
	identifier atomic.Uint32 // the last hop-by-hop or end-to-end identifier
	refused    atomic.Uint64
	duplicates Duplicates

	mu      sync.Mutex    // is not held together with conn.mu
	changed chan struct{} // closed and replaced when a peer changes its state
}

// NewNode returns a Node without connections; see [Node.Connect] and [Node.Serve].
func NewNode(cfg Config) *Node {
	cfg.Watchdog = cmp.Or(cfg.Watchdog, DefaultWatchdog)
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	n := &Node{cfg: cfg, changed: make(chan struct{})}
	n.identifier.Store(uint32(time.Now().Unix())<<20 | rand.Uint32N(1<<20)) // RFC 6733 §3
	for _, p := range cfg.Peers {
		n.peers = append(n.peers, &peer{Peer: p, state: Down, since: time.Now()})
	}
	return n
}

// Peers returns the status of each peer, in the order of the table.
func (n *Node) Peers() []PeerStatus {
	n.mu.Lock()
	defer n.mu.Unlock()
	out := make([]PeerStatus, len(n.peers))
	for i, p := range n.peers {
		out[i] = PeerStatus{
			Host: p.Host, Role: p.Role, Dialled: len(p.Connect) > 0, State: p.state, Since: p.since, Error: p.cause,
			Sent: p.sent.Load(), Received: p.received.Load(), Unanswered: p.unanswered.Load(), Invalid: p.invalid.Load(),
		}
		if p.conn != nil {
			out[i].Address = p.conn.socket.RemoteAddr().String()
		}
	}
	return out
}

// Refused returns the number of incoming connections that were not admitted.
func (n *Node) Refused() uint64 { return n.refused.Load() }

func (n *Node) peer(host string) *peer {
	for _, p := range n.peers {
		if strings.EqualFold(p.Host, host) {
			return p
		}
	}
	return nil
}

// attach makes c the connection of its peer. It replaces an older one, which a peer
// that has moved to another machine could not close.
func (n *Node) attach(c *conn) {
	n.mu.Lock()
	old := c.peer.conn
	c.peer.conn = c
	n.mu.Unlock()
	if old != nil {
		old.close(errReplaced)
	}
	n.setState(c.peer, c, Up, "")
}

// setState changes the state of a peer, unless c is not its connection. c is nil
// for a failed attempt to connect.
func (n *Node) setState(p *peer, c *conn, state State, cause string) {
	n.mu.Lock()
	if p.conn != c {
		n.mu.Unlock()
		return
	}
	if state == Down {
		p.conn = nil
	}
	news := p.state != state || p.cause == "" && cause != ""
	if p.state != state {
		p.since = time.Now()
	}
	p.state, p.cause = state, cause
	close(n.changed)
	n.changed = make(chan struct{})
	n.mu.Unlock()
	switch {
	case news && state == Up:
		n.cfg.Log.Info("Diameter peer is up", "peer", p.Host)
	case news:
		n.cfg.Log.Warn("Diameter peer is not up", "peer", p.Host, "state", state, "err", cause)
	}
}

// baseRequest returns a request of the base protocol.
func (n *Node) baseRequest(from Identity, command Command, avps ...AVP) *Message {
	id := n.identifier.Add(1)
	return &Message{Flags: FlagRequest, Command: command, HopByHop: id, EndToEnd: id, AVPs: append(from.origin(), avps...)}
}
