package transaction

import (
	"sync/atomic"
	"time"

	"bellwether/cscf/sipmsg"
)

// Peer is where a message came from or goes to: a wire flow through a front,
// or, if Group is not 0, another engine. It is comparable.
type Peer struct {
	Group     uint32
	InProcess bool // the engine runs in this process: nothing is lost on the way
	// Flow is the way to an engine, too, if it has one: its responses go back by it.
	Flow sipmsg.Flow
}

// Reliable reports whether what is sent to p arrives or is known not to:
// stream transports and engines of this process. The layer repeats nothing
// towards such a peer.
func (p Peer) Reliable() bool {
	if p.Group != 0 {
		return p.InProcess
	}
	return p.Flow.Transport.Reliable()
}

// carries reports whether a message of n bytes can be sent to p: over UDP what
// the length fields of IPv4 and UDP leave. An engine may be reached over UDP, too.
func (p Peer) carries(n int) bool {
	return n <= 65507 || p.Group == 0 && p.Flow.Transport != sipmsg.UDP
}

// Env is what the layer does to the world. Each layer has its own.
type Env interface {
	Now() time.Time
	// Send sends raw without waiting. The layer never touches raw again,
	// except to send it once more.
	Send(to Peer, raw []byte)
	// After runs fn in the layer's shard once d has passed, unless stop was
	// called before. A callback already queued when stop is called may run.
	After(d time.Duration, fn func()) (stop func())
	// Post runs fn in the layer's shard. It is safe from any goroutine.
	Post(fn func())
}

// Passer is an Env that gives an engine of its own process a message as it is.
type Passer interface {
	// Pass is Send of m.Bytes().
	Pass(to Peer, m *sipmsg.Message)
}

// Keeper is an Env that keeps records of INVITEs in progress where the one who
// carries on for this layer finds them, see [Layer.Recover]. Without it, or
// where it fails, INVITEs pass all the same, and are lost with the layer.
type Keeper interface {
	// Keep puts record, which the Keeper owns from then on, under key in the
	// place of the one before. A successor finds what
	// was kept and dropped up to some moment, and nothing of what came later. Nothing reads it after until. done, if not nil,
	// is called once in the layer's shard: when a successor would find the
	// record, or with the reason why it would not. Until then the messages of the
	// call wait, see [Layer.Hold]. It may be called before Keep returns.
	Keep(key string, record []byte, until time.Time, done func(error))
	// Drop removes the record. A successor that finds it all the same does no
	// harm.
	Drop(key string)
}

// Config is the layer's settings. The zero value of a duration means the
// RFC's.
type Config struct {
	T1 time.Duration // round-trip estimate, 500 ms (RFC 3261 §17.1.1.1)
	T2 time.Duration // longest interval between repeats, 4 s
	T4 time.Duration // longest life of a message in the network, 5 s
	// TimerC bounds the silence of a ringing branch, 181 s; RFC 3261 §16.6
	// wants more than three minutes.
	TimerC time.Duration
	// Recovery is how long after New a response without transaction that is
	// no 2xx to an INVITE goes to User.Stray, since a predecessor's
	// transaction may wait for it; later it is dropped (RFC 6026 §1). 0 means
	// TimerC + 64*T1, negative for ever (engines that carry on for others).
	Recovery time.Duration
	// Inherits: others served before, and a CANCEL or an ACK that comes within
	// 64*T1 (for ever if Recovery is negative) may belong to an INVITE of
	// theirs, see Heir.
	Inherits bool
	// Since is when the engine began to serve, if that was before the layer was made. A
	// request that comes more than 64*T1 later is no retransmission of one to a predecessor.
	Since time.Time
	// Promiseless layers have no successor that knows what they did, as any may
	// carry on for any other without a word. So they promise nothing of their
	// own: 100 goes upstream when the next hop has answered, the 200 to a CANCEL
	// when the next hop has it, and the ACK of a non-2xx downstream when upstream
	// has acknowledged it. What is under way when such a layer dies is repeated
	// by its neighbours.
	Promiseless bool
	// Alike reports whether an engine is one of those that may carry on for each
	// other without a word. Their Vias show the same Token, and whichever of them a
	// request comes through it is the same one, whoever had it before. nil: there
	// are none.
	Alike func(group uint32) bool
	// Loss, if not nil, is by how many per cent a client that offers overload
	// control is to send less now (RFC 7339).
	Loss func() int
	// Answered, if not nil, hears the status of each final response to a request, in
	// the layer's shard, before it is sent: of one that is not repeated, once.
	Answered func(Answer)
	// SetupDelay, if not nil, is given the session request delay (RFC 6076) of each
	// successful call from the wire: from the arrival of its INVITE, see ReceiveAt,
	// to the first response from 101 to 299.
	SetupDelay func(time.Duration)
	// SentBy is the host:port of our Via towards a peer, of the peer's address
	// family; an IPv6 host stands in brackets.
	SentBy func(to Peer) string
	Token  string // of our Via's branch, see package token
	Secret []byte // keys branches and To tags; equal in the whole cluster
	// Max bounds the server transactions outside dialogs, and those inside each call; all
	// together may be four times as many, and a BYE finds twice the room. Beyond it 503. 0
	// means no limit.
	Max int
	// Waiting bounds, for all layers that share it, the requests from the wire other than
	// REGISTER that have no final response yet. Beyond it they are answered 503.
	Waiting *Shares
	// Registering bounds, for all layers that share it, the REGISTER requests
	// from the wire that have no final response yet: what a stranger can make
	// wait. Beyond it they are answered 503 without state. nil means no limit.
	Registering *Budget
	// Refusals bounds, in the same way, the transactions other than INVITE that
	// wait only to answer repeats of a request that was not granted.
	Refusals *Budget
	// Ringing bounds, in the same way, the bytes of the INVITEs that are recorded.
	// Beyond it one from the wire is answered 503 with Retry-After before
	// anything is stored, and one of more than 16 kB beyond an eighth, so that few
	// large ones do not keep the others out. Engines may go on to twice as much,
	// since what they send on was let in elsewhere.
	Ringing *Budget
	// Outbox is shared with the other layers of the shard; nil: the layer has its own.
	Outbox *Outbox
}

// Budget is a number of transactions, or of bytes, that layers share. It is safe
// for concurrent use.
type Budget struct {
	limit int64
	used  atomic.Int64
}

// NewBudget returns a budget of n transactions or bytes.
func NewBudget(n int) *Budget { return &Budget{limit: int64(n)} }

// Used is the number of transactions or bytes that there are now.
func (b *Budget) Used() int { return int(b.used.Load()) }

// begin takes a place; nil has any number.
func (b *Budget) begin() bool { return b == nil || b.take(1, b.limit) }

func (b *Budget) end() { b.give(1) }

// take takes n unless that would be more than limit.
func (b *Budget) take(n, limit int64) bool {
	if b.used.Add(n) > limit {
		b.used.Add(-n)
		return false
	}
	return true
}

func (b *Budget) give(n int64) {
	if b != nil && n != 0 {
		b.used.Add(-n)
	}
}

func (c Config) withDefaults() Config {
	set := func(d *time.Duration, value time.Duration) {
		if *d == 0 {
			*d = value
		}
	}
	set(&c.T1, 500*time.Millisecond)
	set(&c.T2, 4*time.Second)
	set(&c.T4, 5*time.Second)
	set(&c.TimerC, 181*time.Second)
	set(&c.Recovery, c.TimerC+64*c.T1)
	if c.Outbox == nil {
		c.Outbox = new(Outbox)
	}
	return c
}

// User is the role above the layer. Its methods run in the layer's shard.
type User interface {
	// Request is called for each new request except ACK and CANCEL, which
	// are the layer's. It may answer or forward at once or later, in the
	// shard.
	Request(r *Request)
	// Ack is called for an ACK that ends no INVITE transaction of ours: an
	// end-to-end ACK of a 2xx, to be relayed or dropped. m is the role's.
	Ack(l *Layer, m *sipmsg.Message, from Peer)
	// Stray is called for a response with our Via, which is popped, but
	// without a transaction; see Config.Recovery. m is the role's.
	Stray(l *Layer, m *sipmsg.Message, from Peer)
}

// Heir is a User that finds the way of an INVITE anew, for a CANCEL or the ACK of
// a non-2xx whose INVITE went through a predecessor that left no record of it.
// They carry the same Request-URI, Route, From, To and Call-ID (RFC 3261 §9.1,
// §17.1.1.3).
type Heir interface {
	User
	// Way calls send at once, later in the shard, or, where there is no way just
	// now, never: with the targets that the INVITE of m would have, in the same
	// order. m is not to be changed. It is false if no INVITE like m would have
	// been forwarded; then send is not called, and an ACK goes to Ack.
	Way(l *Layer, m *sipmsg.Message, from Peer, send func([]Target)) bool
}

// Target is one next hop of a forwarded request.
type Target struct {
	// Message is the request as it shall leave, apart from Max-Forwards and
	// our Via, which the layer adds. The layer owns it once forwarded.
	Message *sipmsg.Message
	To      Peer
	Any     any // the role's
	// Reach, if not nil, is asked for To at each sending after the first one: a
	// phone may have reconnected meanwhile.
	Reach func() Peer
	// Leg marks the Via, see BeginsLeg. The role may go on after this target's refusal, so
	// without a transaction only a 2xx of it is relayed.
	Leg bool
	// ExtraBreadth is how many further shares of Max-Breadth a target gets, if that has room.
	ExtraBreadth int
	// ResponseTimeout, unless 0, is how long an INVITE waits for any response. It then counts as 430.
	ResponseTimeout time.Duration
	// Phone says that To is the callee itself, whose 482 may be for an earlier branch of the call.
	Phone bool
	// Fit, if not nil, lets an INVITE that would be fragmented leave with only our Via. It gets the
	// entries of Record-Route, which it does not change, and returns them or fewer that stand for them.
	Fit func(recordRoute []string) []string
}

// Forward is where a request goes and what the role wants to see of it.
type Forward struct {
	// Groups are tried one after the other, the targets of each in parallel
	// (RFC 3261 §16.6). The layer keeps them.
	Groups [][]Target
	// SeveralUsers says that the targets are not one user's. A 6xx speaks for one user
	// (RFC 3261 §21.6), so it ends only its branch, and ranks after a 486.
	SeveralUsers bool
	// Decisive reports whether a refusal speaks for the targets that are still pending, as a 6xx
	// does. nil is allowed.
	Decisive func(t *Target, refusal *sipmsg.Message) bool
	// Response sees every response that would go upstream, also those that
	// the layer made (408, 500 for a 503), and every repeat of a 2xx to an
	// INVITE. It may edit m in place. nil means Pass.
	Response func(r *Request, t *Target, m *sipmsg.Message) Verdict
	// Patience says for how long a target that has not answered yet is looked for
	// when nothing can be sent to it at a peer; nil or 0: it fails at once. One that
	// rings is looked for during 64*T1.
	Patience func(at Peer) time.Duration
	// Lost hears that nothing can be sent to a target that is looked for. If its
	// Reach leads elsewhere after that, it is sent there, else after T1 to the same
	// peer again. nil is allowed.
	Lost func(at Peer)
	// Mute, if not nil, has a phone given up that does not respond to an INVITE over its new
	// connection, and hears of that first. The branch then fails with 430.
	Mute func()
	// Failed hears that a branch ended without a final response while the
	// request was still open: 408 by a timer, 503 if its peer is unreachable,
	// 430 if it was looked for in vain, 487 if upstream had cancelled before. It may
	// Reply; otherwise the status counts as the branch's response. nil is allowed.
	Failed func(r *Request, t *Target, status int)
	// Again sees a target's refusal of an INVITE at once, and may return a further try, with the
	// next lower CSeq number. The layer puts the first number back only in a refusal. nil is allowed.
	Again func(t *Target, refusal *sipmsg.Message) *sipmsg.Message
}

// Verdict says what becomes of a response.
type Verdict int

const (
	// Pass sends it upstream.
	Pass Verdict = iota
	// Hold leaves it with the role, which calls Request.Pass later.
	Hold
	// Drop forgets it. After the last final response was dropped the role
	// must Forward again or Reply.
	Drop
)
