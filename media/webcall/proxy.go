package webcall

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"bellwether/controller/state"
	"bellwether/cscf/report/trace"
	"bellwether/cscf/role"
	"bellwether/cscf/sipmsg"
	sipua "bellwether/cscf/ua"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/codec"
	"bellwether/media/stream"
	"bellwether/media/stream/udp"
	"bellwether/media/ua"
	"bellwether/media/webcall/bridge"
	"bellwether/media/webcall/call"
	"bellwether/media/webcall/protocol"
	"bellwether/media/webrtc"
)

// Registering is api.WebProxy.Registration until the first response.
const Registering = "no response yet"

const registered = "registered"

// sockets are the open ports of a node's proxy.
type sockets struct {
	ua           *ua.UA
	webrtc       *webrtc.Listener
	ports        *stream.Ports
	destinations stream.Destinations
	transcoder   *bridge.Transcoder
	trace        func(m *trace.Message, sent bool)
	account      atomic.Pointer[account]
	registration atomic.Value              // string, as api.WebProxy.Registration
	registeredAt atomic.Pointer[time.Time] // of the last attempt
}

// serve is role.Kind.Serve.
func (n *node) serve(ctx context.Context, p role.Process) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cfg := n.cfg()
	dscp := func() int { return p.State().Number(state.MediaDSCPSetting, state.DefaultDSCP) }
	loops := udp.NewPool(udp.Processors(), udp.Options{Period: udp.DefaultPeriod, DSCP: dscp, Machine: p.Machine})
	defer func() { err = errors.Join(err, loops.Close()) }()
	s := &sockets{ports: stream.NewPorts(loops, cfg.Address, cfg.RTPLow, cfg.RTPHigh)}
	s.destinations = stream.NewDestinations(cfg.Address, cfg.PublicAddress, p.State, p.Log)
	s.transcoder = bridge.NewTranscoder(codec.ProcessBudget, p.Log)
	defer s.transcoder.Close()
	s.trace = func(m *trace.Message, sent bool) {
		if worker := n.worker(p.State()); sent {
			m.From = worker
		} else {
			m.To = worker
		}
		p.Trace(m)
	}
	s.webrtc, err = webrtc.Listen(webrtc.Config{Loops: loops, Addr: netip.AddrPortFrom(cfg.Address, cfg.Port), Public: cfg.PublicAddress, TCP: true, Log: p.Log})
	if err != nil {
		return fmt.Errorf("open webcall.port: %w", err)
	}
	defer s.webrtc.Close()
	n.moved()
	n.chats.Store(newChatRouter(ctx, p))
	if err = n.openUA(p, s); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.ua.Close()) }()
	handle := func(c *conn, m protocol.Message) { n.handle(p.State(), c, m) }
	l, err := site{cfg: n.cfg, log: p.Log, machine: p.Machine, state: p.State, handle: handle, query: p.Query, pageHide: n.pageHide(p.State)}.listen(ctx, cfg.Port)
	if err != nil {
		return fmt.Errorf("open webcall.port: %w", err)
	}
	l.ice = s.webrtc.ServeTCP
	n.sockets.Store(s)
	defer n.sockets.Store(nil)
	p.Log.Info("web calls are served", "url", cfg.endpoint().Page)
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { n.publish(ctx, p) })
	wg.Go(func() { n.keepAccount(ctx, p, s) })
	l.run(ctx)
	return nil
}

// worker returns the first web-call worker of the node.
func (n *node) worker(st *state.State) string {
	for w := range st.Workers() {
		if w.Node == n.cfg().Node && w.Kind == state.WebCall {
			return w.ID
		}
	}
	return n.cfg().Node
}

// group returns a group that is ready for pages here, or nil.
func (n *node) group(id state.GroupID) *group {
	n.mu.Lock()
	g := n.groups[id]
	n.mu.Unlock()
	if g == nil || !g.restored.Load() || !g.env.Serving() {
		return nil
	}
	return g
}

func (n *node) session(id string) *session {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.sessions[id]
}

// allSessions returns the sessions of a group, or of all groups for nil.
func (n *node) allSessions(g *group) []*session {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.DeleteFunc(slices.Collect(maps.Values(n.sessions)), func(s *session) bool { return g != nil && s.group != g })
}

// handle takes a message of a page.
func (n *node) handle(st *state.State, c *conn, m protocol.Message) {
	switch s := c.session.Load(); {
	case m.Type == protocol.Error:
	case s != nil && m.Call == c.call && m.Type != protocol.WebCall:
		s.receive(c, m)
	case s != nil && m.Type == protocol.WebCall:
		c.fault(m, 400, "a connection carries one call")
	case m.Type != protocol.WebCall:
		c.fault(m, 481, "this connection carries no call %s", m.Call)
	case m.Resume != "":
		n.resume(st, c, m)
	default:
		if r := n.begin(st, c, m); r != nil {
			if g := n.group(open(st)[n.cfg().Node]); g != nil {
				g.refused.Add(1)
			}
			c.reject(m, r)
		}
	}
}

// begin starts a call, or returns why not.
func (n *node) begin(st *state.State, c *conn, m protocol.Message) *refusal {
	var ticket *claims
	id := open(st)[n.cfg().Node]
	if m.Ticket != "" {
		t, err := verify(keyFor(st, ticketUse), m.Ticket, jwt.WithExpirationRequired())
		if err != nil {
			return refuse(403, "the ticket %v", err)
		}
		ticket, id = &t, t.Proxy
	}
	a, r := n.cfg().admit(st, c, m, ticket)
	if r != nil {
		return r
	}
	g, sockets := n.group(id), n.sockets.Load()
	if g == nil || sockets == nil || n.cfg().Stopping != nil && n.cfg().Stopping() {
		return errNoProxy
	}
	if r := n.limits.take(n.cfg(), time.Now(), a); r != nil {
		return r
	}
	if g.started.Add(1); ticket != nil {
		g.redirected.Add(1)
	}
	a.SetHeaders(n.cfg().Headers)
	g.newSession(a.ID, sockets).start(c, a.Params, m)
	return nil
}

func (n *node) resume(st *state.State, c *conn, m protocol.Message) {
	token, err := verify(keyFor(st, callUse), m.Resume)
	if err != nil {
		c.fault(m, 403, "the call token %v", err)
		return
	}
	g := n.group(token.Proxy)
	switch s := n.session(token.Subject); {
	case g == nil: // no fault: the page asks again until the takeover is committed
		c.send(protocol.Message{Type: protocol.Error, Call: m.Call, Code: 503, Reason: "the call is not served here", Ref: m.Seq})
	case s == nil || s.group != g:
		c.fault(m, 481, "the call has ended")
	default:
		s.resume(c, m)
	}
}

// moved notes that calls may have left this process, or not have arrived yet.
func (n *node) moved() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lastMove = time.Now()
}

func (n *node) moving() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return time.Since(n.lastMove) < call.ResumeTimeout
}

// request takes a SIP request that no subscription wanted.
func (n *node) request(r dialog.Request) {
	switch s := n.sessionOf(r.CallID()); {
	case s != nil && r.ToTag() != "":
		s.request(r, (*call.Call).Request)
	case r.Method() == "ACK" || r.Method() == "BYE" || r.Method() == "CANCEL" || r.Method() == "NOTIFY":
		r.Reply(481)
	case r.ToTag() != "" && n.moving() && r.Method() == "INVITE": // it has crossed the successor's, and is then repeated there
		r.Reply(491)
	case r.ToTag() != "" && n.moving():
		// A 481 would end a dialog that is about to be continued (RFC 3261 §12.2.1.2).
		m := r.Response(500, "", "")
		m.Add(sipmsg.RetryAfter, "1")
		r.Respond(m)
	case r.ToTag() != "":
		r.Reply(481)
	case r.Method() == "OPTIONS":
		r.Reply(200)
	case r.Method() == "MESSAGE":
		n.chats.Load().route(r)
	case r.Method() == "INVITE":
		n.invite(r)
	default:
		r.Reply(480)
	}
}

// sessionOf returns the session that a Call-ID belongs to, or nil.
func (n *node) sessionOf(callID string) *session {
	if s, ok := n.routes.Load(callID); ok {
		return s.(*session)
	}
	return n.session(call.IDOf(callID))
}

// invite takes an INVITE outside a dialog.
func (n *node) invite(r dialog.Request) {
	switch replaces, ok := sipua.ReplacesOf(r.Message); {
	case !ok:
		r.Reply(480) // nobody can call a visitor
	case n.sessionOf(r.CallID()) != nil:
		r.Reply(482)
	default:
		if s := n.sessionOf(replaces.CallID); s != nil {
			s.request(r, (*call.Call).Replace)
		} else {
			r.Reply(481)
		}
	}
}
