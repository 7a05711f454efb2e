package hub

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/machine/wire"
	"bellwether/controller/mesh"
	"bellwether/controller/state"
)

const (
	ProposeTimeout = 4 * time.Second // an election fits in; the caller's own deadline is shorter
	AskTimeout     = 2 * time.Second // a worker's answer for the admin API
	takeWithin     = 5 * time.Second // a worker's taking a part of a snapshot
	partsAhead     = 2               // parts of a snapshot that a worker has not taken yet
	restartFollow  = 50 * time.Millisecond
	acceptAgain    = 100 * time.Millisecond
	doubledAfter   = 5 * time.Second
)

// peer is a process at the other end of a link.
type peer struct {
	node   string // proved by its certificate; the own node on the unix socket
	local  bool   // it came by the unix socket
	since  time.Time
	cert   Certificate   // that it was proved by
	hello  *rpc.HelloMsg // nil before it said hello, as the supervisor never does
	load   rpc.LoadMsg   // its last report
	groups []uint32
	found  map[uint32]rpc.Held // what each group had when it was taken up
	ended  bool                // its supervisor saw the process end

	reported bool        // load is one
	counted  rpc.LoadMsg // load with all groups, also those that it has not announced yet
	meter    meter

	reportedAt time.Time
	announced  map[uint32]time.Time // since when it serves each group

	unfeed context.CancelFunc // ends the state feed; nil: there is none
	feeds  sync.WaitGroup
}

// process reports whether it is a worker process, by whichever of its links.
func (pr *peer) process() bool { return pr.hello != nil && !pr.hello.Front }

// worker reports whether it is a worker process by the link that carries SIP:
// there is one of these for each process.
func (pr *peer) worker() bool { return pr.process() && !pr.hello.Control }

// Accept serves links until ctx ends. An empty node means that the peer's
// certificate tells it.
func (w *Hub) Accept(ctx context.Context, l net.Listener, node string) {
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
			w.cfg.Log.Error("accept links", "err", err)
			return
		case err != nil: // out of file descriptors, most likely
			w.cfg.Log.Warn("accept a link", "err", err)
			select {
			case <-ctx.Done():
			case <-time.After(acceptAgain):
			}
			continue
		}
		pr := &peer{node: node, local: node != "", since: time.Now()}
		if !pr.local {
			pr.node, pr.cert = mesh.PeerNode(nc), w.cfg.PeerCertificate(nc)
			if w.cfg.Fenced != nil && w.cfg.Fenced(pr.node) {
				_ = nc.Close()
				continue
			}
		}
		wg.Go(func() { w.serve(ctx, nc, pr) })
	}
}

func (w *Hub) serve(ctx context.Context, nc net.Conn, pr *peer) {
	c := link.New(wire.AcceptPipes(nc), w, link.Options{Direct: w.cfg.Direct, MayIdle: func() bool { return !pr.local && w.large() }})
	w.mu.Lock()
	w.conns[c] = pr
	w.mu.Unlock()
	stop := context.AfterFunc(ctx, c.Close)
	defer stop()
	err := c.Run()
	w.cfg.Front.Detach(c)
	for _, fn := range w.closed {
		fn(c)
	}
	w.mu.Lock()
	delete(w.conns, c)
	if pr.unfeed != nil {
		pr.unfeed()
	}
	w.mu.Unlock()
	w.stirs.Add(1)
	pr.feeds.Wait()
	if ctx.Err() == nil && pr.worker() {
		w.cfg.Log.Warn("link to a worker process ended", "node", pr.node, "err", err)
	}
}

// SIP takes a message of a worker, for the wire or for another worker.
func (w *Hub) SIP(c *link.Conn, f *link.SIP) { w.cfg.Front.FromWorker(c, f) }

// Begin implements link.BatchHandler.
func (w *Hub) Begin() { w.cfg.Front.Begin() }

// End implements link.BatchHandler.
func (w *Hub) End() { w.cfg.Front.End() }

// Notify takes what a worker process says on its own.
func (w *Hub) Notify(c *link.Conn, method string, payload []byte) {
	if err := w.notify(c, method, payload); err != nil {
		w.cfg.Log.Warn("malformed message from a worker process", "method", method, "err", err)
		c.Close()
	}
}

func (w *Hub) notify(c *link.Conn, method string, payload []byte) error {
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
		w.stirs.Add(1)
		if err := w.publish(c, pr, method, payload); err != nil {
			return err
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
		return w.childExit(c, pr, payload)
	}
	if front && w.subscribers[topic{FrontProcess, method}] != nil {
		return w.publish(c, pr, method, payload)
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
		pr.announce(time.Now())
		w.mu.Unlock()
		w.stirs.Add(1)
		w.cfg.Front.Attach(c, pr.node, m.Groups)
	case rpc.Bind:
		var m rpc.BindMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return err
		}
		if m.Until == 0 {
			w.cfg.Front.Unbind(m.Flow, m.Group)
		} else {
			w.cfg.Front.Bind(m.Flow, m.Group, time.UnixMilli(rpc.OwnClock(m.Until, m.Sent)))
		}
	case rpc.Load:
		var m rpc.LoadMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return err
		}
		w.mu.Lock()
		w.report(pr, m)
		m = pr.load
		w.mu.Unlock()
		for _, g := range m.Groups {
			w.cfg.Front.Load(g.Group, g.Load)
		}
		w.notePeers(pr, m.Peers)
	case rpc.Overload:
		var m rpc.OverloadMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return err
		}
		w.cfg.Front.Overload(pr.node, m.Classes, m.Loss)
	case rpc.Pair:
		return w.pair(pr, payload)
	case rpc.PassOn:
		var m rpc.PassOnMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return err
		}
		w.cfg.Front.PassOn(&m.SIP)
	case rpc.Follow:
		var m rpc.FollowMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return err
		}
		w.feed(c, pr, m)
	default:
		return w.publish(c, pr, method, payload)
	}
	return nil
}

// Call serves a worker process's proposals and reservations.
func (w *Hub) Call(c *link.Conn, method string, payload []byte) ([]byte, error) {
	return w.CallContext(context.Background(), c, method, payload)
}

// CallContext is Call with the caller's deadline.
func (w *Hub) CallContext(ctx context.Context, c *link.Conn, method string, payload []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, ProposeTimeout)
	defer cancel()
	if method == rpc.Ping || method == rpc.Renew {
		w.noteOwnWorker(c)
	}
	switch method {
	case rpc.Ping:
		if w.cfg.Starting != nil && w.cfg.Starting() {
			return []byte(rpc.Starting), nil
		}
		return nil, nil
	case rpc.Propose:
		cmd, err := state.DecodeCommand(payload)
		if err != nil {
			return nil, err
		}
		res, err := w.cfg.Controller.Propose(ctx, cmd)
		if err != nil && res.Err == nil { // a refusal is a result
			return nil, err
		}
		return rpc.Encode(res), nil
	case rpc.ProposeBatch:
		results, err := w.cfg.Controller.ProposeBatch(ctx, payload)
		if err != nil {
			return nil, err
		}
		return rpc.Encode(results), nil
	case rpc.Reserve:
		var m rpc.ReserveMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return nil, err
		}
		r := rpc.ReserveReply{}
		var err error
		r.Group, err = w.cfg.Controller.Reserve(ctx, state.Kind(m.Kind), m.User)
		if err != nil && !errors.As(err, &r.Err) { // a refusal is a result
			return nil, err
		}
		return rpc.Encode(r), nil
	case rpc.Query:
		var m rpc.QueryMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return nil, err
		}
		return w.Query(ctx, m.Group, m.Query)
	case rpc.Node:
		var m rpc.NodeMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return nil, err
		}
		return w.AskNode(ctx, m)
	case rpc.Contacts:
		var m rpc.ContactsMsg
		if err := rpc.Decode(payload, &m); err != nil {
			return nil, err
		}
		node, _ := w.Serving(m.Group)
		server := w.Process(node)
		if server == nil {
			return nil, fmt.Errorf("query the active worker of group %d: %w", m.Group, rpc.ErrNoProcess)
		}
		return server.Call(ctx, method, payload)
	case rpc.ChildExit:
		w.mu.Lock()
		pr := w.conns[c]
		w.mu.Unlock()
		if pr == nil || !pr.local {
			return nil, errors.New("only the own supervisor reports processes")
		}
		if err := w.childExit(c, pr, payload); err != nil {
			return nil, err
		}
		w.TellFronts(rpc.ChildExit, payload)
		return nil, nil
	}
	return w.call(ctx, c, method, payload)
}

// childExit records what a node's supervisor saw.
func (w *Hub) childExit(c *link.Conn, pr *peer, payload []byte) error {
	var m rpc.ChildExitMsg
	if err := rpc.Decode(payload, &m); err != nil {
		return err
	}
	if m.Child == "worker" {
		w.ended(pr.node, m.PID)
	}
	defer w.stirs.Add(1)
	return w.deliver(topic{Supervisor, rpc.ChildExit}, w.describe(c, pr), payload)
}

// tick tells every worker process the load of the I-CSCFs and voicemail groups each second.
func (w *Hub) tick(ctx context.Context) {
	for {
		// All fronts send at once, halfway between two reports of the worker processes.
		next := cadence.Next(time.Now().Add(-time.Second/2), time.Second).Add(time.Second / 2)
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Until(next)):
		}
		m := rpc.LoadsMsg{Loads: map[uint32]float64{}}
		_, m.Leader = w.cfg.Controller.Leader()
		st := w.cfg.Controller.State()
		now, loads := time.Now(), w.Picture().Loads
		w.tock(now)
		w.sample(now, st, loads, m.Leader)
		for g, l := range loads {
			if gr, ok := st.Group(g); ok && (gr.Kind == state.ICSCF || gr.Kind == state.Voicemail) {
				m.Loads[g] = l.Load
			}
		}
		w.tellLoads(m)
	}
}

// turned tells the own worker process by which ways the nodes are reached, as
// often as that changes. It watches none itself.
func (w *Hub) turned(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.cfg.Mesh.Turned():
		case <-w.greeted:
		}
		if c := w.Process(w.cfg.Node); c != nil {
			// Where the link is broken, another hello follows.
			_ = c.Notify(rpc.Ways, rpc.Encode(rpc.WaysMsg{Ways: w.cfg.Mesh.Ways(), Silent: w.cfg.Mesh.Silent(), Refused: w.cfg.Mesh.Refused()}))
		}
	}
}

// StaleCertificates returns the nodes that are connected with a certificate that ought to
// have been renewed long ago.
func (w *Hub) StaleCertificates(now time.Time) map[string]time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := map[string]time.Time{}
	for _, pr := range w.conns {
		if pr.cert.Stale != nil && pr.cert.Stale(now) {
			out[pr.node] = pr.cert.NotAfter
		}
	}
	return out
}

// Fronts returns the other controllers whose front process is connected.
func (w *Hub) Fronts() []string {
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
func (w *Hub) welcome(pr *peer, m *rpc.HelloMsg, now time.Time) bool {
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
func (w *Hub) ended(node string, pid int) {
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

// Doubled returns the nodes of which two worker processes are there for
// longer than the link of one that died can last.
func (w *Hub) Doubled(now time.Time) []string {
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
func (w *Hub) all() []*link.Conn {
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

// AskAll calls a method on every worker process at once and hands each answer
// to got, one at a time. It returns how many did not answer in time.
func (w *Hub) AskAll(ctx context.Context, method string, payload []byte, got func([]byte) error) (missing int) {
	ctx, cancel := context.WithTimeout(ctx, AskTimeout)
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
