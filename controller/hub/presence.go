package hub

import (
	"context"
	"errors"
	"sync"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/mesh"
	"bellwether/controller/state"
)

const redial = 250 * time.Millisecond

// mute ignores what another node's front says.
type mute struct{}

func (mute) SIP(*link.Conn, *link.SIP)         {}
func (mute) Notify(*link.Conn, string, []byte) {}
func (mute) Call(*link.Conn, string, []byte) ([]byte, error) {
	return nil, errors.New("nothing is served here")
}

// fronts are the links to the other controllers' fronts.
type fronts struct {
	mu    sync.Mutex
	conns map[*link.Conn]string // the node at the other end

	linked []func(context.Context, *link.Conn) // written before Run
}

func (s *fronts) put(c *link.Conn, node string, up bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conns == nil {
		s.conns = map[*link.Conn]string{}
	}
	if up {
		s.conns[c] = node
	} else {
		delete(s.conns, c)
	}
}

// OnFrontLink has fn called, in a goroutine of its own, with each link that this front opens to another.
// It must be called before Run.
func (w *Hub) OnFrontLink(fn func(context.Context, *link.Conn)) {
	w.shown.linked = append(w.shown.linked, fn)
}

// TellFronts says something to every other front that is there.
func (w *Hub) TellFronts(method string, payload []byte) {
	s := &w.shown
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		_ = c.Notify(method, payload) // one that is gone does not hear it
	}
}

// AskFronts calls a method on every other front at once and hands each answer to
// got, one at a time. It returns the controllers that did not answer.
func (w *Hub) AskFronts(ctx context.Context, method string, payload []byte, got func(node string, b []byte) error) (silent []string) {
	ctx, cancel := context.WithTimeout(ctx, AskTimeout)
	defer cancel()
	type answer struct {
		node    string
		payload []byte
		err     error
	}
	w.shown.mu.Lock()
	answers := make(chan answer, len(w.shown.conns))
	asked := len(w.shown.conns)
	for c, node := range w.shown.conns {
		go func() {
			b, err := c.Call(ctx, method, payload)
			answers <- answer{node, b, err}
		}()
	}
	w.shown.mu.Unlock()
	answered := map[string]bool{w.cfg.Node: true}
	for range asked {
		if a := <-answers; a.err == nil && got(a.node, a.payload) == nil {
			answered[a.node] = true
		}
	}
	for _, c := range w.cfg.Members.Get().Members {
		if !answered[c.Name] && c.Status != state.MemberJoining {
			silent = append(silent, c.Name)
		}
	}
	return silent
}

// show keeps a link to every other controller, so that each of them sees
// within seconds whether this node is there, and hears what happened to its
// processes.
func (w *Hub) show(ctx context.Context) {
	w.cfg.Members.Each(ctx, w.cfg.Node, func(ctx context.Context, c mesh.Member) {
		for ctx.Err() == nil {
			w.showTo(ctx, c.Addr, c.Name)
			select {
			case <-ctx.Done():
			case <-time.After(redial):
			}
		}
	})
}

func (w *Hub) showTo(ctx context.Context, addr, node string) {
	nc, err := w.cfg.Mesh.Dial(ctx, addr, node, rpc.ALPN)
	if err != nil {
		return // the raft transport says more about it
	}
	c := link.New(nc, mute{}, link.Options{MayIdle: w.large})
	stop := context.AfterFunc(ctx, c.Close)
	defer stop()
	hello := rpc.HelloMsg{Node: w.cfg.Node, Version: w.cfg.Version, PID: w.cfg.Machine.PID(), Front: true}
	_ = c.Notify(rpc.Hello, rpc.Encode(hello)) // Run says if the link is broken
	w.shown.put(c, node, true)
	defer w.shown.put(c, node, false)
	for _, fn := range w.shown.linked {
		go fn(ctx, c)
	}
	_ = c.Run()
}
