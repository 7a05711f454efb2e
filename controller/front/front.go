// Package front owns the SIP sockets of a node, UDP, TCP, TLS and WebSocket at the same
// addresses. It reads messages, checks them, hands each one to the worker
// process that serves it, and sends out what workers want sent.
//
// It keeps no transaction, dialog or registration and changes no byte of what
// it passes on, except the transport in the Via of a request to a handset. It does not decide who serves what (package dispatch, from the
// cluster state) and does not accept or dial workers (its owner attaches their
// links). Only requests that nobody can serve, or that an overloaded worker process
// would refuse, are answered here, statelessly. The node's own worker process may bypass
// it for UDP: see package fastpath.
//
// Invariants: a reader of a UDP socket waits for nothing but the socket, and
// for 20 ms for a link that is slow; datagrams of one source, and messages of one connection, reach a
// worker in their order, but for a request that waits in the backlog; everything that outsiders can make grow is bounded,
// and what exceeds a bound is dropped and counted; nothing leaves in the name
// of a group whose epoch is past.
//
// Failure modes: a full link, an unfinished reservation lose the datagram; its
// sender repeats it. While the server of a group changes, messages for it wait
// until they are repeated, at most for a second. Nobody repeats what came over
// TCP, so its connection waits a while, then a request is answered 503; and one
// that has no answer when its group gets another server is given to that one, too,
// as is a final response of the last seconds. A front that stood still throws away
// what waited meanwhile, but for what is to go over a connection. A front that dies
// loses its connections and the table of known flows; workers tell it again, and it
// tells them which of those are gone.
//
// Lock order: coalescer.mu before all others; workers.mu or holding.mu, then pending.mu, then startMu; bindMu, then
// those of tables; otherwise none of the locks is held while another one is taken.
package front

import (
	"context"
	"crypto/tls"
	"hash/maphash"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/front/guard"
	"bellwether/controller/front/hep"
	"bellwether/controller/front/policy"
	"bellwether/controller/link"
	"bellwether/controller/machine"
	"bellwether/controller/machine/size"
	"bellwether/controller/state"
	"bellwether/cscf/eventrouter/admission/backlog"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
)

// Limits of a front.
const (
	maxFlows    = 1_000_000 // known flows of phones
	maxShared   = 1 << 16   // those of them that two groups have
	maxCalls    = 1 << 18   // Call-IDs at I-CSCFs, and of calls of phones
	maxClaims   = 1 << 14   // new flows
	maxReserves = 1024      // reservations under way
	reserveWait = 2 * time.Second

	// claimKept is how long the first REGISTER over a flow decides where
	// others go, unless its 200 binds the flow.
	claimKept = 8 * time.Second

	// callKept is 64·T1 (RFC 3261 §17.1.1.1). An INVITE may be cancelled
	// as long as it can be pending, until Timer C (§16.6: above 3 minutes).
	callKept   = 32 * time.Second
	inviteKept = callKept + 181*time.Second
)

// Entry is an address at which a front listens.
type Entry struct {
	Kind byte           // see state.Kind.Entry
	Addr netip.AddrPort // of this node, not unspecified; port 0: any, see Front.Addr
}

// Config says what a front is.
type Config struct {
	Machine machine.Machine

	Node    string
	Entries []Entry // as for Listen; New fails if one of them cannot be opened
	// Sockets per entry that share its port, each with a reader of its own.
	// 0: GOMAXPROCS for a public entry, 1 for others.
	Sockets int
	Guard   *guard.Guard   // nil: one of guard.Default()
	Streams Streams        // limits of TCP; zero fields mean the defaults
	TLS     *tls.Config    // of the port above each P entry; nil: there is none
	Trunks  []netip.Prefix // networks that may use nothing but that
	WSPort  uint16         // of SIP over WebSocket at the address of each P entry; 0: none
	WSSPort uint16         // the same over TLS
	Home    home.Network
	HEP     *hep.Exporter // gets a copy of each message of phones and peers; may be nil
	Log     *slog.Logger  // nil: slog.Default()
	// Certificate returns the certificate for a trunk's server that asks for one. The function
	// and its result may be nil.
	Certificate func() *tls.Certificate
	// Gone tells a worker process that nothing can be sent over a flow any
	// more: one that was bound to a group of that process when its connection
	// ended, or one over which a request of that process could not be sent. It
	// must not wait. nil: nobody is told.
	Gone func(to *link.Conn, flow sipmsg.Flow)
	// Stale is told in place of Gone if the cluster has lost the connection, and expects
	// its peer to reconnect. nil: Gone is told.
	Stale func(to *link.Conn, flow sipmsg.Flow)
	// Heard returns when this node last asked something that a leader answered,
	// on Clock, its state being as new as the answer. A front that finds that it
	// stood still takes and sends nothing until it has asked again. nil: standing
	// still has no consequence.
	Heard func() time.Duration
	Clock func() time.Duration // that of leases; needed with Heard
}

// Cluster is what a front needs of its controller.
type Cluster interface {
	State() *state.State // never nil
	// Place reserves groups for users that have no P-CSCF (see the consensus
	// controller). It may take long; the front gives it 2 s.
	Place(ctx context.Context, aors []string) []state.Placement
}

// Front is the SIP front of a node. Its methods may be called from any
// goroutine.
type Front struct {
	machine machine.Machine

	node     string
	cluster  Cluster
	log      *slog.Logger
	tls      *tls.Config
	trunks   []netip.Prefix
	wsPort   uint16
	wssPort  uint16
	home     home.Network
	hep      *hep.Exporter
	places   places
	standing standing
	gone     func(to *link.Conn, flow sipmsg.Flow)
	stale    func(to *link.Conn, flow sipmsg.Flow)
	heard    func() time.Duration
	sealer   atomic.Pointer[sealer]
	seed     maphash.Seed

	workers workers
	flows   table[flowKey]
	bindMu  sync.Mutex     // held while flows are bound and unbound
	shared  table[flowKey] // the group that had a flow before, and has other users there
	claims  table[flowKey] // flows that are not bound yet
	calls   table[uint64]  // by callKey: two that collide share an I-CSCF
	waiting reservations
	held    holding
	pending pending
	vigil   vigil
	limit   limiter
	guard   *guard.Guard
	count   counters
	streams streams
	batches batches

	overload   overload
	backlog    *backlog.Backlog[origin]
	reconnects reconnects
	protection protection
	udpOnly    table[flowKey] // handsets that took no connection

	certificate func() *tls.Certificate
	dialLog     dialLog
	refusalLog  dialLog // see noteRefusedTrunk

	load policy.MinLoad

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup

	startMu sync.Mutex // guards closed, and wg against Close
	closed  bool
}

// New opens the sockets and starts to serve; before workers are attached every
// message is dropped.
func New(cfg Config, cl Cluster) (*Front, error) {
	f := &Front{
		machine: cfg.Machine,
		node:    cfg.Node, cluster: cl, log: cfg.Log, gone: cfg.Gone, stale: cfg.Stale, heard: cfg.Heard,
		seed: maphash.MakeSeed(), guard: cfg.Guard, tls: cfg.TLS, trunks: cfg.Trunks, home: cfg.Home, hep: cfg.HEP,
		wsPort: cfg.WSPort, wssPort: cfg.WSSPort, certificate: cfg.Certificate,
	}
	if f.guard == nil {
		f.guard = guard.New(guard.Default())
	}
	if f.log == nil {
		f.log = slog.Default()
	}
	f.ctx, f.cancel = context.WithCancel(context.Background())
	f.workers.init()
	f.flows.init(size.Scale(maxFlows))
	f.shared.init(size.Scale(maxShared))
	f.claims.init(size.Scale(maxClaims))
	f.calls.init(size.Scale(maxCalls))
	f.waiting.init(f)
	f.backlog = backlog.New[origin](f.guard.Registration)
	f.limit.init()
	f.streams.init(cfg.Streams)
	f.places.init(cfg.Sockets)
	f.standing.init()
	f.held.init()
	f.reconnects.init()
	f.protection.init()
	f.udpOnly.init(maxUDPOnly)
	f.overload.gates.Store(&map[string]gate{})
	f.pending.init(f)
	if f.heard != nil {
		f.vigil.uptime = cfg.Clock
		f.vigil.last.Store(int64(cfg.Clock()))
	}
	f.wg.Go(f.watch)
	f.wg.Go(f.serveBacklog)
	if err := f.Listen(cfg.Entries); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// Close closes the sockets and connections and waits for the front's
// goroutines.
func (f *Front) Close() {
	f.cancel()
	f.places.closeAll()
	f.places.mu.Lock()
	f.standing.closeAll()
	f.places.mu.Unlock()
	f.startMu.Lock()
	f.closed = true
	f.startMu.Unlock()
	f.streams.closeAll()
	f.wg.Wait()
}

// start runs fn on a goroutine that Close waits for; false after Close.
func (f *Front) start(fn func()) bool {
	f.startMu.Lock()
	defer f.startMu.Unlock()
	if !f.closed {
		f.wg.Go(fn)
	}
	return !f.closed
}

// flowKey is a flow without its node, which may change when an address moves.
type flowKey struct {
	ip        [16]byte
	conn      uint64
	zone      uint32 // hash of the link that a link-local address is on, 0 for others
	port      uint16
	entry     uint16
	transport sipmsg.Transport
}

func (f *Front) flowKey(flow sipmsg.Flow) (flowKey, bool) {
	id, ok := uint16(0), true
	if !flow.Transport.WebSocket() && !flow.Protected() { // whose port is no entry's; the connection's number is enough
		id, ok = f.place(entryOf(flow))
	}
	if !ok {
		return flowKey{}, false
	}
	k := flowKey{
		ip: flow.Remote.Addr().As16(), port: flow.Remote.Port(), entry: id,
		transport: flow.Transport, conn: flow.Conn,
	}
	if zone := flow.Remote.Addr().Zone(); zone != "" {
		k.zone = uint32(maphash.String(f.seed, zone)) | 1
	}
	return k, true
}

// Bind tells that a flow belongs to a phone of group until a time. If it led to
// another group, that one has it, too: the phones of several users may be behind
// it, of which one has moved. A flow of
// an address that is none of the cluster's is ignored; one of an address that is
// not here is kept, since the address may be about to come. If a million flows are known, the one that was used
// least recently is forgotten. A flow whose connection has ended is told to be
// gone.
func (f *Front) Bind(flow sipmsg.Flow, group state.GroupID, until time.Time) {
	if len(f.places.now.Load().local) == 0 { // a front that has just started may not know the addresses yet
		f.places.number(entryOf(flow))
	}
	k, ok := f.flowKey(flow)
	if !ok {
		return
	}
	until = machine.Monotonic(until)
	f.bindMu.Lock()
	now := time.Now()
	if other, left, ok := f.flows.entry(k, now); ok && other != group {
		f.shared.put(k, other, now, left)
	}
	f.flows.put(k, group, now, until)
	f.bindMu.Unlock()
	// The flow is known before the connection is looked for, so that one that
	// ends meanwhile finds it.
	if flow.Transport.Reliable() && !f.streams.bind(flow.Conn, until) {
		f.flows.remove(k)
		f.tellGone(group, flow)
	}
}

// Unbind tells that a group has no phone at a flow any more. If another group has
// one, the flow is that one's.
func (f *Front) Unbind(flow sipmsg.Flow, group state.GroupID) {
	if f.isStale(flow) {
		f.reconnects.remove(flow)
		return
	}
	k, ok := f.flowKey(flow)
	if !ok {
		return
	}
	f.bindMu.Lock()
	defer f.bindMu.Unlock()
	now := time.Now()
	other, until, shared := f.shared.entry(k, now)
	switch owner, _, bound := f.flows.entry(k, now); {
	case shared && other == group:
		f.shared.remove(k)
		return
	case bound && owner != group:
		return
	case shared:
		f.shared.remove(k)
		f.flows.put(k, other, now, until)
	default:
		f.flows.remove(k)
	}
	if flow.Transport.Reliable() {
		f.streams.bind(flow.Conn, until)
	}
}

// tellGone tells the worker process of a group that a flow is gone.
func (f *Front) tellGone(group state.GroupID, flow sipmsg.Flow) {
	if f.stale != nil && f.isStale(flow) {
		f.tell(f.stale, group, flow)
	} else {
		f.tell(f.gone, group, flow)
	}
}

func (f *Front) tell(fn func(*link.Conn, sipmsg.Flow), group state.GroupID, flow sipmsg.Flow) {
	if c := f.routed(f.cluster.State()).conns[group]; c != nil && fn != nil {
		fn(c, flow)
	}
}

// Load reports the load of a group's worker, which replaces what was counted
// for it since the last report.
func (f *Front) Load(group state.GroupID, load float64) {
	f.load.Report(group, load)
}

// sealer has the keys of a cluster.
type sealer struct {
	cluster string
	*token.Sealer
	seals *link.Seals
}

// tokens returns the sealer for a state, nil while it has no cluster.
func (f *Front) tokens(st *state.State) *token.Sealer {
	if s := f.sealer.Load(); s != nil && s.cluster == st.ClusterID() {
		return s.Sealer
	}
	if st.ClusterID() == "" {
		return nil
	}
	s, err := token.NewSealer(st.ClusterID(), st.Secret())
	if err != nil {
		return nil // no message is routed, and NotReady counts them
	}
	f.sealer.Store(&sealer{st.ClusterID(), s, link.NewSeals(st.ClusterID(), st.Secret())})
	return s
}
