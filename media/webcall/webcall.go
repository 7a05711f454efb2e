// Package webcall is the worker kind that turns a call from a web page into a SIP
// call to an agent, and the balancer that redirects pages to its proxies.
//
// It is the shell around packages that decide: call (one call), agents (who gets
// which agent), balance (which proxy). It opens the sockets, admits visitors, and
// keeps the calls' records in the group's store. docs/reference/webcall-protocol.md has the protocol.
//
// Invariants:
//   - A call's events run one at a time, and only while its group is served here.
//   - A page reaches only agents of the groups in the cluster state.
//   - A connection without a call costs bounded memory, and the oldest is closed first.
//
// Failure modes: a port that cannot be opened is logged and tried again, and the
// balancers leave the proxy out meanwhile. When a group moves, its calls end here
// without a BYE and go on at the standby. If nobody takes over, the agents' phones
// are not told.
//
// Lock order: session, then group, then node.
package webcall

import (
	"cmp"
	"context"
	"crypto/tls"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/sipmsg"
	"bellwether/media/mediaserver/email"
	"bellwether/media/webcall/balance"
	"bellwether/media/webcall/header"
	"bellwether/media/webcall/webhook"
)

// Config is the part of a node's configuration that is about web calls.
type Config struct {
	Node          string
	Address       netip.Addr // the node's own
	PublicAddress netip.Addr // behind a 1:1 NAT; zero: Address
	Port          uint16     // of the proxy: TCP for pages, UDP for their media
	BalancerPort  uint16     // 0: no balancer
	URL           string     // of the proxy's port as pages reach it, ending in "/"; "": by address
	// TLS, if not nil, returns the server's configuration, which stays current until ctx ends.
	TLS func(ctx context.Context, current func() *state.State) *tls.Config
	// NamesOnly: the certificate names no address, so raw clients too are sent to the host of URL.
	NamesOnly bool
	// Trial: the certificate is the built-in one, since neither a certificate nor a URL is configured.
	Trial    bool
	Policy   balance.Policy
	Stopping func() bool // whether new calls are refused because the node stops; may be nil

	BalancerURL        string // of the balancers as pages reach them, ending in "/"; "": not known
	OnServiceAddresses bool   // the balancer also listens there

	Origins        []string // of sites that may embed the widget; see allowedOrigin
	TrustedProxies []netip.Prefix
	VisitorSecret  string // key of visitor tokens; "": none is demanded
	MaxCalls       int
	VisitorCalls   int // at a time; 0: no limit
	VisitorRate    int // calls per minute; 0: no limit
	TURN           []string
	TURNSecret     string

	Webhook *webhook.Receiver // nil: there is none
	SMTP    email.Server      // zero: voicemail's
	SMTPCA  string            // PEM file for SMTP.CA

	SIP             SIP
	Headers         []header.Template // of each first INVITE
	RTPLow, RTPHigh uint16
	Codecs          []string
}

// SIP is the proxy's account at the SIP system.
type SIP struct {
	Port      uint16
	Server    string // host:port of the outbound proxy; "": agents are called directly
	Transport sipmsg.Transport
	CA        string // PEM file that the server's certificate is checked against; "": the system's roots
	User      string
	AuthUser  string
	Domain    string
	Password  string
	Register  bool
	own       bool // see Config.account
}

// node is what the groups of one worker process share.
type node struct {
	cfg     func() Config           // as of the last reload
	sockets atomic.Pointer[sockets] // nil while the ports are not open
	limits  limits
	chats   atomic.Pointer[chatRouter]
	routes  sync.Map // *session by a Call-ID that a peer has chosen
	quota   quota

	mu       sync.Mutex
	groups   map[state.GroupID]*group
	sessions map[string]*session // by the call's ID
	lastMove time.Time
	bounced  map[string]time.Time // by sender
}

// Kind returns the worker kind webcall for one process. The addresses, the ports and TLS of cfg must not change.
func Kind(cfg func() Config) role.Kind {
	n := &node{cfg: cfg, groups: map[state.GroupID]*group{}, sessions: map[string]*session{}}
	return role.Kind{Name: state.WebCall, Start: n.start, Serve: n.serve, Front: n.balance}
}

// served returns the groups of the kind that are served, by ID.
func served(st *state.State) []state.Group {
	var all []state.Group
	for g := range st.Groups() {
		if g.Kind == state.WebCall && g.Serving != "" {
			all = append(all, g)
		}
	}
	slices.SortFunc(all, func(a, b state.Group) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// open returns the groups that take new calls: on each node one, of a worker that is
// not drained, and the node's own before an adopted one.
func open(st *state.State) map[string]state.GroupID {
	byNode := map[string]state.GroupID{}
	for _, g := range served(st) {
		w, _ := st.Worker(g.Serving)
		if w.Mode == "" && !st.Draining(g.ID) && (byNode[w.Node] == 0 || g.Home == g.Serving) {
			byNode[w.Node] = g.ID
		}
	}
	return byNode
}
