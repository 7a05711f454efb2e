package frontproc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/link"
	"bellwether/controller/mesh"
	"bellwether/controller/rpc"
	"bellwether/controller/state"
)

const (
	proposeWithin = 4 * time.Second // an election fits in; the caller's own deadline is shorter
	askWithin     = 2 * time.Second // a worker's answer for the admin API
	takeWithin    = 5 * time.Second // a worker's taking a part of a snapshot
	partsAhead    = 2               // parts of a snapshot that a worker has not taken yet
	restartFollow = 50 * time.Millisecond
	acceptAgain   = 100 * time.Millisecond
	doubledAfter  = 5 * time.Second
)

// workers are the links to worker processes, to the fronts of other nodes and
// to the own supervisor. It is the link.Handler of all of them.
//
// None of its locks is held while another one is taken, but for those of a
// link's queue.
type workers struct {
	p       *Process
	greeted chan struct{} // the own worker process said hello; holds one

	mu      sync.Mutex
	conns   map[*link.Conn]*peer
	refused map[string]refusals // by node: its own, at most one for each
	traffic traffic
}

// peer is a process at the other end of a link.
type peer struct {
	node   string // proved by its certificate; the own node on the unix socket
	local  bool   // it came by the unix socket
	since  time.Time
	cert   pki.Certificate // that it was proved by
	hello  *rpc.HelloMsg   // nil before it said hello, as the supervisor never does
	load   rpc.LoadMsg     // its last report
	groups []uint32
	found  map[uint32]rpc.Held // what each group had when it was taken up
	ended  bool                // its supervisor saw the process end

	reported bool // load is one

	unfeed context.CancelFunc // ends the state feed; nil: there is none
	feeds  sync.WaitGroup
}

// process reports whether it is a worker process, by whichever of its links.
func (pr *peer) process() bool { return pr.hello != nil && !pr.hello.Front }

// worker reports whether it is a worker process by the link that carries SIP:
// there is one of these for each process.
func (pr *peer) worker() bool { return pr.process() && !pr.hello.Control }

// accept serves links until ctx ends. An empty node means that the peer's
// certificate tells it.
func (w *workers) accept(ctx context.Context, l net.Listener, node string) {
	stop := context.AfterFunc(ctx, func() { l.Close() })
	defer stop()
	var wg sync.WaitGroup
	defer wg.Wait()
	for {
		nc, err := l.Accept()
		switch {
		case ctx.Err() != nil:
			if err == nil {
				nc.Close()
			}
			return
		case errors.Is(err, net.ErrClosed):
			w.p.log.Error("accept links", "err", err)
			return
		case err != nil: // out of file descriptors, most likely
			w.p.log.Warn("accept a link", "err", err)
			select {
			case <-ctx.Done():
			case <-time.After(acceptAgain):
			}
			continue
		}
		pr := &peer{node: node, local: node != "", since: time.Now()}
		if !pr.local {
			pr.node, pr.cert = mesh.PeerNode(nc), pki.PeerCertificate(nc)
		}
		wg.Go(func() { w.serve(ctx, nc, pr) })
	}
}

func (w *workers) serve(ctx context.Context, nc net.Conn, pr *peer) {
	c := link.New(nc, w, link.Options{Direct: w.p.cfg.Node.Isolation == config.None})
	w.mu.Lock()
	w.conns[c] = pr
	w.mu.Unlock()
	stop := context.AfterFunc(ctx, c.Close)
	defer stop()
	err := c.Run()
	w.p.front.Detach(c)
	w.p.addresses.gone(c)
	w.mu.Lock()
	delete(w.conns, c)
	if pr.unfeed != nil {
		pr.unfeed()
	}
	w.mu.Unlock()
	w.p.stirs.Add(1)
	pr.feeds.Wait()
	if ctx.Err() == nil && pr.worker() {
		w.p.log.Warn("link to a worker process ended", "node", pr.node, "err", err)
	}
}

// SIP takes a message of a worker, for the wire or for another worker.
func (w *workers) SIP(c *link.Conn, f *link.SIP) { w.p.front.FromWorker(c, f) }

// Begin implements link.BatchHandler.
func (w *workers) Begin() { w.p.front.Begin() }

// End implements link.BatchHandler.
func (w *workers) End() { w.p.front.End() }

// Notify takes what a worker process says on its own.
func (w *workers) Notify(c *link.Conn, method string, payload []byte) {
	if err := w.notify(c, method, payload); err != nil {
		w.p.log.Warn("a worker process sent nonsense", "method", method, "err", err)
		c.Close()
	}
}

func (w *workers) notify(c *link.Conn, method string, payload []byte) error {
	w.mu.Lock()
	pr := w.conns[c]
	worker := pr.process()
	front := pr.hello != nil && pr.hello.Front
	w.mu.Unlock()
	if method == rpc.Hello {
		var m rpc.HelloMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return err
		}
		if m.Node != pr.node {
			return fmt.Errorf("node %q calls itself %q", pr.node, m.Node)
		}
		if !w.welcome(pr, &m, time.Now()) {
			c.Close() // it comes again
			return nil
		}
		w.p.stirs.Add(1)
		if !m.Front && m.Instance != 0 {
			w.p.overseer.met(m.Node, m.PID, m.Instance)
		}
		if pr.local && m.Control {
			select {
			case w.greeted <- struct{}{}:
			default:
			}
		}
		return nil
	}
	if front && method == rpc.ChildExit {
		var m rpc.ChildExitMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return err
		}
		w.p.childExit(pr.node, m)
		return nil
	}
	if front && method == rpc.Trouble {
		var m rpc.TroubleMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return err
		}
		w.p.troubles.note(pr.node, m, time.Now())
		return nil
	}
	if front && method == rpc.Alarms {
		var m rpc.AlarmsMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return err
		}
		w.p.alarms.learn(m.Alarms)
		return nil
	}
	if !worker {
		return errors.New("it is no worker process, or did not say hello")
	}
	switch method {
	case rpc.Groups:
		var m rpc.GroupsMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return err
		}
		w.mu.Lock()
		pr.groups, pr.found = m.Groups, m.Found
		w.mu.Unlock()
		w.p.stirs.Add(1)
		w.p.front.Attach(c, pr.node, m.Groups)
	case rpc.Bind:
		var m rpc.BindMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return err
		}
		if m.Until == 0 {
			w.p.front.Unbind(m.Flow, m.Group)
		} else {
			w.p.front.Bind(m.Flow, m.Group, time.UnixMilli(m.Until))
		}
	case rpc.Load:
		var m rpc.LoadMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return err
		}
		w.mu.Lock()
		// What it does not serve is not its to report.
		m.Groups = slices.DeleteFunc(m.Groups, func(g rpc.GroupLoad) bool { return !slices.Contains(pr.groups, g.Group) })
		if pr.reported { // else it is not known how much is new
			w.traffic.add(pr.load, m, w.p.ctl.State())
		}
		pr.load, pr.reported = m, true
		w.mu.Unlock()
		for _, g := range m.Groups {
			w.p.front.Load(g.Group, g.Load)
		}
	case rpc.Overload:
		var m rpc.OverloadMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return err
		}
		w.p.front.Overload(pr.node, m.Classes, m.Loss)
	case rpc.Pair:
		return w.pair(pr, payload)
	case rpc.Lease:
		var m rpc.LeaseMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return err
		}
		if pr.local {
			w.p.addresses.leased(c, m)
		}
	case rpc.PassOn:
		var m rpc.PassOnMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return err
		}
		w.p.front.PassOn(&m.SIP)
	case rpc.Follow:
		var m rpc.FollowMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return err
		}
		w.feed(c, pr, m)
	}
	return nil
}

// Call serves a worker process's proposals and reservations.
func (w *workers) Call(c *link.Conn, method string, payload []byte) ([]byte, error) {
	return w.CallContext(context.Background(), c, method, payload)
}

// CallContext is Call with the caller's deadline.
func (w *workers) CallContext(ctx context.Context, c *link.Conn, method string, payload []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, proposeWithin)
	defer cancel()
	switch method {
	case rpc.Ping:
		return nil, nil
	case rpc.Propose:
		cmd, err := state.DecodeCommand(payload)
		if err != nil {
			return nil, err
		}
		res, err := w.p.ctl.Propose(ctx, cmd)
		if err != nil && res.Err == nil { // a refusal is a result
			return nil, err
		}
		return rpc.Encode(res), nil
	case rpc.Reserve:
		var m rpc.ReserveMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return nil, err
		}
		r := rpc.ReserveReply{}
		var err error
		r.Group, err = w.p.ctl.Reserve(ctx, state.Kind(m.Kind), m.User)
		if err != nil && !errors.As(err, &r.Err) { // a refusal is a result
			return nil, err
		}
		return rpc.Encode(r), nil
	case rpc.Contacts:
		var m rpc.ContactsMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return nil, err
		}
		node, _ := w.serving(m.Group)
		server := w.process(node)
		if server == nil {
			return nil, fmt.Errorf("ask who serves group %d: %w", m.Group, errNoProcess)
		}
		return server.Call(ctx, method, payload)
	case rpc.Renew:
		w.mu.Lock()
		pr := w.conns[c]
		w.mu.Unlock()
		if pr == nil {
			return nil, errors.New("the link is gone")
		}
		return w.renewed(ctx, pr, payload)
	case rpc.Bans, rpc.Unban:
		w.mu.Lock()
		pr := w.conns[c]
		other := pr != nil && pr.hello != nil && pr.hello.Front
		w.mu.Unlock()
		if !other {
			return nil, errors.New("only other fronts ask for bans")
		}
		return w.p.bansAsked(method, payload)
	case rpc.ChildExit:
		w.mu.Lock()
		pr := w.conns[c]
		w.mu.Unlock()
		if pr == nil || !pr.local {
			return nil, errors.New("only the own supervisor reports processes")
		}
		var m rpc.ChildExitMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return nil, err
		}
		w.p.childExit(pr.node, m)
		w.p.shown.tell(rpc.ChildExit, payload)
		return nil, nil
	case rpc.Leave:
		w.mu.Lock()
		pr := w.conns[c]
		w.mu.Unlock()
		if pr == nil || !pr.local {
			return nil, errors.New("only the own supervisor stops the node")
		}
		return nil, w.p.overseer.leave(ctx)
	}
	return nil, fmt.Errorf("unknown method %q", method)
}

// tick tells every worker process the load of the I-CSCFs each second, and
// looks at what is wrong.
func (w *workers) tick(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		m := rpc.LoadsMsg{Loads: map[uint32]float64{}}
		_, m.Leader = w.p.ctl.Leader()
		st := w.p.ctl.State()
		w.tock(time.Now())
		for g, l := range w.picture().loads {
			if gr, ok := st.Group(g); ok && gr.Kind == state.ICSCF {
				m.Loads[g] = l.Load
			}
		}
		w.p.tellTrouble()
		b := rpc.Encode(m)
		for _, c := range w.all() {
			_ = c.Notify(rpc.Loads, b) // told again in a second
		}
		now := time.Now()
		w.p.alarms.hold(w.p.conditions(now), now)
		if known := w.p.alarms.known(); len(known) > 0 {
			w.p.shown.tell(rpc.Alarms, rpc.Encode(rpc.AlarmsMsg{Alarms: known}))
		}
		leader, _ := w.p.ctl.Leader()
		w.p.notify.See(st.ClusterID(), w.p.alarms.current(now), leader, w.fronts(), now)
	}
}

// turned tells the own worker process by which ways the nodes are reached, as
// often as that changes. It watches none itself.
func (w *workers) turned(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.p.mesh.Turned():
		case <-w.greeted:
		}
		if c := w.process(w.p.cfg.Node.Name); c != nil {
			// Where the link is broken, another hello follows.
			_ = c.Notify(rpc.Ways, rpc.Encode(rpc.WaysMsg{Ways: w.p.mesh.Ways()}))
		}
	}
}

// stale returns the nodes that are connected with a certificate that ought to
// have been renewed long ago.
func (w *workers) stale(now time.Time) map[string]time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := map[string]time.Time{}
	for _, pr := range w.conns {
		if pr.cert.Node != "" && pr.cert.Stale(now) {
			out[pr.node] = pr.cert.NotAfter
		}
	}
	return out
}

// fronts returns the other controllers whose front process is connected.
func (w *workers) fronts() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	var out []string
	for _, pr := range w.conns {
		if pr.hello != nil && pr.hello.Front {
			out = append(out, pr.node)
		}
	}
	return out
}

// welcome takes a hello, unless another worker process of the node is linked:
// that one may hold the lease, and would get nothing any more. A link of one that
// hangs or is cut off ends by its silence.
func (w *workers) welcome(pr *peer, m *rpc.HelloMsg, now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !m.Front && m.Instance != 0 {
		for _, other := range w.conns {
			if other != pr && other.node == pr.node && other.process() && !other.ended && other.hello.Instance != 0 && other.hello.Instance != m.Instance {
				r := w.refused[pr.node]
				if now.Sub(r.last) > doubledAfter {
					r.first = now
				}
				r.last = now
				if w.refused == nil {
					w.refused = map[string]refusals{}
				}
				w.refused[pr.node] = r
				return false
			}
		}
	}
	pr.hello = m
	return true
}

// ended takes a supervisor's report that a worker process of its node ended: the
// next one need not wait for the end of its link.
func (w *workers) ended(node string, pid int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, pr := range w.conns {
		if pr.node == node && pr.process() && (pid == 0 || pr.hello.PID == pid) {
			pr.ended = true
		}
	}
}

// refusals are those of second worker processes of a node, one after another.
type refusals struct{ first, last time.Time }

// doubled returns the nodes of which two worker processes are there for
// longer than the link of one that died can last.
func (w *workers) doubled(now time.Time) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	pids := map[string]int{}
	var out []string
	for _, pr := range w.conns {
		if !pr.worker() || now.Sub(pr.since) < doubledAfter {
			continue
		}
		if pid, ok := pids[pr.node]; ok && pid != pr.hello.PID {
			out = append(out, pr.node)
		}
		pids[pr.node] = pr.hello.PID
	}
	for node, r := range w.refused {
		switch {
		case now.Sub(r.last) > doubledAfter:
			delete(w.refused, node)
		case r.last.Sub(r.first) > doubledAfter:
			out = append(out, node)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// all returns the links of worker processes.
func (w *workers) all() []*link.Conn {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := make([]*link.Conn, 0, len(w.conns))
	for c, pr := range w.conns {
		if pr.worker() {
			out = append(out, c)
		}
	}
	return out
}

// askAll calls a method on every worker process at once and hands each answer
// to got, one at a time. It returns how many did not answer in time.
func (w *workers) askAll(ctx context.Context, method string, payload []byte, got func([]byte) error) (missing int) {
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	type answer struct {
		payload []byte
		err     error
	}
	conns := w.all()
	answers := make(chan answer, len(conns))
	for _, c := range conns {
		go func() {
			b, err := c.Call(ctx, method, payload)
			answers <- answer{b, err}
		}()
	}
	for range conns {
		if a := <-answers; a.err != nil || got(a.payload) != nil {
			missing++
		}
	}
	return missing
}
