package workerproc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/sys/profile"
	"bellwether/controller/failover/membership"
	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine"
	"bellwether/controller/machine/wire"
	"bellwether/controller/mesh"
	"bellwether/cscf/role"
	"bellwether/cscf/transaction"
)

const (
	dialAtLeast = 50 * time.Millisecond // pause after a first failed dial; doubles
	dialAtMost  = time.Second
	dialTimeout = 2 * time.Second
	tellAfter   = 2 * time.Second

	// leaderlessAfter is how many reports in a row, one a second, make a front
	// that knows no leader the last choice. An election is over before.
	leaderlessAfter = 2
	// staleFor is for how long a front whose state was behind is the last choice.
	staleFor = time.Minute
	// staleAtLeast replaces staleFor when every front is a last choice. It keeps an
	// overloaded worker, to which all fronts seem behind, from switching constantly.
	staleAtLeast = 2 * time.Second
)

// errNoFront means that no front process is reachable from here.
var errNoFront = errors.New("no front process is reachable")

// links holds the connections to the front processes of the cluster.
type links struct {
	p      *Process
	dial   func(ctx context.Context, node string) (net.Conn, error)
	cut    func(node string) bool          // the direct way to a node is known to be cut
	refuse func(reasons map[string]string) // see mesh.Mesh.Refuse
	ways   ways

	fenced func(node string) bool // see Options

	mu    sync.Mutex
	order []string          // nodes with a front, the own one first
	up    map[string]*front // by node
	feed  *front            // feeds the copy of the state; nil: nobody does

	ownHeard atomic.Int64 // when the own front last answered anything, on the lease clock
	ownStill bool         // outlives a link: the kernel accepts connections for a front that stands still
}

// front is a front process that is linked: by Conn for SIP and what belongs to
// it, and by another link for what must not wait behind that.
type front struct {
	*link.Conn
	control    *link.Conn
	node       string
	leaderless int          // reports in a row that said it knows no leader
	stale      time.Time    // until then its state counts as behind that of the leader
	still      bool         // it is the own one, and answers nothing: see watch
	renewed    atomic.Int64 // when it last answered a request for a lease, on the lease clock
	used       atomic.Bool  // SIP was sent to its node since the last report

	running context.Context    // ends when it is next found to stand still
	stall   context.CancelFunc // ends running; nil: no attempt has asked for that
}

// front returns the front of a node, or nil.
func (l *links) front(node string) *front {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.up[node]
}

// any returns the front to be asked first, or nil: see fronts.
func (l *links) any() *front {
	l.mu.Lock()
	defer l.mu.Unlock()
	if own := l.up[l.p.cfg.Node.Name]; own != nil && own.rank() == 0 {
		return own
	}
	if all := l.ranked(); len(all) > 0 {
		return all[0]
	}
	return nil
}

// near lists the fronts that are linked, the own one first, whether they know a
// leader or not.
func (l *links) near() []*front {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := make([]*front, 0, len(l.order)+1) // and a partner link
	for _, n := range l.order {
		if f := l.up[n]; f != nil {
			out = append(out, f)
		}
	}
	return out
}

// nodeOf returns the node of a front by its link, "" if that is gone.
func (l *links) nodeOf(c *link.Conn) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	for n, f := range l.up {
		if f.Conn == c || f.control == c {
			return n
		}
	}
	return ""
}

// fronts lists the fronts that are linked, the one to be asked first at the head.
func (l *links) fronts() []*front {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ranked()
}

// ranked is fronts with mu held: those that know a leader and keep up with it come
// first, among them that of the own node. A front that is cut off from the others
// can neither commit nor keep its copy of the state up to date; one whose disk is
// slow is late with it.
func (l *links) ranked() []*front {
	all := make([]*front, 0, len(l.order))
	for _, n := range l.order {
		if f := l.up[n]; f != nil {
			all = append(all, f)
		}
	}
	slices.SortStableFunc(all, func(a, b *front) int { return a.rank() - b.rank() })
	return all
}

func (f *front) rank() int {
	if f.still || f.leaderless >= leaderlessAfter || !f.stale.IsZero() && time.Now().Before(f.stale) {
		return 1
	}
	return 0
}

// feeding returns the front that feeds the copy of the state, or nil.
func (l *links) feeding() *front {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.feed
}

// stale has another front feed the copy of the state, if f still does, since what
// it feeds is behind.
func (l *links) stale(f *front) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if f == nil || f != l.feed || !l.p.state.follows(staleAfter) {
		return
	}
	f.stale = time.Now().Add(staleFor)
	if all := l.ranked(); len(all) > 0 && all[0].rank() > 0 {
		for _, other := range all {
			if time.Until(other.stale) <= staleFor-staleAtLeast {
				other.stale = time.Time{}
			}
		}
	}
	l.refeed()
}

// refeed makes the best front feed the copy of the state. mu is held. If none is
// any good it stays with the front that does.
func (l *links) refeed() {
	var best *front
	if all := l.ranked(); len(all) > 0 {
		best = all[0]
	}
	current := l.feed
	if current != nil && (l.up[current.node] != current || best == nil) {
		current = nil // its link is gone
	}
	if current != nil && best.rank() == current.rank() && best.rank() > 0 {
		return
	}
	if best == current {
		l.feed = current
		return
	}
	if current != nil {
		current.tell(current.control, rpc.Follow, rpc.FollowMsg{})
	}
	if l.feed = best; best != nil {
		number, at := l.p.state.begin()
		best.tell(best.control, rpc.Follow, rpc.FollowMsg{Feed: number, At: at})
	}
}

// tell says by one of the links what must not get lost: if it cannot take it,
// both end, and the next ones say everything again.
func (f *front) tell(by *link.Conn, method string, msg any) {
	if by.Notify(method, rpc.Encode(msg)) != nil {
		f.Close()
	}
}

// Close ends both links.
func (f *front) Close() {
	f.Conn.Close()
	f.control.Close()
}

// heard takes what a front says about itself each second.
func (l *links) heard(c *link.Conn, leader bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, f := range l.up {
		if f.Conn != c {
			continue
		}
		if f.leaderless++; leader {
			f.leaderless = 0
		}
	}
	l.refeed()
}

// toward returns the front that is nearest to the worker that serves a group: that of
// its node, unless that has lost its address, as one does that stands still.
func (l *links) toward(group uint32) *front {
	st := l.p.State()
	if g, ok := st.Group(group); ok {
		if w, ok := st.Worker(g.Serving); ok {
			if f := l.front(st.Holder(w.Node)); f != nil {
				return f
			}
		}
	}
	return l.any()
}

// keep holds the link to one node's front until ctx ends.
func (l *links) keep(ctx context.Context, node string) {
	pause := dialAtLeast
	log := l.p.log.With("front", node)
	down, told := time.Now(), false
	way := detour{links: l, node: node}
	defer way.end()
	for ctx.Err() == nil {
		began := time.Now()
		linked, err := l.session(ctx, node)
		if ctx.Err() != nil {
			return
		}
		way.after(linked, err)
		if linked {
			down, told = time.Now(), false
			if time.Since(began) > dialAtMost {
				pause = dialAtLeast
			}
		}
		// Processes start in any order: only what lasts is worth a line.
		if !told && time.Since(down) > tellAfter {
			log.Warn("no link to the front", "err", err)
			told = true
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		// The own front may be loading its snapshot, and no group starts before it answers.
		if linked || node != l.p.cfg.Node.Name {
			pause = min(2*pause, dialAtMost)
		}
	}
}

// session dials the two links and serves them until one breaks. It tells whether
// there were links.
func (l *links) session(ctx context.Context, node string) (linked bool, err error) {
	dctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	nc, err := l.dial(dctx, node)
	if err != nil {
		return false, err
	}
	control, err := l.dial(dctx, node)
	if err != nil {
		nc.Close()
		return false, err
	}
	if l.refuses(node) {
		return false, errors.Join(errFenced, nc.Close(), control.Close())
	}
	mayIdle := func() bool { return l.mayIdle(node) }
	f := &front{
		Conn:    link.New(nc, l.p, link.Options{Direct: l.p.cfg.Node.Isolation == config.None, MayIdle: mayIdle}),
		control: link.New(control, l.p, link.Options{MayIdle: mayIdle}), node: node,
	}
	stop := context.AfterFunc(ctx, f.Close)
	defer stop()
	hello := rpc.HelloMsg{Node: l.p.cfg.Node.Name, Version: l.p.version, PID: l.p.machine.PID(), Instance: l.p.instance}
	f.tell(f.Conn, rpc.Hello, hello)
	hello.Control = true
	f.tell(f.control, rpc.Hello, hello)
	done := make(chan error, 2)
	for _, c := range []*link.Conn{f.Conn, f.control} {
		go func() { done <- c.Run() }()
	}
	l.greet(f)
	if node == l.p.cfg.Node.Name {
		var fast sync.WaitGroup
		defer fast.Wait()
		fast.Go(func() { l.p.fast.Run(f.Conn) })
		l.watch(ctx, f)
	}
	err = <-done
	f.Close()
	<-done
	l.lost(f)
	if mesh.Relayed(nc) || mesh.Relayed(control) {
		err = fmt.Errorf("%w: %w", errRelayed, err)
	}
	return true, err
}

// dialer dials the own front by its socket and the others over the mesh.
func dialer(on machine.Machine, cfg *config.Config, m *mesh.Mesh, members *membership.Watcher) func(ctx context.Context, node string) (net.Conn, error) {
	return func(ctx context.Context, node string) (net.Conn, error) {
		if node == cfg.Node.Name {
			nc, err := on.Dial(ctx, net.Dialer{}, "unix", filepath.Join(cfg.Node.RunDir, rpc.SocketName))
			if err != nil {
				return nil, err
			}
			return wire.OfferPipes(nc)
		}
		member, ok := members.Get().Member(node)
		if !ok {
			return nil, fmt.Errorf("node %s is not a member", node)
		}
		return m.Dial(ctx, member.Addr, node, rpc.ALPN)
	}
}

// greet makes a new link useful. From the moment that it is in the list it
// hears of changes, so what it is told after that can miss none.
func (l *links) greet(f *front) {
	l.mu.Lock()
	l.up[f.node] = f
	f.still = l.ownStill && f.node == l.p.cfg.Node.Name
	l.refeed()
	l.mu.Unlock()
	select {
	case l.p.linked <- struct{}{}:
	default:
	}
	l.p.tellGroups(f)
	for _, e := range *l.p.engines.Load() {
		e.tellFlows(f)
	}
	l.p.again(f.node)
	l.p.log.Info("link to the front is up", "front", f.node)
}

// lost forgets a link and finds the state another source.
func (l *links) lost(f *front) {
	l.p.tables.forget(f.Conn)
	l.p.doubtful(f.node)
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.up, f.node)
	l.ownStill = l.ownStill || f.node == l.p.cfg.Node.Name
	l.refeed()
}

// SIP takes a message from a front: from the wire, or of another worker.
func (p *Process) SIP(c *link.Conn, f *link.SIP) {
	e := p.engine(f.To)
	if e == nil {
		p.count("not_ours")
		return
	}
	from := transaction.Peer{Flow: f.Flow}
	if f.From != 0 {
		if f.Epoch < p.epoch(f.From) {
			p.count("stale_epoch") // it speaks for a group that it has lost
			return
		}
		from = transaction.Peer{Group: f.From, Flow: f.Flow}
	}
	p.deliver(e, f.Raw, from, false)
}

// Notify takes the state feed and what a front says each second.
func (p *Process) Notify(c *link.Conn, method string, payload []byte) {
	var err error
	switch method {
	case rpc.StateUpdate:
		var m rpc.UpdateMsg
		if err = rpc.Decode(payload, &m); err == nil {
			err = p.state.apply(m.Feed, m.Update)
		}
	case rpc.Reserved:
		var m rpc.ReservedMsg
		if err = rpc.Decode(payload, &m); err == nil {
			p.reserved.put(m.IMPI, m.Group)
		}
	case rpc.Loads:
		var m rpc.LoadsMsg
		if err = rpc.Decode(payload, &m); err == nil {
			p.tables.report(c, m.Loads)
			p.links.heard(c, m.Leader)
		}
	case rpc.Pair:
		var m rpc.PairMsg
		if err = rpc.Decode(payload, &m); err == nil {
			p.fromPartner(p.links.nodeOf(c), m)
		}
	case rpc.Alone:
		var m rpc.AloneMsg
		if err = rpc.Decode(payload, &m); err == nil && p.links.nodeOf(c) == p.cfg.Node.Name {
			p.goAlone(m.Workers)
		}
	case rpc.Ways:
		var m rpc.WaysMsg
		if err = rpc.Decode(payload, &m); err == nil && p.links.nodeOf(c) == p.cfg.Node.Name {
			p.links.refuse(m.Refused)
			p.links.ways.tell(m.Ways)
			for _, node := range m.Silent {
				p.links.ways.avoid(node)
			}
		}
	case rpc.FlowGone:
		var m rpc.FlowGoneMsg
		if err = rpc.Decode(payload, &m); err == nil {
			p.gone(m.Flow, m.Stale)
		}
	}
	if err != nil {
		p.log.Error("malformed message from a front", "method", method, "err", err)
		c.Close() // a fresh link begins with a snapshot
	}
}

// Call answers the front's questions for the admin API.
func (p *Process) Call(c *link.Conn, method string, payload []byte) ([]byte, error) {
	return p.CallContext(p.ctx, c, method, payload)
}

// CallContext is Call with the caller's deadline.
func (p *Process) CallContext(ctx context.Context, c *link.Conn, method string, payload []byte) ([]byte, error) {
	switch method {
	case rpc.Alone:
		var m rpc.AloneMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return nil, err
		}
		if p.links.nodeOf(c) == p.cfg.Node.Name {
			p.goAlone(m.Workers)
		}
		return nil, nil
	case rpc.Await:
		var m rpc.AwaitMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return nil, err
		}
		return nil, p.state.await(ctx, m.Index)
	case rpc.User:
		var m rpc.UserMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return nil, err
		}
		var r rpc.UserReply
		r.Served = p.servedDuring(func() { r.Bindings, r.Refused = p.bindings(m), p.lastRefusal(m.IMPI) })
		return rpc.Encode(r), nil
	case rpc.Contacts:
		var m rpc.ContactsMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return nil, err
		}
		if e := p.engine(m.Group); e != nil {
			if r, ok := e.role.(role.Registrar); ok {
				return r.Contacts(m.Key)
			}
		}
		return nil, fmt.Errorf("no P- or S-CSCF of group %d is here", m.Group)
	case rpc.Query:
		var m rpc.QueryMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return nil, err
		}
		return p.respond(ctx, m)
	case rpc.Node:
		return p.answerNode(ctx, payload)
	case rpc.Failures:
		return p.findFailures(payload)
	case rpc.Trace:
		return p.traced(payload)
	case rpc.Profile:
		var m rpc.ProfileMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return nil, err
		}
		return profile.Take(ctx, m.Kind, m.For)
	case rpc.Yield:
		var m rpc.YieldMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return nil, err
		}
		r, err := p.yield(ctx, m)
		if err != nil {
			return nil, err
		}
		return rpc.Encode(r), nil
	case rpc.Calls:
		var m rpc.CallsMsg
		if len(payload) > 0 {
			if err := rpc.Decode(payload, &m); err != nil {
				return nil, err
			}
		}
		var r rpc.CallsReply
		r.Served = p.servedDuring(func() { r = m.Pick(p.allCalls()) })
		return rpc.Encode(r), nil
	}
	return nil, fmt.Errorf("unknown method %q", method)
}
