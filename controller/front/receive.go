package front

import (
	"encoding/base32"
	"encoding/binary"
	"errors"
	"hash/maphash"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/front/dispatch"
	"bellwether/controller/front/fastpath"
	"bellwether/controller/front/guard"
	"bellwether/controller/front/stun"
	"bellwether/controller/link"
	"bellwether/controller/machine/wire"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// receiver is what one reader of a socket or connection works with.
type receiver struct {
	*Front
	at     *listener
	socket *socket // of a datagram
	stream *stream // of a message over TCP
	msg    sipmsg.Message
	frame  link.SIP

	candidates []state.GroupID
	from       guard.Source
	flow       sipmsg.Flow // of the message
	again      bool        // the message was handled before, and was lost or has waited
	admitted   bool        // by the backlog
	newFlow    bool        // the message is a REGISTER over a flow that goes nowhere yet
	impatient  bool        // a message over TCP cannot wait in its connection

	// Of the batch in hand.
	now   time.Time
	state *state.State
	route *routes
	slow  *link.Conn // that is to be waited for
}

// refresh takes a look at the time and at who serves what.
func (r *receiver) refresh() {
	r.now, r.state = time.Now(), r.cluster.State()
	r.route = r.routed(r.state)
	r.guard.Follow(r.state)
}

// loss says why a message goes nowhere; the zero value: it does not get lost.
type loss struct {
	lost   bool
	held   bool // not lost yet: it waits for its group's server
	cause  Cause
	reason dispatch.Reason // in place of cause, if there is one
}

// passing reports whether the same message might be taken in a moment.
func (l loss) passing() bool {
	switch l.reason {
	case dispatch.NotReady, dispatch.Unserved, dispatch.NoWorker:
		return true
	case dispatch.NoReason:
		return l.cause == NotConnected || l.cause == LinkFull || l.cause == ReserveFull
	}
	return false
}

func (c *counters) lose(l loss) {
	switch {
	case !l.lost:
	case l.reason != dispatch.NoReason:
		c.dispatch(l.reason)
	default:
		c.drop(l.cause)
	}
}

// read takes datagrams from a socket until it is closed.
func (f *Front) read(s *socket) {
	r := &receiver{Front: f, at: s.listener, socket: s}
	in := wire.NewReader(s.raw)
	for {
		r.state = nil // an idle socket must not keep it in memory
		batch, err := in.Read()
		if err != nil {
			if f.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			f.log.Error("read SIP socket", "addr", s.addr, "err", err)
			select {
			case <-f.ctx.Done():
			case <-time.After(100 * time.Millisecond):
			}
			continue
		}
		s.reading.Begin()
		r.datagrams(batch)
		s.reading.End()
	}
}

// datagrams handles what one read has brought.
func (r *receiver) datagrams(batch []wire.Datagram) {
	r.refresh()
	if cause, ok := r.takes(); !ok {
		for range batch {
			r.count.drop(cause)
		}
		return
	}
	r.Begin()
	for _, d := range batch {
		r.datagram(d.Bytes, d.Peer)
	}
	r.End()
	r.pause(len(batch))
}

// datagram handles one datagram. raw is reused afterwards.
func (r *receiver) datagram(raw []byte, remote netip.AddrPort) {
	r.count.received.Add(1)
	if fastpath.Steerable(raw) {
		r.at.steering.share.All.Add(1)
	}
	flow := sipmsg.Flow{Node: r.node, Transport: sipmsg.UDP, Local: r.at.addr, Remote: remote}
	if r.engine(raw, flow) || r.backlog.Repeats(raw, flow) {
		return
	}
	if r.trunk(remote.Addr()) {
		r.count.drop(WithoutTLS)
		r.noteRefusedTrunk(flow, errTrunkWithoutTLS)
		return
	}
	r.from = r.source(flow, r.now)
	if !r.guard.Admit(r.from, r.now).Passes() {
		return
	}
	if keepAlive(raw) {
		r.count.keepAlives.Add(1)
		if resp := stun.Answer(raw, remote); resp != nil && r.limit.allow(remote.Addr(), r.now) {
			r.send(r.socket, resp, remote)
		}
		return
	}
	r.capture(sipmsg.UDP, remote, r.at.addr, raw)
	if !r.coalesce(raw, flow) {
		r.parse(raw, flow)
	}
}

// parse handles a datagram that the guard has admitted.
func (r *receiver) parse(raw []byte, flow sipmsg.Flow) {
	if err := r.msg.Parse(raw); err != nil {
		r.malformed(err, flow)
		return
	}
	r.finish(r.message(raw, flow), flow)
}

// engine takes a datagram of another node's worker process, as if it had come over
// its link; false if it is none.
func (r *receiver) engine(raw []byte, flow sipmsg.Flow) bool {
	if !link.Sealed(raw) || r.tokens(r.state) == nil {
		return false
	}
	s, ok := r.sealer.Load().seals.Open(raw)
	if ok {
		s.Entry, s.Flow = r.at.kind, flow
		r.FromWorker(nil, &s)
	}
	return ok
}

// malformed answers a message that could not be parsed, if that can be.
func (r *receiver) malformed(err error, flow sipmsg.Flow) {
	if !r.guard.Charge(r.from, guard.Malformed, r.now) {
		return
	}
	bad, ok := err.(*sipmsg.Error)
	if !ok || bad.Status == 0 || !r.msg.Answerable() {
		r.count.drop(Malformed)
		return
	}
	r.reply(bad.Status, bad.Reason, flow)
}

// message handles the message that was parsed, whose bytes raw are reused
// afterwards. A loss is not counted yet.
func (r *receiver) message(raw []byte, flow sipmsg.Flow) loss {
	if !r.limitPasswords() {
		return loss{}
	}
	r.newFlow, r.flow, r.admitted = false, flow, r.admitted && r.again
	d := dispatch.Decide(dispatch.Input{
		Message: &r.msg, Entry: r.at.kind, Flow: flow, State: r.state, Sealer: r.tokens(r.state), Tables: r, Home: r.home,
	})
	if d.Drop == dispatch.Unserved && d.Group != 0 && (r.stream == nil || r.impatient) {
		d.Verdict, d.Drop = dispatch.To, dispatch.NoReason // its server may be about to come
	}
	if !r.again && !r.affordable(d) {
		return loss{}
	}
	if r.msg.IsRequest() && (d.Verdict == dispatch.To || d.Verdict == dispatch.Reserve) {
		if r.admitted = r.admitted || r.passBacklog(raw); !r.admitted {
			return loss{}
		}
		if ok, l := r.admit(d); !ok {
			return l
		}
	}
	switch d.Verdict {
	case dispatch.To:
		if d.Chosen {
			r.calls.put(r.callKey(r.msg.CallID()), d.Group, r.now, r.now.Add(r.kept()))
		}
		r.frame = link.SIP{To: d.Group, Entry: r.at.kind, Flow: flow, Raw: raw}
		if r.newFlow && d.User != "" {
			if waits, l := r.follow(r.frame); waits {
				return l
			}
			if k, ok := r.flowKey(flow); ok {
				r.claim(k, d.Group)
			}
		}
		if r.socket != nil && r.from.Flow != 0 && fastpath.Steerable(raw) && r.here(d.Group) {
			r.at.steering.share.Local.Add(1)
		}
		if d.Also != 0 {
			r.deliver(&link.SIP{To: d.Also, Entry: r.at.kind, Flow: flow, Raw: raw})
		}
		l := r.deliverNew(&r.frame, &r.msg)
		if r.stream != nil && !l.lost {
			r.stream.noteSetup(&r.msg, r.now)
		}
		r.frame.Raw = nil
		return l
	case dispatch.Reserve:
		return r.reserve(d.User, link.SIP{Entry: r.at.kind, Flow: flow, Raw: raw})
	case dispatch.Reply:
		r.reply(d.Status, d.Reason, flow)
	case dispatch.Drop:
		return loss{lost: true, reason: d.Drop}
	}
	return loss{}
}

// keepAlive reports whether a datagram is nothing but line breaks (RFC 5626
// §3.5.1 has them for streams; phones send them over UDP, too), or of STUN
// (§3.5.2), which phones use to keep NATs open.
func keepAlive(raw []byte) bool {
	if stun.Is(raw) {
		return true
	}
	for _, b := range raw {
		if b != '\r' && b != '\n' && b != 0 {
			return false
		}
	}
	return true
}

// Flow implements dispatch.Tables. Several users may register over a flow at
// once: phones behind one address, accounts of one phone. They all go where
// the first went, also before its registration binds the flow.
func (r *receiver) Flow(flow sipmsg.Flow) (state.GroupID, bool) {
	if flow.Protected() {
		return r.protection.group(flow)
	}
	k, ok := r.flowKey(flow)
	if !ok {
		return 0, false
	}
	if g, ok := r.flows.get(k, r.now, time.Time{}); ok {
		if r.msg.Method() == "REGISTER" && r.state.Spreading(state.PCSCF, g) {
			if to, ok := r.claims.get(k, r.now, time.Time{}); ok && to > g && r.Reachable(to) {
				return to, true // the flow is moving to a new group
			}
		}
		return g, true
	}
	if r.msg.Method() != "REGISTER" {
		return 0, false
	}
	g, ok := r.claims.get(k, r.now, time.Time{})
	ok = ok && r.Reachable(g)
	r.newFlow = !ok
	return g, ok
}

// Shared implements dispatch.Tables.
func (r *receiver) Shared(flow sipmsg.Flow) (state.GroupID, bool) {
	k, ok := r.flowKey(flow)
	if !ok {
		return 0, false
	}
	return r.shared.get(k, r.now, time.Time{})
}

// claim remembers where the first REGISTER over a flow went.
func (f *Front) claim(k flowKey, group state.GroupID) {
	now := time.Now()
	f.claims.put(k, group, now, now.Add(claimKept))
}

// Call implements dispatch.Tables; an entry that is used is kept on.
func (r *receiver) Call(callID string) (state.GroupID, bool) {
	return r.calls.get(r.callKey(callID), r.now, r.now.Add(r.kept()))
}

// LeastLoaded implements dispatch.Tables. Ties go to a worker of this node.
func (r *receiver) LeastLoaded(service state.Services) (state.GroupID, bool) {
	r.candidates = r.candidates[:0]
	for _, id := range r.route.groups {
		if g, ok := r.state.Group(id); ok && g.Kind == state.ICSCF && g.Serving != "" {
			r.candidates = append(r.candidates, id)
		}
	}
	return r.load.Choose(r.state.Takers(r.candidates, service), r.here)
}

// here reports whether a group is served on this node.
func (r *receiver) here(id state.GroupID) bool {
	return r.state.ActiveNode(id) == r.node
}

// Reachable implements dispatch.Tables.
func (r *receiver) Reachable(g state.GroupID) bool { return r.route.conns[g] != nil }

// callKey is the key of a Call-ID; at a public entry, where anybody may use that of
// somebody else, with the flow.
func (r *receiver) callKey(callID string) uint64 {
	key := maphash.String(r.seed, callID)
	if kind, _ := state.KindOf(r.at.kind); kind.Is(state.Public) {
		k, _ := r.flowKey(r.flow)
		key ^= maphash.Comparable(r.seed, k)
	}
	return key
}

// kept is how long a group is remembered for the Call-ID of the message.
func (r *receiver) kept() time.Duration {
	if r.msg.Method() == "INVITE" {
		return inviteKept
	}
	return callKept
}

const tagSize = 10 // bytes

var tagText = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// tag is the To tag of an answer to a request: retransmissions get the same one,
// other requests another. It looks like a P-CSCF's: who answers would tell a
// stranger whether a user is registered.
func (f *Front) tag(m *sipmsg.Message) string {
	var sum [tagSize]byte
	binary.BigEndian.PutUint64(sum[:], maphash.String(f.seed, m.CallID()+"\x00"+m.FromTag()))
	binary.BigEndian.PutUint16(sum[8:], uint16(maphash.Bytes(f.seed, sum[:8])))
	return tagText.EncodeToString(sum[:])
}

// reply answers the request in hand statelessly (RFC 3261 §8.2.7). Over UDP,
// where anybody can have written the source, a source is not answered too often.
func (r *receiver) reply(status int, reason string, flow sipmsg.Flow) {
	if r.stream == nil && !r.limit.allow(flow.Remote.Addr(), r.now) {
		r.count.drop(Unanswered)
		return
	}
	resp, to, ok := r.answer(&r.msg, status, reason, flow.Remote)
	if !ok {
		r.count.drop(Malformed)
		return
	}
	r.respond(resp, to)
}

// respond sends an answer back: over the connection, or to an address.
func (r *receiver) respond(resp *sipmsg.Message, to netip.AddrPort) {
	raw := resp.Append(nil)
	r.backlog.Sent(raw, r.flow)
	if r.stream == nil && r.flow.Protected() {
		if r.sendUDP(r.at, r.flow, raw) {
			r.count.reply(resp.Status())
		}
		return
	}
	if r.stream == nil {
		r.capture(sipmsg.UDP, r.at.addr, to, raw)
	}
	if r.stream != nil && r.stream.send(raw, sender{}) || r.stream == nil && r.send(r.socket, raw, to) {
		r.count.reply(resp.Status())
	}
}

// answer makes a stateless answer to a request from a remote address, and says
// where it goes over UDP; false if the request shows no way back.
func (f *Front) answer(m *sipmsg.Message, status int, reason string, remote netip.AddrPort) (resp *sipmsg.Message, to netip.AddrPort, ok bool) {
	via, ok := m.TopVia()
	if !ok {
		return nil, to, false
	}
	resp = m.Response(status, reason, f.tag(m))
	if status == 503 && m.Method() == "REGISTER" {
		resp.RetryLater()
	}
	via, to = via.WithoutOverload(), remote
	// RFC 3261 §18.2.1, §18.2.2 and RFC 3581 §4. No header can carry a zone.
	source := remote.Addr().WithZone("")
	host, err := netip.ParseAddr(strings.Trim(via.Host, "[]"))
	rport := via.Params.Has("rport") || via.BehindNAT(source)
	if rport || err != nil || host.Unmap() != source {
		via.Params = via.Params.With("received", source.String())
	}
	if rport {
		via.Params = via.Params.With("rport", strconv.Itoa(int(remote.Port())))
	} else {
		to = netip.AddrPortFrom(remote.Addr(), sentPort(via))
	}
	resp.ReplaceTop(sipmsg.ViaHeader, via.String())
	return resp, to, true
}

// sentPort is the port of a Via's sent-by (RFC 3261 §18.2.2).
func sentPort(via sipmsg.Via) uint16 {
	if via.Port == 0 {
		return 5060
	}
	return uint16(via.Port)
}
