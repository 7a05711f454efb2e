// Package ibcf is the border between the cluster and its trunks (TS 24.229 §5.10). It runs
// inside the P-CSCF of state.TrunkGroup, and shares that group's address, transaction layers
// and replicated store. In a ring, each PN hosts one for its own trunks; see Site.
//
// The IBCF is a back-to-back user agent: a trunk sees one Via, no Record-Route and the
// cluster's Contact. Only the Call-ID is the same on both sides, until the call is transferred.
// Where a call goes is the decision of package dialplan, and the S-CSCF writes its call record.
//
// Invariants:
//   - A request counts as a trunk's only if it comes from one of the trunk's addresses, and
//     nothing is sent to an address that only a message names.
//   - A call is stored before a message that depends on the change leaves the process.
//   - A call has one trunk. A call from trunk to trunk is two calls, with an S-CSCF between them.
//   - Only listed headers cross the border.
//
// Failure modes: a trunk that fails a call is followed by the next one, and a trunk that is
// down is tried last. After a failover each trunk is probed and registered anew.
package ibcf

import (
	"context"
	"strings"
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/alg"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/routing/locate"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// Config is what an IBCF needs beside its role.Env.
type Config struct {
	Home      home.Network
	DNS       locate.DNS // nil: the system's
	SyncCalls bool       // calls wait for the disk, not only for the standby
	Site      *Site      // nil: the IBCF is that of a cluster

	EmergencyNumbers []string // to which no trunk redirects, beside those of the dial plan
}

// IBCF is safe for use by many shards.
type IBCF struct {
	cfg   Config
	env   role.Env
	alg   *alg.ALG
	token string // of our Route and Record-Route
	ctx   context.Context
	stop  context.CancelFunc

	calls         callTable
	joins         joinTable
	connections   connections
	callbacks     callbacks
	international burstCounter

	mu       sync.Mutex
	monitors map[string]*monitor // by trunk
}

// Start loads the calls of a P-CSCF group, and serves the trunks while that group is state.TrunkGroup.
func Start(cfg Config, env role.Env, media *alg.ALG) *IBCF {
	if cfg.DNS == nil {
		cfg.DNS = new(locate.System)
	}
	b := &IBCF{cfg: cfg, env: env, alg: media, monitors: make(map[string]*monitor)}
	if b.token = "trunks.ibcf"; cfg.Site == nil {
		b.token = env.Sealer.Seal(token.Token{Mode: token.Binding, Group: env.Group.ID, Binding: token.Trunks})
	}
	b.ctx, b.stop = context.WithCancel(context.Background())
	b.connections.stored = make(map[sipmsg.Flow]time.Time)
	b.callbacks.all, b.callbacks.ended = make(map[string]trunkstatus.Callback), make(map[string]time.Time)
	b.watch(b.load())
	media.OnKey(b.sendKey)
	return b
}

// Stop ends probes, registrations and timers. The trunks stay registered for the successor.
func (b *IBCF) Stop() {
	b.stop()
	b.calls.stopTimers()
}

func (b *IBCF) hasTrunks(st *state.State) bool {
	g, _ := st.TrunkGroup()
	return b.cfg.Site != nil || g.ID == b.env.Group.ID
}

// Claims reports whether a request is for the IBCF, provided that no registered phone has its flow.
func (b *IBCF) Claims(m *sipmsg.Message, from transaction.Peer) bool {
	if from.Group != 0 {
		return from.Group == b.env.Group.ID || strings.EqualFold(m.RouteUser(), b.token)
	}
	if st := b.env.State(); !home.FromTrunk(st, from.Flow) || m.Method() == "REGISTER" || !b.hasTrunks(st) {
		return false
	}
	_, routed := b.env.Sealer.Open(m.RouteUser())
	return !routed
}

// Request implements transaction.User.
func (b *IBCF) Request(r *transaction.Request) {
	b.noteConnection(r.From.Flow)
	switch m := r.Message; {
	case r.From.Group == b.env.Group.ID:
		b.ownRequest(r)
	case m.ToTag() != "":
		b.inDialog(r)
	case m.Method() == "INVITE":
		b.invite(r)
	case m.Method() == "OPTIONS":
		r.ReplyStateless(200, "", setAllow)
	default:
		r.ReplyStateless(405, "", setAllow)
	}
}

// Ack implements transaction.User.
func (b *IBCF) Ack(l *transaction.Layer, m *sipmsg.Message, from transaction.Peer) {
	c, in := b.findLeg(m.CallID(), m.ToTag(), m.FromTag(), from)
	if c == nil {
		return
	}
	in.unacked = false
	number, _ := m.CSeq()
	if out := c.peer(in); out != nil && out.Invite.Received == number {
		b.receiveMedia(l, c, in, m)
		b.ack(l, c, out, m, out.Invite.CSeq)
	} else if in.isAlone() && len(m.Body()) > 0 {
		b.receiveMedia(l, c, in, m)
		b.save(l, c)
	}
}

// StraySuccess implements transaction.UserAgent.
func (b *IBCF) StraySuccess(l *transaction.Layer, m *sipmsg.Message, from transaction.Peer) {
	if in, resp := b.inviteResponse(l, m, from); resp != nil {
		to := in.InviteFrom
		if to.InProcess = false; to.Group == 0 {
			to.Flow = b.redial(in.Trunk, to.Flow)
		}
		l.RelayResponse(resp, to)
	}
}

// findLeg returns the leg with these tags, if the sender is on that leg's side of the border.
func (b *IBCF) findLeg(callID, localTag, remoteTag string, from transaction.Peer) (*call, *leg) {
	if from.Group != 0 {
		callID, _ = b.homeOf(callID, localTag, remoteTag)
	}
	for _, c := range b.calls.withCallID(callID) {
		if g := c.find(localTag, remoteTag); g != nil && b.sentBy(g, from) {
			return c, g
		}
	}
	return nil, nil
}

func (b *IBCF) sentBy(g *leg, from transaction.Peer) bool {
	if g.Trunk == "" || from.Group != 0 {
		return g.Trunk == "" && from.Group != 0
	}
	st, source := b.env.State(), from.Flow.Remote.Addr()
	t, ok := st.Trunk(g.Trunk)
	return (source == g.Flow.Remote.Addr() || ok && st.FromTrunk(t, source)) && asSecure(from.Flow.Transport, g.Flow.Transport)
}

// asSecure reports whether a message by one transport may count as that of a peer with another.
func asSecure(got, want sipmsg.Transport) bool { return want != sipmsg.TLS || got == sipmsg.TLS }
