// Package pcscf is the P-CSCF of one group: what a phone talks to (TS 24.229
// §5.2). It keeps the phones' bindings, asserts their identity, and relays
// between their flows and the I- and S-CSCF.
//
// It does not authenticate a REGISTER (the S-CSCF does), does not choose where a
// phone belongs (the front and the cluster state do), opens no socket and keeps no
// dialogs: a dialog's requests find their way by the tokens in its route set,
// and whether the dialog exists is for the S-CSCF to say.
//
// Invariants:
//   - Nothing that a phone claims about its identity, its charging or its way
//     through the network goes on: those headers are removed, whatever their
//     letter case, and written anew from the binding.
//   - A request over a registered flow is that user's. Any other that claims to be
//     a subscriber's is challenged, and with the right answer goes on and binds its
//     flow. A challenge or a refusal leaves nothing in memory.
//   - The From of an initial request is the user's or anonymous.
//   - A request inside a dialog is of the user that the token in its Route belongs
//     to, and goes on to an S-CSCF that has the dialog.
//   - A handset with IPsec is heard and reached only over its security associations.
//   - A sips request comes from a phone, and goes to one, only over TLS.
//   - The 200 to a REGISTER leaves when the binding is durable and the user's
//     assignment is committed, not before.
//   - A binding's id is a hash of the public identity and the phone's instance,
//     so a phone that reconnects and registers again keeps the id that its
//     dialogs carry, and is reached over its current flow.
//
// Failure modes: a phone whose connection is gone is tried at its contact if no
// NAT is between, else the S-CSCF is told 430 at once (RFC 5626 §5.3); inside a
// dialog, and where the cluster has lost the connection, only if it is not back in time,
// here or at the P-CSCF that has its user by then. An I- or S-CSCF that nobody serves is waited for (package
// nexthop) and then answered 504, with the restoration body of TS 24.229 §7.6
// where a registration would help. A
// binding that could not be stored is answered 500; it stays in memory, as the
// S-CSCF has it too, and ends by itself. Records that cannot be read are
// skipped and logged.
package pcscf

import (
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/alg"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/ibcf"
	"bellwether/cscf/ipsec"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/report/charging"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/assignment"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/routing/locate"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/rx"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha"
)

// Config is what a P-CSCF is.
type Config struct {
	Group  state.GroupID
	Sealer *token.Sealer
	// ServiceAddr is the group's address that a remote address reaches, of its
	// family where the group has one, with the port of the P entry.
	ServiceAddr func(remote netip.Addr) netip.AddrPort
	// RouteAddr is the same for those who may reach the worker process itself: the
	// core, and a phone on UDP with no NAT between.
	RouteAddr func(remote netip.Addr) netip.AddrPort
	Domain    string   // home network domain
	Aliases   []string // see home.Network
	// EmergencyNumbers are answered 380 unless a subscriber has them, or a trunk takes them.
	EmergencyNumbers []string
	HSS              hss.HSS // nil: the embedded one
	// KeepAlive is the interval of keep-alives for phones behind a NAT, 0 for none.
	// They are sent through Do, which is role.Env.Do.
	KeepAlive time.Duration
	Do        func(callID string, fn func(*transaction.Layer, error))
	Query     release.Client // for the ALG
	// DialogLinger is how long the flow of a phone that had dialogs is kept
	// after its registration ended, so that its calls go on; 0 means 2 h.
	DialogLinger time.Duration
	Doubted      bool // the store may lack records: who has none stays assigned for a while
	Log          *slog.Logger

	DNS       locate.DNS // and SyncCalls: see ibcf.Config
	SyncCalls bool

	// Protect, Bound, Charge and Emergency are those of role.Env, or nil.
	Protect   func(ipsec.Update)
	Bound     func(flow sipmsg.Flow) bool
	Charge    func(r cdr.Record, wanted func() bool, written func())
	Emergency func(r cdr.Record)

	WithoutIMSHeaders bool // P-Charging-Vector and P-Visited-Network-ID are not written
	WithoutQOP        bool // credentials without qop are accepted
}

// CSCF is the P-CSCF of one group. It is safe for use by many shards.
type CSCF struct {
	cfg   Config
	core  role.Host
	store ha.Store
	log   *slog.Logger
	users *assignment.Table
	table *table
	sas   *associations
	asked questions
	ibcf  *ibcf.IBCF // nil before StartIBCF
	alg   *alg.ALG

	bearers *rx.Sessions // nil without a PCRF

	home     home.Network
	digest   *digest.Server
	counts   nonceCounts
	refusals role.Refusals
	counters role.Counters
	records  charging.Spool // of the emergency calls that are refused here
	stopped  atomic.Bool

	registering registering
	byeBytes    byteBudget
	answers     answers
	awaitedACKs awaitedACKs
	referrals   charging.Referrals
}

var _ transaction.User = (*CSCF)(nil)

// New returns the P-CSCF of a group, without any binding; see Load.
func New(cfg Config, core role.Host, store ha.Store) *CSCF {
	if cfg.DialogLinger == 0 {
		cfg.DialogLinger = 2 * time.Hour
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.Protect == nil {
		cfg.Protect = func(ipsec.Update) {}
	}
	if cfg.HSS == nil {
		cfg.HSS = hss.NewEmbedded(hss.Config{State: core.State, Realm: cfg.Domain})
	}
	c := &CSCF{
		home:   home.Network{Domain: cfg.Domain, Aliases: cfg.Aliases},
		digest: digest.NewServer(digest.Config{Secret: core.State().Secret(), Lifetime: nonceLifetime, WithoutQOP: cfg.WithoutQOP}),
		cfg:    cfg, core: core, store: store,
		log: cfg.Log.With("role", "p-cscf", "group", cfg.Group),
	}
	c.users = assignment.New(state.PCSCF, cfg.Group, core, c.log)
	c.table, c.sas = newTable(c), newAssociations(c)
	c.records = charging.Spool{
		Group: cfg.Group, Store: store, SyncCalls: cfg.SyncCalls, Charge: cfg.Charge, Stopped: c.stopped.Load,
		Failed: func(callID string, err error) { c.log.Error("store a call record", "call", callID, "err", err) },
	}
	c.alg = alg.New(alg.Config{Group: cfg.Group, State: core.State, Store: store, Log: c.log, SyncCalls: cfg.SyncCalls, Query: cfg.Query, FirstTrunk: c.firstTrunk})
	c.asked.waiting = map[uint64][]func(){}
	return c
}

// Stop ends timers. Requests in progress may still end.
func (c *CSCF) Stop() {
	c.stopped.Store(true)
	c.users.Stop()
	c.table.stop()
	c.sas.ends.Stop()
	if c.ibcf != nil {
		c.ibcf.Stop()
	}
	c.alg.Stop()
	c.bearers.Stop()
}

// Figures are the P-CSCF's part of its worker's load.
type Figures struct {
	Users       int    // public identities with a binding
	Bindings    int    // phones that can be reached
	Overwritten uint64 // requests whose Route was not the Service-Route
	Refused     uint64 // requests from flows without a binding

	Lost   int       // identities that were assigned to the group without a binding in its store
	LostAt time.Time // when the last of them was found
}

// Request handles a new request (TS 24.229 §5.2.2 to §5.2.10).
func (c *CSCF) Request(r *transaction.Request) {
	if c.forIBCF(r.Message, r.From) {
		c.ibcf.Request(r)
		return
	}
	if r.From.Group != 0 {
		c.fromCore(r)
		return
	}
	m := r.Message
	switch elsewhere := c.screenEmergency(r); {
	case r.Recovered(): // a predecessor let it in
		c.fromPhone(r)
	case sipmsg.IsSIPS(m.RequestURI()) && !r.From.Flow.Transport.Secure():
		c.noteRefusal(c.sender(m), "it requests a sips: URI over %s, not over TLS", r.From.Flow.Transport)
		r.ReplyStateless(403, "SIPS Requires TLS", nil)
	case m.Method() != "INVITE" && strings.EqualFold(m.Method(), "INVITE"):
		// An extension method (RFC 3261 §7.1), but a lenient phone would ring, without a call record.
		c.noteRefusal(c.sender(m), "it spells the method %q, not INVITE", m.Method())
		r.ReplyStateless(501, "", nil)
	case c.unsupportedBy(r) != "":
		c.badExtension(r)
	case m.Method() == "REGISTER":
		c.register(r)
	case elsewhere:
		c.alternativeService(r)
	case m.Method() == "OPTIONS" && c.toMyself(m):
		c.options(r)
	default:
		c.fromPhone(r)
	}
}

// sender returns the identity that a request claims to be from.
func (c *CSCF) sender(m *sipmsg.Message) string { return c.home.Claim(c.core.State(), m).User() }

// badExtension refuses a request that requires what the network does not support.
func (c *CSCF) badExtension(r *transaction.Request) {
	options := c.unsupportedBy(r)
	if strings.Contains(strings.ToLower(options), secAgree) {
		cred, _ := firstCredentials(r.Message)
		c.noteHandset(c.sender(r.Message), cred.Username, time.Now(), ipsecOff)
	} else {
		c.noteRefusal(c.sender(r.Message), "it requires the extension %.64q, which is not supported", options)
	}
	r.ReplyStateless(420, "", func(resp *sipmsg.Message) { resp.Set(sipmsg.Unsupported, options) })
}

// Ack relays the ACK of a 2xx along its route set; one that has no way is
// dropped, since nobody answers an ACK.
func (c *CSCF) Ack(l *transaction.Layer, m *sipmsg.Message, from transaction.Peer) {
	if c.forIBCF(m, from) {
		c.ibcf.Ack(l, m, from)
		return
	}
	if from.Group != 0 {
		if b, refused := c.towardsPhone(m, from, false); refused == 0 {
			cseq, _ := m.CSeq() // as in the 2xx; the ALG may lower it
			c.passSDP(l, m, alg.FromCore, b.edge(b.Flow))
			flow := c.keepACK(l, b, m, cseq, c.table.reach(c.addressee(b, m)))
			l.Relay(m, transaction.Peer{Flow: flow})
			c.askSuccessor(b, nil) // for its repeat, should that flow be gone
		}
		return
	}
	b, refused := c.dialogFromPhone(m, from, (*binding).sameHost)
	if refused != 0 {
		if b != nil {
			c.askSuccessor(b, nil) // the 2xx is repeated, and so is its ACK
		}
		return
	}
	c.awaitedACKs.remove(m)
	if to, err := c.toSCSCF(m); err == nil {
		c.passSDP(l, m, alg.FromAccess, b.edge(from.Flow))
		l.Relay(m, to)
	}
}

// Stray relays a response whose transaction was lost with a predecessor, by
// the Via below ours (RFC 3261 §16.11): a phone's to the core, the core's to a
// phone. Not that to a REGISTER, whose 200 promises a binding and whose challenge
// may hold keys: the request is repeated, and so is its answer.
func (c *CSCF) Stray(l *transaction.Layer, m *sipmsg.Message, from transaction.Peer) {
	via, ok := m.TopVia()
	if _, method := m.CSeq(); !ok || method == "REGISTER" || c.bypassesIPsec(m, via, from) {
		return
	}
	if tok, ours := token.FromBranch(via.Branch()); ours {
		if _, ours = c.cfg.Sealer.Open(tok); ours {
			c.cleanResponseFromPhone(m, c.answerer(m, from.Flow))
			if to, err := c.core.Route(state.SCSCF, m); err == nil && !c.alg.Superseded(m, alg.Edge{Flow: from.Flow}) {
				c.passSDP(l, m, alg.FromAccess, alg.Edge{Flow: from.Flow})
				l.RelayResponse(m, to)
			}
			return
		}
	}
	if to, ok := c.callerFlow(m, via); ok && from.Group != 0 {
		if replacesConnection(to, via) {
			c.awaitACK(nil, m)
		}
		cleanTowardsPhone(m)
		c.passSDP(l, m, alg.FromCore, alg.Edge{Flow: to})
		l.RelayResponse(m, transaction.Peer{Flow: to})
	}
}

// mine reports whether a route names this P-CSCF, and the token in it.
func (c *CSCF) mine(uri string) (token.Token, bool) {
	u, err := sipmsg.ParseURI(uri)
	if err != nil {
		return token.Token{}, false
	}
	t, ok := c.cfg.Sealer.Open(u.User)
	return t, ok && t.Mode == token.Binding && t.Group == c.cfg.Group
}

// entry reports whether a URI without user names the cluster's P entry: any
// node's addresses, the home domain or an alias, the way a phone's outbound proxy is set,
// whatever the transport.
func (c *CSCF) entry(uri string) bool {
	u, err := sipmsg.ParseURI(uri)
	if err != nil || u.User != "" || u.Host == "" {
		return false
	}
	at, ok := u.HostPort()
	if !ok || slices.Contains(c.cfg.Aliases, u.Host) {
		return c.home.Contains(c.core.State(), u.Host)
	}
	addr := c.core.State().LocalAddr(at.Addr())
	name, _ := u.Params.Value("transport")
	if transport, _ := sipmsg.ParseTransport(name); transport.WebSocket() {
		u.Port = 0 // only the P entry has such ports, and the cluster state does not list them
	}
	for n := range c.core.State().Nodes() {
		if (n.Service.Unmap() == addr || n.Service6 == addr) && (u.Port == 0 || u.Port == int(n.P) || u.Port == ipsec.ServerPort || at == sipmsg.TLS.At(netip.AddrPortFrom(at.Addr(), n.P))) {
			return true
		}
	}
	return false
}

// routeURI names the group for a binding whose phone is reached over a flow: the
// worker process itself if that takes messages, else the entry. An S-CSCF goes by
// the token alone, so one entry serves both sides (RFC 5658 has two where they differ).
func (c *CSCF) routeURI(binding uint64, flow sipmsg.Flow) string {
	at, transport := c.cfg.ServiceAddr(flow.Remote.Addr()), transportParam(flow)
	if own := c.cfg.RouteAddr(flow.Remote.Addr()); own != at {
		at, transport = own, ""
	} else if flow.Transport.WebSocket() {
		at = flow.Local
	} else {
		at = flow.Transport.At(at)
	}
	tok := c.cfg.Sealer.Seal(token.Token{Mode: token.Binding, Group: c.cfg.Group, Binding: binding})
	return "<sip:" + tok + "@" + at.String() + transport + ";lr>"
}

// path is our entry in the Path of a binding; phone is binding.Phone.
func (c *CSCF) path(binding, phone uint64, flow sipmsg.Flow) string {
	path := c.routeURI(binding, flow)
	if phone != 0 { // we keep its flow (RFC 5626 §5.1)
		path = strings.TrimSuffix(path, ">") + ";ob>"
	}
	return path
}

// recordRoute is our entry in the route set of a dialog of a binding's phone: the
// address and transport that the phone registered at, wherever the group is served,
// since requests to any other address would not come over its flow. Only by method
// two a UDP phone that is at its contact is shown the worker process.
func (c *CSCF) recordRoute(b *binding, sips bool) string {
	flow, remote, local := b.Flow, b.Flow.Remote.Addr(), c.advertised(b.Flow)
	if local == flow.Local && !flow.Transport.Reliable() && !b.SIM && c.cfg.RouteAddr(remote) != c.cfg.ServiceAddr(remote) && slices.ContainsFunc(b.Contacts, b.direct) {
		return c.routeURI(b.ID, flow)
	}
	uri := c.cfg.Sealer.Seal(token.Token{Mode: token.Binding, Group: c.cfg.Group, Binding: b.ID}) + "@" + local.String()
	if sips && flow.Transport.WebSocket() {
		return "<sips:" + uri + transportParam(flow) + ";lr>"
	}
	if sips { // RFC 3261 §16.6 step 4
		return "<sips:" + uri + ";lr>"
	}
	return "<sip:" + uri + transportParam(flow) + ";lr>"
}

// advertised is the address at which the phone of a flow reaches the cluster.
func (c *CSCF) advertised(flow sipmsg.Flow) netip.AddrPort {
	return c.core.State().Advertised(flow.Local, flow.Remote.Addr())
}

// transportParam is the URI parameter for the transport of a flow; "" for UDP.
func transportParam(flow sipmsg.Flow) string {
	if !flow.Transport.Reliable() {
		return ""
	}
	if flow.Transport.WebSocket() {
		return ";transport=ws" // also over TLS (RFC 7118 §5.2)
	}
	return ";transport=" + strings.ToLower(flow.Transport.String())
}
