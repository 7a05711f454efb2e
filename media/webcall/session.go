package webcall

import (
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/report/trace"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/mediaserver/ivr/prompt"
	"bellwether/media/webcall/bridge"
	"bellwether/media/webcall/call"
	"bellwether/media/webcall/protocol"
)

const (
	// leaseRetry is how often a session's events are tried while the process has no lease.
	leaseRetry = 50 * time.Millisecond
	// maxRequests is how many events may wait before SIP requests are refused.
	maxRequests = 64
)

// session runs one call.Call: it orders the call's events and is its call.Env.
type session struct {
	id      string
	group   *group
	sockets *sockets
	page    atomic.Pointer[conn] // nil while no page is attached
	call    *call.Call           // touched only by events

	mu       sync.Mutex
	events   []event
	posted   bool // run is on its way
	media    *bridge.Bridge
	snapshot call.Snapshot
	visitor  string // against whose limits the call counts
	route    string // see Route
	released bool
}

// event is called with false instead if the group is no longer served here.
type event func(served bool)

// post queues fn as an event of the call.
func (s *session) post(fn func()) {
	s.enqueue(func(served bool) {
		if served && s.call != nil {
			fn()
		}
	})
}

// do runs fn as an event, and waits until its effects show in the snapshot. It
// reports whether fn ran.
func (s *session) do(fn func()) bool {
	done := make(chan bool, 1)
	s.enqueue(func(served bool) {
		if served {
			fn()
			s.observe()
		}
		done <- served
	})
	select {
	case served := <-done:
		return served
	case <-s.group.ctx.Done():
		return false
	}
}

func (s *session) enqueue(e event) {
	s.mu.Lock()
	s.events = append(s.events, e)
	posted := s.posted
	s.posted = true
	s.mu.Unlock()
	if !posted {
		s.group.env.Do(s.id, s.run)
	}
}

// run is called in the call's shard.
func (s *session) run(_ *transaction.Layer, err error) {
	served := s.group.ctx.Err() == nil
	if err != nil && served {
		time.AfterFunc(leaseRetry, func() { s.group.env.Do(s.id, s.run) })
		return
	}
	s.mu.Lock()
	events := s.events
	s.events, s.posted = nil, false
	s.mu.Unlock()
	for _, e := range events {
		e(served)
	}
	if served {
		s.observe()
	}
}

// observe publishes the call's state, and acts on its changes.
func (s *session) observe() {
	if s.call == nil {
		return
	}
	before, now := s.view(), s.call.Snapshot()
	s.group.notePastCall(before, now) // first, so that a MESSAGE finds the call as one or the other
	s.mu.Lock()
	s.snapshot = now
	s.mu.Unlock()
	if before.Callee == "" && now.Callee != "" && before.Group != "" { // neither restored nor a test call
		s.group.answered.Add(1)
		s.sockets.account.Load().probe.called(200)
		s.sockets.expectChat()
	}
	if now.Entry != before.Entry && now.Entry.Agent != "" {
		s.group.announce(now.Entry)
	}
	if (now.Caller == nil) != (before.Caller == nil) || !slices.Equal(now.Holds, before.Holds) {
		s.group.wakeReporter()
	}
	if now.State == call.Ended {
		s.release()
		if len(now.Holds) == 0 {
			s.group.forget(s)
		}
	}
}

func (s *session) view() call.Snapshot {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.snapshot
}

func (s *session) bridge() *bridge.Bridge {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.media
}

// release closes the page's connection and the media. It may be called again.
func (s *session) release() {
	if c := s.page.Swap(nil); c != nil {
		c.close()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.media != nil {
		s.media.Close()
	}
	if s.visitor != "" {
		s.group.node.limits.count(s.visitor, -1)
	}
	s.group.node.routes.CompareAndDelete(s.route, s)
	s.media, s.visitor, s.released = nil, "", true
}

// own hands the session what release gives back.
func (s *session) own(media *bridge.Bridge, visitor string) {
	s.mu.Lock()
	s.media, s.visitor = media, visitor
	late := s.released || s.group.ctx.Err() != nil
	s.mu.Unlock()
	if late {
		s.release()
	}
}

func (s *session) bridgeConfig() bridge.Config {
	cfg := s.group.node.cfg()
	return bridge.Config{
		Listener: s.sockets.webrtc, Ports: s.sockets.ports, Advertise: cfg.Address, Codecs: cfg.Codecs, Log: s.group.env.Log,
		Destinations: s.sockets.destinations, Transcoder: s.sockets.transcoder,
		Prompt: prompt.AcceptWebCall.Audio,
		OnDTMF: func(digit byte, d time.Duration) {
			if !s.full() {
				s.post(func() { s.call.Key(digit, d) })
			}
		},
		OnKeyFrameNeeded: func() { s.post(func() { s.call.RequestKeyFrame() }) },
		OnFrame: func(ts uint32, pcmu []byte) {
			s.Page(protocol.Message{Type: protocol.Media, Frame: &protocol.Frame{Kind: "audio", TS: ts, Payload: pcmu}})
		},
	}
}

// attach makes a connection the call's page, and returns the previous one. Only the
// connection's reader causes it, and waits for it.
func (s *session) attach(c *conn, m protocol.Message) (previous *conn) {
	c.mu.Lock()
	c.call = m.Call
	c.mu.Unlock()
	c.session.Store(s)
	s.trace(c, m, false)
	return s.page.Swap(c)
}

// start begins a call that the node's limits have counted.
func (s *session) start(c *conn, p call.Params, m protocol.Message) {
	media := bridge.New(s.bridgeConfig())
	s.own(media, p.Visitor)
	c.socket.keep()
	if !s.do(func() {
		s.attach(c, m)
		s.call = call.Start(s, media, s.sockets.ua.Account(), p, m)
	}) {
		s.release()
		s.group.forget(s)
		c.reject(m, errNoProxy)
	}
}

// restore continues a call of the group's previous server.
func (s *session) restore(record []byte) {
	if !s.do(func() {
		var media *bridge.Bridge
		var err error
		s.call, err = call.Restore(s, func(state []byte) (_ call.Media, err error) {
			media, err = bridge.Restore(s.bridgeConfig(), state)
			return media, err
		}, s.sockets.ua.Account(), record)
		if err != nil {
			s.group.env.Log.Error("continue a web call", "err", err)
		}
		if s.call == nil {
			s.group.env.Store.Delete(s.group.env.Group.ID, callKey+s.id, nil)
			s.group.forget(s)
			return
		}
		s.group.node.limits.count(s.call.Visitor, 1)
		s.own(media, s.call.Visitor)
	}) {
		s.group.forget(s)
	}
}

func (s *session) resume(c *conn, m protocol.Message) {
	if !s.do(func() {
		if s.call == nil || s.call.State == call.Ended {
			c.send(protocol.Message{Type: protocol.Error, Call: m.Call, Code: 481, Reason: "the call has ended", Ref: m.Seq})
			return
		}
		// A page that gave up this connection may have resumed on a later one.
		if current := s.page.Load(); current != nil && current.socket.accepted.After(c.socket.accepted) {
			c.send(protocol.Message{Type: protocol.Error, Call: m.Call, Code: 409, Reason: "the call is on a later connection", Ref: m.Seq})
			return
		}
		previous := s.attach(c, m)
		if !s.call.Resume(m) {
			s.page.Store(previous)
			c.close()
			return
		}
		c.socket.keep()
		s.group.resumed.Add(1)
		if previous != nil {
			previous.send(protocol.Message{Type: protocol.EndCall, Code: 409, Reason: "the call was resumed on another connection"})
			previous.close()
		}
	}) {
		c.close()
	}
}

// receive takes a message of the attached page. It blocks until the message is
// handled, so that a page cannot queue events.
func (s *session) receive(c *conn, m protocol.Message) {
	if m.Frame == nil {
		s.do(func() {
			if s.page.Load() == c {
				s.trace(c, m, false)
				s.call.Receive(m)
			}
		})
		return
	}
	if media := s.bridge(); m.Frame.Kind != "audio" {
		c.fault(m, 488, "only audio is carried in frames")
	} else if media != nil && s.page.Load() == c {
		if err := media.WriteFrame(m.Frame.PT, m.Frame.TS, m.Frame.Payload); err != nil {
			c.fault(m, 488, "%v", err)
		}
	}
}

// terminate ends the call, and waits until its record is deleted at the standby, too.
func (s *session) terminate() error {
	env, deleted := s.group.env, make(chan error, 1)
	s.post(func() { s.call.Terminate() })
	if !s.do(func() { env.Store.Delete(env.Group.ID, callKey+s.id, func(err error) { deleted <- err }) }) {
		return errMoving
	}
	return <-deleted
}

// lost reports the end of a page's connection. left: the page has said that it goes away.
func (s *session) lost(c *conn, left bool) {
	s.post(func() {
		if s.page.Load() != c {
			return
		}
		s.page.Store(nil)
		s.call.Heard(time.Unix(0, c.heard.Load()))
		if left || time.Since(c.beacon) < beaconLead {
			s.call.Left()
		} else {
			s.call.Lost()
		}
	})
}

// silent reports that a page has sent nothing for silenceTimeout.
func (s *session) silent(c *conn) {
	s.post(func() {
		if s.page.Load() == c {
			s.call.Heard(time.Unix(0, c.heard.Load()))
			s.call.Silent()
			s.page.Store(nil)
			c.close()
		}
	})
}

// full reports whether the SIP side may add no more events.
func (s *session) full() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.events) >= maxRequests
}

// request has a method of the call answer a SIP request.
func (s *session) request(r dialog.Request, handle func(*call.Call, dialog.Request)) {
	if s.full() {
		r.Reply(503)
		return
	}
	s.enqueue(func(served bool) {
		if served && s.call != nil {
			handle(s.call, r)
		} else {
			r.Reply(503)
		}
	})
}

// trace keeps a message of the page for bellwether call trace, without its tokens.
func (s *session) trace(c *conn, m protocol.Message, sent bool) {
	if m.Type == protocol.KeepAlive || m.Frame != nil {
		return
	}
	for _, secret := range []*string{&m.Ticket, &m.Visitor, &m.Resume, &m.Token} {
		if *secret != "" {
			*secret = "xxxx"
		}
	}
	t := trace.Message{At: time.Now(), Transport: sipmsg.WS, Raw: trace.PageMessage(m.Append(nil), s.id)}
	if c.raw {
		t.Transport = sipmsg.TCP
	}
	t.Local, _ = netip.ParseAddrPort(c.socket.tcp.LocalAddr().String())
	t.Remote, _ = netip.ParseAddrPort(c.socket.tcp.RemoteAddr().String())
	s.sockets.trace(&t, sent)
}

// Now is call.Env.Now.
func (s *session) Now() time.Time { return time.Now() }

// After is call.Env.After.
func (s *session) After(d time.Duration, fn func()) (stop func()) {
	stopped := false // touched only by events
	t := time.AfterFunc(d, func() {
		s.post(func() {
			if !stopped {
				fn()
			}
		})
	})
	return func() {
		stopped = true
		t.Stop()
	}
}

// Page is call.Env.Page. It is safe for concurrent use.
func (s *session) Page(m protocol.Message) {
	c := s.page.Load()
	if c == nil {
		return
	}
	if m.Type == protocol.Wait || m.Type == protocol.OK {
		st := s.group.env.State()
		g, _ := st.Group(s.group.env.Group.ID)
		m.Token, m.Backup = newCallToken(st, g.ID, s.id), uriOf(st, g.Standby(), c.raw)
	}
	c.send(m)
}

// Send is call.Env.Send.
func (s *session) Send(m *sipmsg.Message, respond func(dialog.Response)) {
	if respond == nil {
		s.sockets.ua.Send(m, nil)
		return
	}
	answered := false // touched only by events
	s.sockets.ua.Send(m, func(r dialog.Response) {
		s.enqueue(func(served bool) {
			switch {
			case s.group.node.sockets.Load() != s.sockets: // the 503 of a process that is ending
			case served:
				answered = answered || r.Status()/100 == 2
				respond(r)
			case !answered: // the standby knows nothing of this dialog
				for _, request := range s.sockets.ua.Account().Dismiss(m, r.Message) {
					s.sockets.ua.Send(request, nil)
				}
			}
		})
	})
}

// Release is call.Env.Release.
func (s *session) Release(callID string) { go s.group.release(callID) }

// Route is call.Env.Route.
func (s *session) Route(callID string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.group.node.routes.CompareAndDelete(s.route, s); !s.released {
		s.route = callID
		s.group.node.routes.Store(callID, s)
	}
}

// Save is call.Env.Save.
func (s *session) Save(record []byte, saved func()) {
	s.notifyAnswer()
	env := s.group.env
	env.Store.Share(env.Group.ID, callKey+s.id, record, time.Now().Add(call.RecordLifetime), func(err error) {
		if err != nil {
			env.Log.Debug("a web call is not replicated", "call_id", s.id, "err", err)
		}
		if saved != nil {
			s.post(saved)
		}
	})
}

// Failed is call.Env.Failed.
func (s *session) Failed(agent string, status int, reason string) {
	s.sockets.account.Load().probe.called(status)
	log := s.group.env.Log.Warn
	if status == 480 || status == 486 || status >= 600 && status != 606 {
		log = s.group.env.Log.Debug
	}
	switch reason = dialog.Text(reason, 200); status {
	case 488, 606:
		reason += "; the SIP system must accept RTP or SRTP with SDES, and one of " + strings.Join(s.group.node.cfg().Codecs, ", ")
	case 401, 407:
		reason += "; check the proxy's user and password"
	}
	log("a web call did not reach an agent", "agent", agent, "status", status, "reason", reason, "call_id", s.id)
}

// Ended is call.Env.Ended.
func (s *session) Ended(r cdr.Record) {
	if s.call == nil { // it has ended inside call.Start or call.Restore
		s.post(func() { s.Ended(r) })
		return
	}
	s.group.listIfMissed(s.call, r)
	if media := s.bridge(); media != nil && !r.Answer.IsZero() {
		r = withAudio(r, media.Quality())
	}
	s.group.notify(endEvents(s.call, r)...)
	s.group.ended(s.view().Group, r)
}
