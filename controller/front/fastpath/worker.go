package fastpath

import (
	"bytes"
	"context"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine"
	"bellwether/controller/machine/cadence"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/sipmsg"
)

// idleAfter is how long a grant is renewed without traffic, and how long its sockets outlast it.
const idleAfter = 2 * time.Second

// Config is what a Worker needs of its process.
type Config struct {
	Clock func() time.Duration // that of leases
	// Listen opens a socket with SO_REUSEPORT.
	Listen func(netip.AddrPort) (machine.UDPConn, error)
	// Take offers a datagram, whose bytes are reused afterwards. It returns the group that has
	// taken it, or 0, and whether it is an admitted request outside a dialog. It must not wait.
	Take func(raw []byte, local, remote netip.AddrPort) (group uint32, initial bool)
}

// Worker is the worker process's end of the fast path. It is safe for concurrent use.
type Worker struct {
	cfg     Config
	sockets atomic.Pointer[[]*socket]
	used    chan struct{} // holds one element if there was traffic

	// The answer to a renewal proves that the front has handled all that was sent before it.
	asked, answered atomic.Uint64
	slow            [eventrouter.Shards]atomic.Uint64 // the renewal that a shard waits for
}

// NewWorker returns a Worker without a grant.
func NewWorker(cfg Config) *Worker {
	w := &Worker{cfg: cfg, used: make(chan struct{}, 1)}
	w.sockets.Store(new([]*socket))
	return w
}

// Slow notes that a message of a shard has taken the slow path: it is on the link, or Take
// is about to return it.
func (w *Worker) Slow(shard int) { w.slow[shard].Store(w.asked.Load() + 1) }

// Open reports whether no message of a shard can still be on the slow path.
func (w *Worker) Open(shard int) bool { return w.slow[shard].Load() <= w.answered.Load() }

// Send sends a message to a phone. If it returns false, the front has to.
func (w *Worker) Send(shard int, raw []byte, local, remote netip.AddrPort) bool {
	if host := remote.Addr(); NeedsFront(raw) || !host.IsGlobalUnicast() && !host.IsLoopback() {
		return false
	}
	w.note(raw)
	s := w.at(local)
	return s != nil && w.Open(shard) && s.send(raw, remote)
}

// note counts a message as traffic. A keep-alive is none, or the node's own readiness probe
// would have the grant renewed for ever.
func (w *Worker) note(raw []byte) {
	if len(w.used) == 0 && !bytes.Contains(raw, []byte(sipmsg.KeepAliveCallID)) {
		w.use()
	}
}

func (w *Worker) use() {
	select {
	case w.used <- struct{}{}:
	default:
	}
}

func (w *Worker) at(addr netip.AddrPort) *socket {
	for _, s := range *w.sockets.Load() {
		if s.addr == addr {
			return s
		}
	}
	return nil
}

// Run renews the grant of the node's front until the link to it ends.
func (w *Worker) Run(front *link.Conn) {
	defer w.keep(func(*socket) bool { return false })
	lastUsed := -idleAfter
	for {
		var used <-chan struct{}
		var tick <-chan time.Time
		if w.cfg.Clock()-lastUsed < idleAfter || len(*w.sockets.Load()) > 0 {
			tick = cadence.After(renewEvery)
		} else {
			used = w.used
		}
		select {
		case <-front.Done():
			return
		case <-used:
			w.use()
		case <-tick:
		}
		select {
		case <-w.used:
			lastUsed = w.cfg.Clock()
		default:
		}
		w.keep(func(s *socket) bool { return !s.stale() })
		if w.cfg.Clock()-lastUsed < idleAfter {
			w.renew(front)
		}
	}
}

// keep closes the sockets that are not wanted.
func (w *Worker) keep(wanted func(*socket) bool) {
	var kept []*socket
	for _, s := range *w.sockets.Load() {
		if wanted(s) {
			kept = append(kept, s)
		} else {
			s.close()
		}
	}
	w.sockets.Store(&kept)
}

// renew asks for a grant. After a failure the last one expires.
func (w *Worker) renew(front *link.Conn) {
	number, until := w.asked.Add(1), w.cfg.Clock()+GrantFor
	var have, grant Grant
	for _, s := range *w.sockets.Load() {
		have = append(have, Entry{Addr: s.addr})
		s.reading <- struct{}{}
		s.report()
		if s.steered && s.granted() {
			<-s.reading
		} else { // if steering begins, the datagrams that the front had come before its answer
			defer func() { <-s.reading }()
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), GrantFor)
	defer cancel()
	answer, err := front.Call(ctx, RenewMethod, rpc.Encode(have))
	if err != nil || rpc.Decode(answer, &grant) != nil {
		return
	}
	w.answered.Store(number)
	w.keep(func(s *socket) bool {
		return slices.ContainsFunc(grant, func(e Entry) bool { return e.Addr == s.addr })
	})
	for _, e := range grant {
		s := w.at(e.Addr)
		if s == nil && e.Send {
			s = w.open(front, e.Addr)
		}
		if s != nil {
			s.grant(e, until)
		}
	}
}
