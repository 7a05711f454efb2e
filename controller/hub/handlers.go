package hub

import (
	"context"
	"errors"
	"fmt"

	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
)

// Peer is the process at the other end of a link.
type Peer struct {
	Conn  *link.Conn
	Node  string        // proved by its certificate; the own node on the unix socket
	Local bool          // linked over the unix socket
	Hello *rpc.HelloMsg // nil before its hello; a supervisor sends none
}

// Sender is a kind of process.
type Sender uint8

// The senders of notifications.
const (
	Supervisor Sender = iota // of any node; a front passes on what its own reports
	WorkerProcess
	FrontProcess
)

// Sender returns the kind of process that the peer said it is.
func (p Peer) Sender() Sender {
	switch {
	case p.Hello == nil:
		return Supervisor
	case p.Hello.Front:
		return FrontProcess
	}
	return WorkerProcess
}

// Handler answers a call. It must check that the peer may make that call.
type Handler func(ctx context.Context, from Peer, payload []byte) ([]byte, error)

type topic struct {
	sender Sender
	method string
}

// Handle registers the handler of a call that the Hub does not answer itself.
// Like Subscribe and OnClose, it must be called before Accept.
func (w *Hub) Handle(method string, fn Handler) { w.handlers[method] = fn }

// Subscribe has fn called with each notification of a method from one kind of
// process: rpc.Hello, rpc.ChildExit, or one that the Hub does not handle itself.
// fn runs on the link's reader and must not block.
func Subscribe[M any](w *Hub, sender Sender, method string, fn func(from Peer, m M)) {
	t := topic{sender, method}
	w.subscribers[t] = append(w.subscribers[t], func(from Peer, payload []byte) error {
		var m M
		if err := rpc.Decode(payload, &m); err != nil {
			return err
		}
		fn(from, m)
		return nil
	})
}

// OnClose has fn called when a link has ended.
func (w *Hub) OnClose(fn func(*link.Conn)) { w.closed = append(w.closed, fn) }

func (w *Hub) describe(c *link.Conn, pr *peer) Peer {
	w.mu.Lock()
	defer w.mu.Unlock()
	return Peer{Conn: c, Node: pr.node, Local: pr.local, Hello: pr.hello}
}

// publish hands a notification to its subscribers. One without any is ignored:
// a later release may send more.
func (w *Hub) publish(c *link.Conn, pr *peer, method string, payload []byte) error {
	from := w.describe(c, pr)
	return w.deliver(topic{from.Sender(), method}, from, payload)
}

func (w *Hub) deliver(t topic, from Peer, payload []byte) error {
	for _, fn := range w.subscribers[t] {
		if err := fn(from, payload); err != nil {
			return err
		}
	}
	return nil
}

// call hands a call to its handler.
func (w *Hub) call(ctx context.Context, c *link.Conn, method string, payload []byte) ([]byte, error) {
	fn := w.handlers[method]
	if fn == nil {
		return nil, fmt.Errorf("unknown method %q", method)
	}
	w.mu.Lock()
	pr := w.conns[c]
	w.mu.Unlock()
	if pr == nil {
		return nil, errors.New("the link is gone")
	}
	return fn(ctx, w.describe(c, pr), payload)
}
