// Package alg is the application-level gateway of a P-CSCF group or a PN (TS 23.334, TS 24.229
// §6.7.2). It decides which calls are relayed, chooses their ports, and rewrites their
// SDP. Each relayed user agent has a session with two sides: access, towards that user
// agent, and core, towards the other party.
//
// It opens no socket. A session is at the group's service address, or at that of another
// node; see place.go. The front that holds the address polls for it; see media/relay/control.
//
// Invariants:
//   - Only an initial INVITE begins a session. The SDP of other calls is not changed, except
//     while they are on hold; see direct.go.
//   - A rewritten message leaves when the standby has its session, but see Edge.Unauthenticated.
//   - After the first answer, an offer changes the media only when it is answered.
//   - Encryption between phones passes unchanged, unless state.MediaSRTPSetting says
//     otherwise. Keys are never logged.
//
// Failure modes: an INVITE is refused with 503 if no port is free, and an offer that
// cannot be relayed with 488. A response cannot be refused, so such a stream in it is
// disabled. A session whose end is not signalled ends after a silence.
package alg

import (
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
	"bellwether/ha"
	"bellwether/media/codec"
)

// Direction says from which side a message comes.
type Direction uint8

// The directions. As an index, a direction stands for the side that sends.
const (
	FromAccess Direction = iota // from the phone or trunk, towards the S-CSCF
	FromCore                    // towards the phone or trunk

	access, core = FromAccess, FromCore
)

func (d Direction) other() Direction { return 1 - d }

// Edge is the phone or trunk that a message comes from or goes to.
type Edge struct {
	// ID and Trunk tell the edges of one call apart. If both are zero, as for a response
	// without a transaction, the session is found by the message's tags and by Flow.
	ID    uint64
	Trunk string // its name. SDES ends at the relay, and there is no quota of ports
	Flow  sipmsg.Flow
	// Transit says that both sides lead to other proxies, which cannot reach each other. The
	// access side is the caller's, and Flow has the address of its proxy.
	Transit bool

	Music bool // a hold in this request of a phone may get music; see MusicAllowed

	// Only an initial INVITE needs these.
	User   string // whose quota of ports is charged
	Policy string // "always", "nat" or "never"; "": state.MediaRelaySetting
	NAT    bool   // a NAT was seen before, as at registration
	SIM    bool   // the phone is a handset, which has AMR
	SDES   bool   // offer RTP/SAVP
	Pinned bool   // the session stays at the ALG's own address

	CoreNAT   netip.Addr // of a NAT in front of the core side's peer, if there is one
	KeepAlive bool       // with Transit: this relay is behind a NAT, and both peers are relays

	RequireSDES bool // with SDES: refuse every stream without it, except in an emergency call

	Emergency bool // the call may use the reserved ports, and is not relayed rather than refused

	// Unauthenticated says that a later proxy checks the caller. The session is stored only
	// from a response above 100 that is no refusal, and leaves nothing if it ends before.
	Unauthenticated bool

	callersRelay netip.Addr // see announcedRelay
}

// Config describes the group of an ALG.
type Config struct {
	Group  state.GroupID
	State  func() *state.State
	Store  ha.Store // keys that begin with "media" are the ALG's
	Log    *slog.Logger
	Query  release.Client // nil: silence is not reported, and no session is at another address
	Site   Site           // nil: the service address of Group
	Codecs *codec.Budget  // admits transcoded calls; nil: codec.ProcessBudget

	// FirstTrunk names the trunk that the dial plan tries first for a user's INVITE, or "". It may be nil.
	FirstTrunk func(user string, invite *sipmsg.Message) string

	SyncCalls bool // the session of an answered call waits for the disk, not only for the standby
}

// ALG holds the sessions of one group. It is safe for concurrent use.
type ALG struct {
	cfg     Config
	inUse   atomic.Bool // calls is not empty
	stopped chan struct{}
	onKey   atomic.Pointer[func(Key)]

	gatewayHasAMR atomic.Bool
	nats          sources // whose REGISTER has shown a NAT
	innerSDP      sources // whose last SDP has

	mu      sync.Mutex
	calls   map[string][]*leg // by Call-ID, with those that ended a moment ago
	live    map[string]*leg   // by ID
	ports   ports
	sweeper *time.Timer // nil while calls is empty
	own     *host
	hosts   map[state.GroupID]*host // by host.group
	loans   map[state.GroupID]*loan // by guest

	shown map[trunkCall][]netip.AddrPort // see Shown

	silenceReported time.Time
}

// New returns an ALG without sessions; see Load.
func New(cfg Config) *ALG {
	if cfg.Site == nil {
		cfg.Site = groupSite{cfg.Group, cfg.State}
	}
	if cfg.Codecs == nil {
		cfg.Codecs = codec.ProcessBudget
	}
	a := &ALG{
		cfg: cfg, stopped: make(chan struct{}), calls: map[string][]*leg{}, live: map[string]*leg{}, shown: map[trunkCall][]netip.AddrPort{},
		ports: ports{used: portSet{}, lent: portSet{}, streams: map[string]int{}, next: rand.IntN(1 << 14)},
		hosts: map[state.GroupID]*host{}, loans: map[state.GroupID]*loan{},
	}
	a.own = a.hostOf(0)
	return a
}

// pass keeps the sessions for Pass.
func (a *ALG) pass(l *transaction.Layer, m *sipmsg.Message, from Direction, e Edge) (refusal int) {
	_, method := m.CSeq()
	switch method {
	case "BYE", "INVITE":
		if !e.Transit {
			e.callersRelay = private.MediaOf(m).Relay
			private.SetMedia(m, private.Media{})
		}
	case "ACK", "PRACK", "UPDATE":
	default:
		return 0
	}
	initial := method == "INVITE" && m.IsRequest() && m.ToTag() == ""
	wanted := initial && a.relays(m, from, e)
	if initial && (!wanted || e.Emergency) {
		markRoute(m, e)
	}
	holds := !initial && a.wantsMusic(m, from, e)
	if !wanted && !holds && !a.inUse.Load() {
		return 0
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	g, tag := a.find(m, from, e)
	if g != nil && g.Retried != 0 && (!initial || !g.ended) {
		g.raiseCSeq(m, from)
		defer g.lowerCSeq(m, from)
	}
	if !initial && (g == nil || g.HoldOnly) {
		a.passDirect(l, g, m, from, e, holds)
		return 0
	}
	if from == access && !e.Transit && (wanted || g != nil && method == "INVITE" && (m.Status()/100 == 2 || e.isPhone() && RefusesMedia(m.Status()))) {
		private.SetMedia(m, private.Media{Relayed: true})
	}
	switch {
	case initial && (g == nil || g.ended || g.HoldOnly):
		if g != nil {
			a.end(g)
			a.forget(g)
		}
		if wanted || g.retriedBefore(m) {
			refusal = a.begin(l, m, from, e, g)
		}
		if refusal != 0 && e.Emergency {
			a.cfg.Log.Warn("pass an emergency call without the media relay", "call", m.CallID(), "status", refusal)
			return 0
		}
	case method == "BYE":
		a.bye(g, tag, m, from)
	case m.Status() >= 300:
		if method == "INVITE" && from != g.Caller {
			a.fail(g, m)
		}
	default:
		if from == access && e.Flow.Remote.IsValid() && sameFamily(e.Flow.Remote.Addr(), g.Peer.Addr()) {
			g.Peer = e.Flow.Remote
		}
		g.unauthenticated = g.unauthenticated && (from == access || m.Status() <= 100)
		refusal = a.negotiate(g, tag, m, from)
		a.save(l, g)
	}
	return refusal
}

// Release ends the sessions of a call at an edge, for an attempt or a call that ends
// without a final response or a BYE through Pass.
func (a *ALG) Release(callID string, e Edge) {
	if e.Trunk != "" {
		a.SetShown(callID, e, nil)
	}
	if !a.inUse.Load() {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, g := range slices.Backward(a.calls[callID]) {
		if g.Edge == e.ID && g.Trunk == e.Trunk {
			a.end(g)
		}
	}
}

// find returns the session of a message, and the callee's tag.
func (a *ALG) find(m *sipmsg.Message, from Direction, e Edge) (found *leg, calleeTag string) {
	legs := a.calls[m.CallID()]
	if len(legs) == 0 {
		return nil, ""
	}
	tags := tagsOf(m, from)
	for _, g := range legs {
		tag := tags[g.Caller.other()]
		switch {
		case g.CallerTag != tags[g.Caller]:
		case g.Edge == e.ID && g.Trunk == e.Trunk:
			return g, tag
		case e.ID != 0 || e.Trunk != "":
		case g.Peer == e.Flow.Remote:
			return g, tag
		case g.Peer.Addr() == e.Flow.Remote.Addr() && !g.ended: // the phone has reconnected
			if found == nil || g.dialog(tag) != nil {
				found, calleeTag = g, tag
			}
		}
	}
	return found, calleeTag
}

// tagsOf returns the tag of each side.
func tagsOf(m *sipmsg.Message, from Direction) (tags [2]string) {
	client := from
	if !m.IsRequest() {
		client = from.other()
	}
	tags[client], tags[client.other()] = m.FromTag(), m.ToTag()
	return tags
}

// begin makes the session of an initial INVITE.
func (a *ALG) begin(l *transaction.Layer, m *sipmsg.Message, from Direction, e Edge, earlier *leg) (refusal int) {
	g := a.newLeg(m, from, e)
	a.place(g, m, e)
	if g.Transcodes = a.widensFirstOffer(g, m, e); earlier.retriedBefore(m) {
		g.resume(earlier)
	}
	refusal = 503
	if a.allocate(g, 0) { // also without SDP, since an offer in the response cannot be refused
		refusal = a.negotiate(g, "", m, from)
	}
	if refusal != 0 {
		a.release(g)
		return refusal
	}
	a.add(g)
	a.save(l, g)
	return 0
}

// fail takes the refusal of an INVITE. The session stays for another INVITE of the same
// call, as when a phone is in two successive ring groups.
func (a *ALG) fail(g *leg, m *sipmsg.Message) {
	if g.confirmed() != nil {
		return
	}
	via, _ := m.TopVia()
	switch i := slices.Index(g.Branches, via.Branch()); {
	case i >= 0 && len(g.Branches) > 1:
		g.Branches = slices.Delete(g.Branches, i, i+1)
		a.save(nil, g)
	case i < 0 && len(g.Branches) > 0: // it is repeated, or its INVITE has passed before the session began
	default:
		a.end(g)
	}
}

// bye takes a BYE or its response. The session ends with its last confirmed dialog.
func (a *ALG) bye(g *leg, tag string, m *sipmsg.Message, from Direction) {
	d := g.dialog(tag)
	if d == nil {
		return
	}
	if from == access && !g.Transit && g.Active == tag && g.report.ID != "" {
		setQuality(m, g.report)
	}
	if !d.Confirmed || d.Closed {
		return
	}
	d.Closed = true
	if next := g.confirmed(); next != nil {
		g.Active = next.Tag
		a.save(nil, g)
		return
	}
	a.end(g)
}

// Stats is the state of an ALG.
type Stats struct {
	Sessions  int
	Exhausted bool // no port was free for a stream within the last minute
}

// Stats returns the current state.
func (a *ALG) Stats() Stats {
	a.mu.Lock()
	defer a.mu.Unlock()
	return Stats{Sessions: len(a.live), Exhausted: time.Since(a.ports.exhausted) < time.Minute}
}
