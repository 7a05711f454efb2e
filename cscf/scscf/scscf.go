// Package scscf is the S-CSCF of one group: registrar, authenticator and
// session control for the users that the group serves (TS 24.229 §5.4).
//
// It does not choose its users (the I-CSCF and the cluster state do), does not
// touch flows (it reaches a phone by the Path it registered with), and holds no
// media: voicemail and attendants are the media server's.
//
// Invariants:
//   - A REGISTER changes something only after a digest or AKA check; a challenge
//     creates no state. Who is no subscriber, or barred, is challenged like
//     everybody else, and no answer to a challenge tells them.
//   - All contacts of a REGISTER take effect or none (RFC 3261 §10.3). The 200
//     leaves when the registration is durable and the user's assignment is
//     committed.
//   - A request is served for a user who is registered here and whose identity
//     is not barred, judged by the profile of that moment.
//   - A registration, a call and a subscription end when the credential under which
//     they began is revoked. An emergency call and its callback go on.
//   - A request inside a dialog, or an ACK, passes only if the dialog was formed
//     through here and its From is the dialog's.
//   - A response that makes a dialog, and the answer to a BYE, pass when what they
//     say is stored, where a partner stands by also there; so who takes over
//     knows every dialog that a phone knows.
//   - Each call has one record (package cdr), written by the caller's S-CSCF,
//     whatever Call-ID, tags and CSeq the phones choose.
//   - A request that is addressed to the network is answered here, and a
//     Request-URI leads to an application server, a registered phone or nowhere.
//   - Requests come from engines of the cluster, each mode of our Route from the
//     kind that may use it, and from trusted peers. No other host gets or may send any.
//
// Failure modes: an HSS that cannot be asked, and a next hop that nobody serves
// even after a while (package nexthop), are answered 504, phones that cannot be
// reached 480, a registration that could not be stored 500. A user who is assigned to
// another group cannot register. A phone whose answers are wrong, or stale with
// the same nonce, five times in a minute hears 403 until one is right. Records
// that cannot be read are skipped and logged. Beyond the limits of Config a
// request that may form a dialog is answered 503.
package scscf

import (
	"log/slog"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/report/charging"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/assignment"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/routing/locate"
	"bellwether/cscf/routing/peering"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/service/notifier/mwi"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/service/sms"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
	"bellwether/ha"
)

// Config is what an S-CSCF is. The zero value of a number means its default.
type Config struct {
	// SyncCalls makes the responses that confirm, refresh or end a dialog wait for the disk.
	SyncCalls bool

	Group  state.GroupID
	Sealer *token.Sealer
	// RouteAddr is the address of the group that routes show.
	RouteAddr func() netip.AddrPort
	Domain    string   // home network domain
	Aliases   []string // see home.Network
	// EmergencyNumbers are no target of a forwarding or a transfer, beside those of the dial plan.
	EmergencyNumbers []string
	HSS              hss.HSS
	DNS              locate.DNS     // for the names of peers; nil: the system's
	Digest           *digest.Server // nil: one with the cluster's secret and the group's number

	WithoutChallenge bool // anybody may register as any subscriber
	WithoutQOP       bool // the challenges of the default Digest offer no qop

	Intervals   func() Intervals // asked for each REGISTER; nil: the defaults
	MaxContacts int              // of one user, beyond which the oldest is removed; 10
	MaxDialogs  int              // requests that began dialogs which last, or may; one more is answered 503; 100000
	MaxOwned    int              // of those that one user began; 2000
	Clock       *ha.SteadyClock  // by which texts expire; nil: the time of day
	Doubted     bool             // the store may lack records: who has none stays assigned for a while
	Session     func() Session   // asked for each INVITE and UPDATE; nil: no interval is asked for

	// Charge writes a call record to a file and then calls written, once, on any
	// goroutine; it does not block. Where wanted is false when it comes to write
	// it, somebody else will. nil: there are no call records.
	Charge func(r cdr.Record, wanted func() bool, written func())

	Emergency func(r cdr.Record) // that of role.Env, or nil

	// Do and Query are those of role.Env.
	Do    func(callID string, fn func(*transaction.Layer, error))
	Query role.Sender

	Log *slog.Logger
}

// Intervals are the registration intervals that are granted. Zero means the
// default.
type Intervals struct {
	Default time.Duration // of a contact that asks for none; 1 h
	Min     time.Duration // shorter ones are answered 423; 60 s
	Max     time.Duration // longer ones are shortened; 600000 s (TS 24.229 §5.4.1.2.2F)
}

func (c *CSCF) intervals() Intervals {
	var i Intervals
	if c.cfg.Intervals != nil {
		i = c.cfg.Intervals()
	}
	set := func(d *time.Duration, value time.Duration) {
		if *d == 0 {
			*d = value
		}
	}
	set(&i.Default, time.Hour)
	set(&i.Min, time.Minute)
	set(&i.Max, 600000*time.Second)
	return i
}

func (c Config) withDefaults() Config {
	if c.MaxContacts == 0 {
		c.MaxContacts = 10
	}
	if c.MaxDialogs == 0 {
		c.MaxDialogs = 100000
	}
	if c.MaxOwned == 0 {
		c.MaxOwned = 2000
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	return c
}

// CSCF is the S-CSCF of one group. It is safe for use by many shards.
type CSCF struct {
	cfg      Config
	core     role.Host
	store    ha.Store
	log      *slog.Logger
	live     hss.Live // nil: profiles are as old as the registration
	assigned *assignment.Table
	users    *registrar
	dialogs  *dialogTable
	records  charging.Spool
	targets  targetSealer
	attempts *attempts
	refusals role.Refusals
	dialog   string // token of our Record-Route

	cursor     stateCursor
	began      time.Time
	peers      peering.Resolver
	odis       openODIs
	servers    serverHealth
	marks      map[string]bool // of predecessors, see mark; constant after Load
	thirdParty thirdPartyQueue
	notifier   *notifier.Notifier
	summaries  *mwi.Replica
	sms        *sms.Centre
	counters   role.Counters

	rejected, registered, started atomic.Uint64 // see Figures

	told    atomic.Int64 // when a REGISTER with wrong credentials was logged last, in Unix nanoseconds
	said    atomic.Int64 // when the store's failing was, too
	stopped atomic.Bool
}

var _ transaction.User = (*CSCF)(nil)

// New returns the S-CSCF of a group, without any registration; see Load.
func New(cfg Config, core role.Host, store ha.Store) *CSCF {
	c := &CSCF{cfg: cfg.withDefaults(), core: core, store: store, began: time.Now(), marks: make(map[string]bool)}
	c.peers.DNS = cfg.DNS
	c.cursor.seen = core.State()
	c.thirdParty = thirdPartyQueue{c: c, latest: make(map[string]*pendingRegister)}
	if c.cfg.Digest == nil {
		c.cfg.Digest = digest.NewServer(digest.Config{Secret: core.State().Secret(), Server: cfg.Group, WithoutQOP: cfg.WithoutQOP})
	}
	c.log = c.cfg.Log.With("role", "s-cscf", "group", cfg.Group)
	c.records = charging.Spool{
		Group: cfg.Group, Store: store, SyncCalls: cfg.SyncCalls, Charge: cfg.Charge, Stopped: c.stopped.Load,
		Failed: func(callID string, err error) {
			if c.quiet() {
				c.log.Error("store a call record", "call", callID, "err", err)
			}
		},
	}
	c.live, _ = cfg.HSS.(hss.Live)
	c.dialog = cfg.Sealer.Seal(token.Token{Mode: token.Dialog, Group: cfg.Group})
	c.assigned = assignment.New(state.SCSCF, cfg.Group, core, c.log)
	c.users = newRegistrar(c)
	c.dialogs, c.targets = newDialogTable(c), newTargetSealer(core.State().Secret())
	c.attempts = newAttempts()
	c.notifier = newNotifier(c)
	c.summaries = newSummaries(c)
	c.sms = newSMSCentre(c)
	return c
}

func (c *CSCF) network() home.Network {
	return home.Network{Domain: c.cfg.Domain, Aliases: c.cfg.Aliases}
}

// Stop ends timers. Requests in progress may still end.
func (c *CSCF) Stop() {
	c.stopped.Store(true)
	c.assigned.Stop()
	c.users.stop()
	c.dialogs.stop()
	c.notifier.Stop()
	c.summaries.Stop()
	c.sms.Stop()
}

// Load takes the group's records from the store, when the worker begins to
// serve the group and before the first request.
func (c *CSCF) Load() {
	now, scratch := time.Now(), new(user)
	var revoked []string
	c.store.Range(c.cfg.Group, func(r ha.Record) bool {
		var err error
		switch {
		case strings.HasPrefix(r.Key, userPrefix):
			if err = c.users.load(r, now, scratch); err != nil {
				break
			}
			if gone, _ := splitRevoked(c.core.State(), scratch); len(gone) > 0 {
				revoked = append(revoked, scratch.IMPI)
			}
		case strings.HasPrefix(r.Key, dialogPrefix):
			err = c.dialogs.load(r, now)
		case strings.HasPrefix(r.Key, charging.Prefix):
			err = c.records.Load(r)
		case strings.HasPrefix(r.Key, acceptedPrefix), strings.HasPrefix(r.Key, progressPrefix):
			c.marks[r.Key] = true
		case strings.HasPrefix(r.Key, thirdPartyPrefix):
			err = c.thirdParty.load(r)
		default:
			err = c.notifier.Load(r)
		}
		if err != nil {
			c.log.Error("load a record", "key", r.Key, "err", err)
		}
		return true
	})
	c.users.releaseRung()
	c.notifier.Start()
	c.sms.Start()
	c.assigned.Reconcile(c.cfg.Doubted, c.users.needs, c.users.lose)
	c.endLoadedAccess(revoked)
}

// Figures are the S-CSCF's part of its worker's load.
type Figures struct {
	Users      int // subscriptions with a contact
	Identities int // public identities that are registered
	Contacts   int
	Calls      int    // in progress, both halves of a call counted once
	Begun      int    // of Calls: those whose caller is a user of the group; so each call counts at one S-CSCF
	Rejected   uint64 // REGISTERs whose credentials were wrong
	Registered uint64 // those that were accepted
	Started    uint64 // calls that users of the group have begun

	Lost   int       // users who were assigned to the group without a registration in its store
	LostAt time.Time // when the last of them was found
}

// Figures counts what the S-CSCF holds.
func (c *CSCF) Figures() Figures {
	f := c.users.figures()
	f.Calls, f.Begun = c.dialogs.inCalls()
	f.Rejected, f.Registered, f.Started = c.rejected.Load(), c.registered.Load(), c.started.Load()
	f.Lost, f.LostAt = c.assigned.Lost()
	return f
}

// Request handles a new request by the mode of the Route entry of ours that
// brought it here (TS 24.229 §5.4.3).
func (c *CSCF) Request(r *transaction.Request) {
	m := r.Message
	mode := c.mode(m)
	peer := r.From.Group == 0
	if peer && !r.Recovered() && (mode == 0 || !peering.Trusted(c.core.State(), r.From)) {
		if m.Method() == "OPTIONS" && c.myself(m.RequestURI()) {
			r.ReplyStateless(200, "", nil)
		} else {
			c.counters.Inc("untrusted_request")
			r.ReplyStateless(403, "", nil)
		}
		return
	}
	from, ok := c.core.State().Group(r.From.Group)
	if !ok && !peer { // newer than our copy of the state
		r.Reply(504, "", nil)
		return
	}
	registers := m.Method() == "REGISTER"
	switch {
	case c.absorbed(r):
	case registers && mode == token.Term && from.Kind == state.ICSCF:
		c.register(r)
	case registers, c.disguisesSMS(m, from.Kind):
		r.Reply(403, "", nil)
	case reach.MisusesJoin(m):
		r.Reply(403, dialplan.ReasonClass, nil)
	case m.Method() == "REFER":
		c.admitRefer(r, from.Kind, func() { c.dispatch(r, mode, from) })
	default:
		c.dispatch(r, mode, from)
	}
}

// dispatch takes a request other than REGISTER. from is zero for a trusted peer.
func (c *CSCF) dispatch(r *transaction.Request, mode token.Mode, from state.Group) {
	switch m, peer := r.Message, r.From.Group == 0; {
	case (mode == token.Orig || mode == token.Term || mode == token.ODI) && m.ToTag() != "":
		r.Reply(481, "", nil) // our Record-Route is in the route set of every dialog
	case mode == token.Orig && (from.Kind == state.PCSCF && c.sentByIBCF(m) || from.Kind == state.Voicemail):
		c.fromTrunk(r)
	case mode == token.Orig && (from.Kind == state.PCSCF || peer || from.Kind == state.ICSCF && c.hasPeers()):
		c.originating(r, from.Kind)
	case mode == token.ODI && (peer || from.ID == c.cfg.Group):
		c.returned(r)
	case mode == token.Term && from.Kind == state.ICSCF:
		if !c.replacesFromRing(r) {
			c.terminating(r)
		}
	case mode == token.Dialog && m.ToTag() != "" && from.Kind != state.ICSCF:
		c.inDialog(r, from.Kind)
	default:
		r.Reply(403, "", nil)
	}
}

// Ack relays the ACK of a 2xx along its route set; nobody answers one that has
// no way.
func (c *CSCF) Ack(l *transaction.Layer, m *sipmsg.Message, from transaction.Peer) {
	sender, ok := c.core.State().Group(from.Group)
	own, _ := c.token(m)
	if !ok && !peering.Trusted(c.core.State(), from) || sender.Kind == state.ICSCF || own.Mode != token.Dialog || own.Group != c.cfg.Group {
		return
	}
	popRoute(m)
	to, err := c.next(m)
	if err != nil {
		return
	}
	if _, err := c.inside(m, sender.Kind, own.Binding); err != nil {
		return
	}
	l.Relay(m, to)
}

// Stray relays a response of a predecessor's transaction, by the Via below
// ours (RFC 3261 §16.11).
func (c *CSCF) Stray(l *transaction.Layer, m *sipmsg.Message, from transaction.Peer) {
	via, ok := m.TopVia()
	_, method := m.CSeq()
	// A peer's other responses to an INVITE have a transaction, or are from a server that was skipped.
	st := c.core.State()
	if !ok || from.Group == 0 && (!peering.Trusted(st, from) || method == "INVITE" && m.Status()/100 != 2) {
		return
	}
	tok, _ := token.FromBranch(via.Branch())
	_, ours := c.cfg.Sealer.Open(tok)
	var to transaction.Peer
	if !ours {
		if to, ok = peering.ResponseHop(st, c.cfg.Group, via); !ok {
			return
		}
	}
	if m.Status() == 430 { // as with a transaction: it is not for the caller (RFC 5626 §11.5)
		m = m.Response(480, "", "")
	}
	shard := c.dialogs.shard(m.CallID())
	if shard.decided(m) || method == "INVITE" && reach.Redirects(m) { // a predecessor has followed that
		return
	}
	shard.checkRecordRoute(m, from)
	if now := time.Now(); method == "BYE" {
		for _, leg := range shard.legsWith(m) {
			c.hold(l, m, func(safe func(error)) bool { return m.Status() >= 200 && shard.over(m, leg, now, safe) })
		}
	} else {
		for _, leg := range append(shard.legsWith(m), strayLegs(m)...) {
			shard.stray(m, leg, now)
		}
		for _, leg := range strayLegs(m) {
			c.hold(l, m, func(safe func(error)) bool {
				return shard.heard(setKey(m.CallID(), m.FromTag(), leg), "", m, now, safe)
			})
		}
	}
	if transaction.BeginsLeg(via) {
		private.SetTrunk(m, private.Trunk{}) // see divertToTrunk
	}
	if ours {
		var err error
		if to, err = c.core.Route(state.SCSCF, m); err != nil {
			return
		}
	}
	l.RelayResponse(m, to)
}

// token reads the token in the user part of the top Route.
func (c *CSCF) token(m *sipmsg.Message) (token.Token, bool) {
	return c.cfg.Sealer.Open(m.RouteUser())
}

// route is our Service-Route or Record-Route, by its token.
func (c *CSCF) route(token string) string {
	at := c.cfg.RouteAddr()
	if st := c.core.State(); len(st.TrustedPeers()) > 0 { // the port of method two is for workers only
		at, _ = st.ServiceAddr(c.cfg.Group)
	}
	return "<sip:" + token + "@" + at.String() + ";lr>"
}

// mode is that of the top Route, 0 if it is not ours.
func (c *CSCF) mode(m *sipmsg.Message) token.Mode {
	t, ok := c.token(m)
	if !ok || t.Group != c.cfg.Group {
		return 0
	}
	return t.Mode
}

// myself reports whether a URI names the S entry.
func (c *CSCF) myself(uri string) bool {
	u, err := sipmsg.ParseURI(uri)
	if err != nil || u.User != "" {
		return false
	}
	addr, ok := u.HostPort()
	own, known := c.core.State().ServiceAddrFor(c.cfg.Group, addr.Addr())
	return ok && known && own.Addr() == addr.Addr().Unmap() || strings.EqualFold(u.Host, c.cfg.Domain)
}
