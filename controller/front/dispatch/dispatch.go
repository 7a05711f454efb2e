// Package dispatch decides which group a SIP message belongs to. Fronts ask it
// for what arrives on the wire, workers for their own next hop, so that both
// send the same message to the same place.
//
// It is pure: no sockets, goroutines, clocks or tables of its own. It changes
// no message, verifies no sender and makes no reservation; the caller does
// what a Decision says.
//
// Invariants: a message that carries a valid token of ours goes to the token's
// group and nowhere else, or to a P-CSCF if that group is gone and the message is a
// phone's request; a message with a forged token goes nowhere, but for a
// registered phone's request, which goes to its P-CSCF; nor does a response
// without a token; a group that nobody serves at the moment
// never leads to an error response, because the retransmission will be served
// (an I-CSCF keeps no state: any other takes over). Only where the cluster state
// says that nobody is to serve a P-CSCF's group, both of its pair being gone, its
// phones are told by 504, and register elsewhere. An ACK is never answered.
//
// CANCEL, the ACK of a non-2xx response and retransmissions carry the same Route,
// From, To, Request-URI and Call-ID as their INVITE (RFC 3261 §9.1, §17.1.1.3),
// and everything here follows from those and from the flow. Only what may change
// meanwhile, an I-CSCF chosen by load and the P-CSCF of a phone that registers
// elsewhere while it calls, is remembered for the Call-ID.
package dispatch

import (
	"net/netip"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
)

// Verdict says what a Decision is.
type Verdict uint8

// The verdicts.
const (
	Drop    Verdict = iota // say nothing, count Decision.Drop
	To                     // hand over to Decision.Group
	Reserve                // reserve a group of Decision.Kind for Decision.User, then hand over to it
	Reply                  // answer statelessly with Decision.Status
)

// Reason says why a message is dropped.
type Reason uint8

// The reasons. NoReason stands in a Decision that drops nothing.
const (
	NoReason     Reason = iota
	NotReady            // the cluster state has no cluster yet
	Malformed           // a header that the decision needs is missing or unreadable
	NoToken             // response whose top Via is not ours (RFC 3261 §18.1.2)
	Forged              // a token that is not genuine, or not one for this place
	UnknownGroup        // genuine token of a group that is gone
	Unserved            // nobody serves the group, or its worker is not connected
	NoWorker            // no group of the kind is served
	StrayACK            // ACK that belongs to no dialog or transaction of ours
	reasons
)

var reasonNames = [reasons]string{
	"none", "not-ready", "malformed", "no-token", "forged-token", "unknown-group",
	"unserved", "no-worker", "stray-ack",
}

// String is the reason as a metric's label.
func (r Reason) String() string {
	if r < reasons {
		return reasonNames[r]
	}
	return "unknown"
}

// Decision is what to do with a message.
type Decision struct {
	Verdict Verdict
	Group   state.GroupID // To; Drop because of Unserved: the group, if somebody is to serve it
	// Chosen tells, with To, that another group might be found next time, as an
	// I-CSCF is chosen by load: the caller remembers it for the Call-ID.
	Chosen bool
	// Also is, with To, a second group that gets the message; 0: none.
	Also   state.GroupID
	Kind   state.Kind // Reserve
	User   string     // Reserve: AOR at the P-CSCF, IMPI at the S-CSCF; To: AOR whose assignment decided, of a REGISTER at the P-CSCF
	Status int        // Reply
	Reason string     // Reply: reason phrase
	Drop   Reason     // Drop
}

// Tables is what the caller knows beside the cluster state.
type Tables interface {
	// Flow returns the group of the phone that a flow belongs to.
	Flow(f sipmsg.Flow) (state.GroupID, bool)
	// Shared returns a second group that has phones at a flow: several users
	// behind one address move one by one.
	Shared(f sipmsg.Flow) (state.GroupID, bool)
	// Call returns the group that was chosen for a Call-ID before, at the P entry
	// for one of the same flow; entries live for 64·T1 after the transaction can
	// no longer be pending.
	Call(callID string) (state.GroupID, bool)
	// LeastLoaded returns the reachable I-CSCF group with the least load of those
	// that are for a service (see state.State.Takers). It
	// is asked only for a message that goes there, and may count it.
	LeastLoaded(service state.Services) (state.GroupID, bool)
	// Reachable reports whether the group's worker can be sent to now.
	Reachable(g state.GroupID) bool
}

// Input is a message and everything that decides about it. All fields are
// needed.
type Input struct {
	Message *sipmsg.Message
	Entry   byte        // entry point it arrived at, or is meant for: see state.Kind.Entry
	Flow    sipmsg.Flow // where it came from; Node is the node that decides
	State   *state.State
	Sealer  *token.Sealer
	Tables  Tables
	Home    home.Network // needed at the P entry only
}

// Decide decides about a message that passed sipmsg's checks.
func Decide(in Input) Decision {
	if in.State == nil || in.Sealer == nil {
		return drop(NotReady)
	}
	kind, ok := state.KindOf(in.Entry)
	if !ok {
		return drop(NoWorker)
	}
	if !in.Message.IsRequest() {
		return in.response(kind)
	}
	uri, err := sipmsg.ParseURI(in.Message.RequestURI())
	if err != nil {
		return in.refuse(400, "Bad Request-URI")
	}
	method := in.Message.Method()
	// Where a phone registers is the cluster's choice, not that of a token that
	// it happens to know: its Route is only its way in.
	if method != "REGISTER" || kind != state.PCSCF {
		// A P-CSCF answers a phone whose token is outdated, and a registered one whose token is wrong.
		d, ok := in.routed(kind, uri)
		if d.Drop == Forged && kind != state.PCSCF && in.trusted() {
			return in.refuse(403, "Invalid Route")
		}
		if answered := kind == state.PCSCF && (d.Drop == UnknownGroup || d.Drop == Forged && in.known()); ok && !answered {
			return d
		}
	}
	if method == "OPTIONS" && uri.User == "" && kind != state.ICSCF &&
		(in.ours(uri.Host) || kind == state.PCSCF && !in.known() && in.Home.Contains(in.State, uri.Host)) {
		return in.local(kind)
	}
	info, _ := kind.Info()
	return in.withoutToken(info, uri)
}

// withoutToken decides about a request that no token of ours routes.
func (in *Input) withoutToken(entry state.KindInfo, uri sipmsg.URI) Decision {
	switch {
	case entry.Kind == state.ICSCF, entry.Kind == state.SCSCF && in.trusted():
		return in.byLoad()
	case entry.Kind == state.PCSCF && in.Message.Method() == "REGISTER":
		return in.registerP()
	case entry.Kind == state.PCSCF:
		return in.initialP(uri)
	case entry.Traits&state.Public != 0:
		return in.local(entry.Kind)
	}
	// Nothing else from the wire is served there. At the S-CSCF, where it would lead
	// tells who is registered.
	return in.refuse(403, "")
}

// response routes by the token in the branch of the top Via.
func (in *Input) response(kind state.Kind) Decision {
	via, ok := in.Message.TopVia()
	if !ok {
		return drop(Malformed)
	}
	text, ok := token.FromBranch(via.Branch())
	if !ok {
		return drop(NoToken)
	}
	tok, ok := in.Sealer.Open(text)
	if !ok || tok.Mode != token.Via {
		return drop(Forged)
	}
	if tok.Group == 0 && !kind.Is(state.Public) {
		if g, ok := in.shown(via); ok {
			return in.to(g)
		}
	}
	d, admitted := in.byToken(tok, kind)
	if !admitted {
		return drop(Forged)
	}
	return d
}

// shown is the I-CSCF whose address a Via shows. Any would do for the response, but
// that one has its transaction.
func (in *Input) shown(via sipmsg.Via) (state.Group, bool) {
	for g := range in.State.Groups() {
		if g.Kind != state.ICSCF || !in.served(g) {
			continue
		}
		at, ok := in.State.ServiceAddr(g.ID)
		own, _ := in.State.DirectAddr(g.ID, at.Addr()) // by method two
		if by := via.SentBy(); ok && (by == at.String() || by == own.String()) {
			return g, true
		}
	}
	return state.Group{}, false
}

// routed looks for a token of ours: in the Request-URI, where a strict router
// puts it (RFC 3261 §16.4), else in the top Route.
func (in *Input) routed(kind state.Kind, uri sipmsg.URI) (Decision, bool) {
	if tok, ok := in.Sealer.Open(uri.User); ok {
		if tok.Mode == token.Via {
			return drop(Forged), true
		}
		if d, ok := in.byToken(tok, kind); ok {
			return d, true
		}
	}
	user := in.Message.RouteUser()
	switch tok, ok := in.Sealer.Open(user); {
	case user == "":
		return Decision{}, false
	case ok && tok.Mode == token.Via:
		return drop(Forged), true
	case ok:
		return in.byToken(tok, kind)
	}
	route, _ := in.Message.TopRoute()
	if hop, err := sipmsg.ParseURI(route.URI); err == nil && in.ours(hop.Host) {
		return drop(Forged), true
	}
	return Decision{}, false
}

// Token finds the token of ours that a request is routed by: in its topmost Route,
// or where a strict router puts it (RFC 3261 §16.4).
func Token(m *sipmsg.Message, sealer *token.Sealer) (token.Token, bool) {
	if sealer == nil {
		return token.Token{}, false
	}
	if found, ok := sealer.Open(m.RouteUser()); ok {
		return found, true
	}
	uri, _ := sipmsg.ParseURI(m.RequestURI())
	return sealer.Open(uri.User)
}

// byToken hands over to a token's group. A public entry is open to
// everyone, so there only tokens of its own kind count: a phone that knows the
// token of an S-CSCF, which stands in its Service-Route and in every Via
// below, must not reach it past the P-CSCF that asserts who it is.
func (in *Input) byToken(tok token.Token, entry state.Kind) (d Decision, admitted bool) {
	if tok.Group == 0 { // names the cluster only: any I-CSCF
		return in.byLoad(), !entry.Is(state.Public)
	}
	g, ok := in.State.Group(tok.Group)
	switch {
	case !ok:
		return drop(UnknownGroup), true
	case g.Kind != entry && entry.Is(state.Public):
		return Decision{}, false
	case g.Kind == state.ICSCF && !in.served(g):
		return in.leastLoaded(), true
	}
	return in.to(g), true
}

// registerP: the flow's group, else the user's, else one to be reserved; groups
// that nobody is to serve do not count.
// A user whom nobody knows costs no reservation; any P-CSCF takes it to the
// core, whose answer does not tell that the user is unknown.
func (in *Input) registerP() Decision {
	g, known := in.flowGroup()
	if known && g.Serving != "" && !in.State.Draining(g.ID) {
		return in.reregisterP(g)
	}
	aor, ok := in.toAOR()
	if !ok {
		return in.refuse(400, "Bad To")
	}
	if _, ok := in.State.Settled(state.PCSCF, aor); ok {
		g, _ := in.assigned(aor)
		return in.toUsersGroup(g, aor)
	}
	if g, ok := in.assigned(aor); ok && g.Serving != "" && deregisters(in.Message) {
		return in.toUsersGroup(g, aor)
	}
	// A phone that comes back because its address has moved may have calls that ring,
	// or answers that wait. It leaves its group with its next REGISTER.
	if g, ok := in.assigned(aor); ok && g.Serving != "" && !known && in.Flow.Transport.Reliable() && in.State.Displaced(in.Flow.Local.Addr(), in.Flow.Node) {
		return in.to(g)
	}
	if _, ok := in.State.PrivateIdentity(aor); ok {
		if g, sole := in.State.SoleGroup(state.PCSCF); sole {
			return in.toUsersGroup(g, aor)
		}
		return Decision{Verdict: Reserve, Kind: state.PCSCF, User: aor}
	}
	return in.spread(state.PCSCF, aor, "")
}

// toUsersGroup hands a REGISTER to the group that its user decides, so that others over its flow follow.
func (in *Input) toUsersGroup(g state.Group, aor string) Decision {
	d := in.to(g)
	if d.Verdict == To {
		d.User = aor
	}
	return d
}

// initialP: the flow's group; for an unknown flow that of the trunks, or of the user that
// the request claims to be from, whose worker knows whether that is so. A call
// for a service, such as urn:service:sos, may come from anybody (TS 24.229
// §5.2.10): any P-CSCF knows what to answer.
func (in *Input) initialP(uri sipmsg.URI) Decision {
	if g, ok := in.flowGroup(); ok {
		return in.bound(g)
	}
	if home.FromTrunk(in.State, in.Flow) {
		if g, ok := in.State.TrunkGroup(); ok {
			return in.to(g)
		}
	}
	if uri.Scheme == "urn" {
		return in.local(state.PCSCF)
	}
	if g, ok := in.invited(); ok {
		return in.to(g)
	}
	claim := in.Home.Claim(in.State, in.Message)
	if g, ok := in.claimed(claim); ok {
		d := in.to(g)
		_, answers := in.Message.Value(sipmsg.ProxyAuthorization)
		d.Chosen = d.Verdict == To && in.Message.Method() == "INVITE" && answers
		return d
	}
	if claim.Foreign {
		return in.refuse(403, "")
	}
	return in.local(state.PCSCF) // challenged like a user who is registered
}

// trusted reports whether the message is from a trusted peer.
func (in *Input) trusted() bool { return in.State.TrustedPeer(in.Flow.Remote.Addr()) }

// known reports whether the flow is that of a registered phone.
func (in *Input) known() bool {
	_, ok := in.flowGroup()
	return ok
}

// invited finds the P-CSCF's group that has got the INVITE of a CANCEL or an ACK. The user may
// have moved since, or be known only by credentials.
func (in *Input) invited() (state.Group, bool) {
	if method := in.Message.Method(); method != "CANCEL" && method != "ACK" {
		return state.Group{}, false
	}
	id, seen := in.Tables.Call(in.Message.CallID())
	g, ok := in.State.Group(id)
	return g, seen && ok && g.Kind == state.PCSCF
}

// bound: the group of a known flow, of two that of the user. A front that has not seen an
// INVITE, as after a move of its address, gives its CANCEL and ACK to both groups.
func (in *Input) bound(g state.Group) Decision {
	if was, ok := in.invited(); ok {
		return in.to(was)
	}
	method := in.Message.Method()
	// With credentials it may be of another user, to whom a NAT has given the port.
	other, shared := in.Tables.Shared(in.Flow)
	first := g.ID
	if _, answers := in.Message.Value(sipmsg.ProxyAuthorization); shared || answers {
		if own, ok := in.claimed(in.Home.Claim(in.State, in.Message)); ok && (own.ID == other || answers) {
			g = own
		}
	}
	d := in.to(g)
	d.Chosen = d.Verdict == To && method == "INVITE"
	if shared && (method == "CANCEL" || method == "ACK") && other != first {
		if d.Also = other; g.ID == other {
			d.Also = first
		}
	}
	return d
}

// claimed finds the P-CSCF's group of the user that a request claims to be from:
// the preferred identity counts before From, as it does at the P-CSCF.
func (in *Input) claimed(claim home.Claim) (state.Group, bool) {
	if claim.DigestUser != "" {
		if g, ok := in.hinted(claim.DigestUser); ok {
			return g, true
		}
	}
	for _, aor := range claim.Identities {
		if g, ok := in.hinted(aor); ok {
			return g, true
		}
	}
	return state.Group{}, false
}

// hinted finds the group of a claimed identity, by itself or by one that was
// registered together with it.
func (in *Input) hinted(aor string) (state.Group, bool) {
	if g, ok := in.assigned(aor); ok {
		return g, true
	}
	sub, ok := in.State.SubscriptionByIdentity(aor)
	if !ok {
		return state.Group{}, false
	}
	for _, own := range sub.Identities {
		if own.URI != aor {
			continue
		}
		for _, other := range sub.Identities {
			if other.Set != own.Set {
				continue
			}
			if g, ok := in.assigned(other.URI); ok {
				return g, true
			}
		}
	}
	return state.Group{}, false
}

// byLoad: the I-CSCF that has the call already, else the least loaded one.
func (in *Input) byLoad() Decision {
	if id, ok := in.Tables.Call(in.Message.CallID()); ok {
		if g, ok := in.State.Group(id); ok && g.Kind == state.ICSCF && in.served(g) {
			return in.to(g)
		}
	}
	return in.leastLoaded()
}

// local hands over to a worker of this node, or of another if there is none.
func (in *Input) local(kind state.Kind) Decision {
	if d := in.spread(kind, in.Message.CallID(), in.Flow.Node); d.Verdict == To {
		return d
	}
	return in.spread(kind, in.Message.CallID(), "")
}

// spread hands over to the group of a kind, served on a node or (node "") on
// any, that the key falls to: the one with the highest hash, so that a group
// that comes or goes moves only its own keys.
func (in *Input) spread(kind state.Kind, key, node string) Decision {
	var best state.GroupID
	var highest uint64
	for g := range in.State.Groups() {
		if g.Kind != kind || !in.served(g) {
			continue
		}
		if node != "" {
			if w, ok := in.State.Worker(g.Serving); !ok || w.Node != node {
				continue
			}
		}
		if h := score(key, g.ID); best == 0 || h > highest {
			best, highest = g.ID, h
		}
	}
	if best == 0 {
		return drop(NoWorker)
	}
	return Decision{Verdict: To, Group: best}
}

// score is FNV-1a over key and group, mixed so that its high bits depend on
// all of them (finaliser of SplitMix64).
func score(key string, g state.GroupID) uint64 {
	h := uint64(14695981039346656037)
	for i := range len(key) {
		h = (h ^ uint64(key[i])) * 1099511628211
	}
	h = (h ^ uint64(g)) * 1099511628211
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	return h ^ h>>31
}

func (in *Input) leastLoaded() Decision {
	_, method := in.Message.CSeq()
	id, ok := in.Tables.LeastLoaded(state.ServiceOf(method))
	if !ok {
		return drop(NoWorker)
	}
	return Decision{Verdict: To, Group: id, Chosen: true}
}

// flowGroup returns the P-CSCF group that the flow belongs to.
func (in *Input) flowGroup() (state.Group, bool) {
	id, ok := in.Tables.Flow(in.Flow)
	if !ok {
		return state.Group{}, false
	}
	g, ok := in.State.Group(id)
	return g, ok && g.Kind == state.PCSCF
}

// assigned is the P-CSCF's group that a user is assigned to.
func (in *Input) assigned(user string) (state.Group, bool) {
	id, ok := in.State.Assignment(state.PCSCF, user)
	if !ok {
		return state.Group{}, false
	}
	return in.State.Group(id)
}

// toAOR returns the address-of-record of To.
func (in *Input) toAOR() (string, bool) {
	to, err := in.Message.To()
	if err != nil {
		return "", false
	}
	if aor, ok := in.Home.Identity(in.State, to.URI); ok {
		return aor, true
	}
	uri, err := sipmsg.ParseURI(to.URI)
	if err != nil {
		return "", false
	}
	aor := uri.AOR()
	return aor, aor != ""
}

func (in *Input) served(g state.Group) bool {
	return g.Serving != "" && in.Tables.Reachable(g.ID)
}

// to hands over to a group if somebody serves it.
func (in *Input) to(g state.Group) Decision {
	switch {
	case in.served(g):
	case g.Serving != "":
		return Decision{Verdict: Drop, Drop: Unserved, Group: g.ID}
	case in.Entry == state.PCSCF.Entry() && in.Message.IsRequest():
		return in.refuse(504, "")
	default:
		return drop(Unserved)
	}
	return Decision{Verdict: To, Group: g.ID}
}

// ours reports whether host is a service address of the cluster or the
// address at which the message arrived.
func (in *Input) ours(host string) bool {
	addr, err := netip.ParseAddr(strings.Trim(host, "[]"))
	if err != nil {
		return false
	}
	addr = in.State.LocalAddr(addr)
	if addr == in.Flow.Local.Addr().Unmap() {
		return true
	}
	for n := range in.State.Nodes() {
		if addr == n.Service.Unmap() || addr == n.Service6 {
			return true
		}
	}
	return false
}

// refuse answers a request. An ACK is dropped. A CANCEL is told that there is
// nothing to cancel (RFC 3261 §9.2): its INVITE was refused by the same rule.
func (in *Input) refuse(status int, reason string) Decision {
	switch in.Message.Method() {
	case "ACK":
		return drop(StrayACK)
	case "CANCEL":
		status, reason = 481, "Call/Transaction Does Not Exist"
	}
	return Decision{Verdict: Reply, Status: status, Reason: reason}
}

func drop(r Reason) Decision { return Decision{Verdict: Drop, Drop: r} }
