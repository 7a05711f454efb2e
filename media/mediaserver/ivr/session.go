package ivr

import (
	"math/rand/v2"
	"net/netip"
	"strings"
	"sync"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/offer"
	"bellwether/media/stream"
	"bellwether/media/stream/udp"
)

// Methods is the value of Allow.
const Methods = "INVITE, ACK, BYE, CANCEL, OPTIONS, INFO, UPDATE, NOTIFY, SUBSCRIBE"

const (
	t1, t2     = 500 * time.Millisecond, 4 * time.Second // RFC 3261 §17.1.1.1
	ackTimeout = 64 * t1
	byeTimeout = 2 * time.Second // how long Run waits for the response
)

// Endpoint is what the sessions of a server share.
type Endpoint struct {
	Account dialog.Account
	Send    func(*sipmsg.Message, func(dialog.Response)) // as of ua.UA
	Listen  func(udp.Handler) (Socket, error)
	Public  netip.Addr // in SDP

	Destinations stream.Destinations
}

// Session is the Line of a received INVITE. It is safe for concurrent use.
type Session struct {
	*rtpSession
	endpoint    *Endpoint
	established chan struct{} // closed at the first ACK
	done        chan struct{}
	released    chan struct{} // closed when a BYE was received or answered

	mu       sync.Mutex
	dialog   dialog.Dialog
	sdp      negotiation
	pending  *accepted // waits for its ACK
	ended    string    // the cause; "" during the call
	active   time.Time // of the last request
	timer    sessionTimer
	transfer chan error // capacity 1; nil unless a REFER is in progress
}

// accepted is an INVITE that got a 2xx.
type accepted struct {
	cseq    uint32
	offered bool // the ACK has the answer
}

// NewSession opens the RTP socket for an INVITE. Run must follow.
func (e *Endpoint) NewSession(invite *sipmsg.Message) (*Session, error) {
	s := &Session{
		rtpSession: newRTPSession(e.Destinations), endpoint: e, dialog: dialog.Accept(invite), active: time.Now(),
		established: make(chan struct{}), done: make(chan struct{}), released: make(chan struct{}),
	}
	var err error
	if s.socket, err = e.Listen(s.receive); err != nil {
		return nil, err
	}
	s.sdp = negotiation{port: s.socket.Addr().Port(), event: ownEvent, local: offer.Session{ID: uint64(rand.Uint32()), Addr: e.Public}}
	return s, nil
}

// Tag returns the To tag of the requests that belong to the session.
func (s *Session) Tag() string { return s.dialog.LocalTag }

// Done implements Line.
func (s *Session) Done() <-chan struct{} { return s.done }

// Run answers the INVITE, runs a dialogue once the call is established, and hangs up.
// It returns why the call ended.
func (s *Session) Run(invite dialog.Request, dialogue func(Call)) string {
	defer s.socket.Close()
	s.mu.Lock()
	if s.ended != "" {
		invite.Reply(503)
	} else if !s.negotiate(invite) {
		s.end("the INVITE was refused", false)
	}
	s.mu.Unlock()

	var wg sync.WaitGroup
	select {
	case <-s.established:
		wg.Go(func() { s.run(s.done) })
		wg.Go(s.supervise)
		dialogue(Call{s})
	case <-s.done:
	}
	s.Hangup("the dialogue has ended")
	wg.Wait()
	select {
	case <-s.released:
	case <-time.After(byeTimeout):
	}
	return s.ended
}

// Hangup ends the call with a BYE, unless it has ended.
func (s *Session) Hangup(cause string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.end(cause, s.sdp.sent != nil)
}

func (s *Session) end(cause string, bye bool) {
	if s.ended != "" {
		return
	}
	s.ended, s.pending = cause, nil
	close(s.done)
	if !bye {
		close(s.released)
		return
	}
	release := sync.OnceFunc(func() { close(s.released) })
	s.endpoint.Send(s.request("BYE"), func(r dialog.Response) {
		if r.Status() >= 200 {
			release()
		}
	})
}

func (s *Session) request(method string) *sipmsg.Message {
	return s.endpoint.Account.Request(&s.dialog, method)
}

// Handle answers a request inside the dialog.
func (s *Session) Handle(r dialog.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.dialog.Matches(r.Message) || s.ended != "" && r.Method() != "BYE" {
		r.Reply(481)
		return
	}
	s.active = time.Now()
	switch r.Method() {
	case "ACK":
		s.acknowledge(r)
	case "BYE":
		r.Reply(200)
		s.end("the caller hung up", false)
	case "INVITE", "UPDATE":
		s.renegotiate(r)
	case "INFO":
		if key, known := infoKey(r.Message); known {
			s.pressByInfo(key)
			r.Reply(200)
		} else {
			r.Reply(415)
		}
	case "NOTIFY":
		s.notified(r)
	case "OPTIONS":
		r.Reply(200)
	default:
		refusal := r.Response(405, "", "")
		refusal.Add(sipmsg.Allow, Methods)
		r.Respond(refusal)
	}
}

func (s *Session) renegotiate(r dialog.Request) {
	negotiates := r.Method() == "INVITE" || sdp.Body(r.Message) != nil
	switch {
	case !s.dialog.InOrder(r.Message):
		r.Reply(500)
	case negotiates && (s.timer.inviting || s.pending != nil && s.pending.offered):
		r.Reply(491)
	default:
		s.negotiate(r)
	}
}

// negotiate responds to an INVITE or UPDATE, and reports whether with a 200.
func (s *Session) negotiate(r dialog.Request) bool {
	if refusal := refuse(r.Message); refusal != nil {
		r.Respond(refusal)
		return false
	}
	ok, remote := r.Response(200, "", s.dialog.LocalTag), sdp.Body(r.Message)
	if remote != nil {
		answer, media, err := s.sdp.answer(remote)
		if err != nil {
			refusal := r.Response(488, "", "")
			refusal.Add(sipmsg.Warning, "305 bellwether "+sipmsg.Quote(err.Error()))
			r.Respond(refusal)
			return false
		}
		s.configure(media, sdp.Source(r.Message))
		ok.SetBody(sdp.ContentType, answer)
	} else if r.Method() == "INVITE" {
		ok.SetBody(sdp.ContentType, s.sdp.offer())
	}
	s.dialog.Refresh(r.Message)
	s.timer.accept(r.Message, ok)
	ok.Add(sipmsg.Contact, s.endpoint.Account.Contact(sipmsg.UDP))
	ok.Add(sipmsg.Allow, Methods)
	ok.Add(sipmsg.Supported, "timer")
	r.Respond(ok)
	if r.Method() == "INVITE" {
		cseq, _ := r.CSeq()
		s.pending = &accepted{cseq: cseq, offered: remote == nil}
		s.retransmit(s.pending, func() { r.Respond(ok) }, t1, ackTimeout)
	}
	return true
}

// refuse returns the response to an INVITE or UPDATE that demands too much, or nil.
func refuse(m *sipmsg.Message) *sipmsg.Message {
	for option := range m.Elements(sipmsg.Require) {
		if !strings.EqualFold(option, "timer") {
			refusal := m.Response(420, "", "")
			refusal.Add(sipmsg.Unsupported, option)
			return refusal
		}
	}
	if m.ToTag() == "" && dialog.Contact(m) == "" {
		return m.Response(400, "Missing Contact", "")
	}
	if interval, _ := sessionExpires(m); interval > 0 && interval < minInterval && supportsTimer(m) {
		refusal := m.Response(422, "", "")
		refusal.AddNamed("Min-SE", wholeSeconds(minInterval))
		return refusal
	}
	return nil
}

// retransmit sends a 2xx again until its ACK comes (RFC 3261 §13.3.1.4).
func (s *Session) retransmit(a *accepted, respond func(), interval, left time.Duration) {
	time.AfterFunc(min(interval, left), func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		switch {
		case s.pending != a:
		case left <= interval:
			s.end("no ACK", true)
		default:
			respond()
			s.retransmit(a, respond, min(2*interval, t2), left-interval)
		}
	})
}

func (s *Session) acknowledge(r dialog.Request) {
	a := s.pending
	if cseq, _ := r.CSeq(); a == nil || cseq != a.cseq {
		return
	}
	if s.pending = nil; a.offered && !s.acceptAnswer(r.Message) {
		return
	}
	select {
	case <-s.established:
	default:
		close(s.established)
	}
}

// acceptAnswer applies the answer in a message, or ends the call.
func (s *Session) acceptAnswer(m *sipmsg.Message) bool {
	media, err := s.sdp.accept(sdp.Body(m))
	if err != nil {
		s.end("the answer is not usable: "+err.Error(), true)
		return false
	}
	s.configure(media, sdp.Source(m))
	return true
}
