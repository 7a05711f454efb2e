package ivr

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	mathrand "math/rand/v2"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/codec"
	"bellwether/media/stream"
	"bellwether/media/stream/udp"
)

// Host is the server's name in SIP. It has no address: only its proxies reach it.
const Host = "media.invalid"

const (
	rtpTimeout  = time.Minute
	holdTimeout = 10 * time.Minute
	maxDuration = 4 * time.Hour   // of a call
	byeTimeout  = 2 * time.Second // how long Run waits for the response
	clockSkew   = 2 * time.Second // by which a successor's clock may be behind
)

// Endpoint is what the sessions of a server share.
type Endpoint struct {
	Context     context.Context // that of Line
	Domain      string
	RecordRoute string  // if not "", responses have it, and assert the service's identity
	Records     Records // nil: calls end with the server
	Log         *slog.Logger

	Listen       func(udp.Handler) (Socket, error)
	Public       netip.Addr // in SDP
	Destinations stream.Destinations
	Serving      func() bool // whether RTP may be sent

	Codecs   *codec.Budget
	Wideband func(Service) bool // whether G.722 is better for it than G.711; may be nil

	Follow func(Transfer) // takes a caller's REFER, and does not block; nil: that is refused
}

// Shard runs the SIP events of a call, one at a time.
type Shard interface {
	ua.Transport
	// Post runs fn in the shard. It is safe from any goroutine.
	Post(fn func())
	// Hold is that of transaction.Layer.
	Hold(callID string) (release func(error))
}

// Service is what the first INVITE has asked for. It is stored.
type Service struct {
	URI      string `cbor:"1,keyasint"`
	Asserted string `cbor:"2,keyasint,omitempty"` // the caller's identity, if the proxy states one
	From     string `cbor:"3,keyasint,omitempty"` // for display
	Number   string `cbor:"4,keyasint,omitempty"` // to be spoken
	Full     bool   `cbor:"5,keyasint,omitempty"` // it is a mailbox that turns the caller away
}

// Session is the Line of an INVITE. Answer, Dial or Resume comes first, and then Run. The
// methods that take a Shard or a SIP message are called in the shard.
type Session struct {
	*rtpSession
	endpoint  *Endpoint
	key       string // of its record
	first     record // as it was answered or inherited
	call      context.Context
	end       context.CancelCauseFunc
	connected chan struct{} // closed when the caller has our media address
	closed    chan struct{} // closed when a BYE was received or answered
	referred  chan error    // capacity 1
	shard     Shard
	remoteTag atomic.Pointer[string] // once the INVITE of Dial is answered

	// Of the dialogue's goroutine.
	inherited []byte   // audio
	replaced  *Session // until this one is connected
	referring bool     // a predecessor has sent the REFER of the next Transfer

	// Of the shard.
	sip      *ua.Session
	sdp      negotiation
	record   record
	segments []int     // the offsets of those in the records
	recorded int       // samples
	active   time.Time // of the last request
	began    time.Time // of the call, with a monotonic reading
	deleted  bool

	servedUser string    // of the last request
	transfer   *Transfer // that Dial follows
	result     chan int  // of the caller's REFER
	unanswered bool      // a predecessor has dialled, and the 2xx may yet come
}

// NewSession returns the session for an INVITE.
func (e *Endpoint) NewSession(service Service) *Session {
	return e.newSession(recordPrefix+strings.ToLower(rand.Text()[:16]), record{Service: service, Began: time.Now().Unix(), Frame: mathrand.Uint32() &^ 0x8000})
}

func (e *Endpoint) newSession(key string, r record) *Session {
	s := &Session{
		rtpSession: newRTPSession(e.Destinations), endpoint: e, key: key, first: r, record: r, referring: r.SIP.Referring,
		connected: make(chan struct{}), closed: make(chan struct{}), referred: make(chan error, 1),
	}
	s.call, s.end = context.WithCancelCause(e.Context)
	return s
}

// Replace has another session end once this one is connected (RFC 3891). It comes before Answer.
func (s *Session) Replace(other *Session) { s.replaced, s.record.Replaces = other, other.key }

// Answer answers the INVITE, or refuses it and ends the call.
func (s *Session) Answer(shard Shard, invite dialog.Request) {
	if s.attach(shard, false); s.socket == nil {
		invite.Reply(503)
		s.Hangup("no RTP port")
		close(s.closed)
		s.sip = nil
	} else if s.sip.Receive(invite) {
		s.answerFirst(invite.Message)
		s.first.SIP = s.sip.State()
	}
}

// Resume continues an inherited call, and offers the caller this server's media address. It
// reports false if the session has begun already.
func (s *Session) Resume(shard Shard) bool {
	switch {
	case s.shard != nil:
		return false
	case s.record.PeerLeft:
		s.shard = shard
		s.Hangup(string(ua.PeerLeft))
		close(s.closed)
		return true
	}
	s.listening = len(s.inherited) > 0 // RTP may be faster than the answer
	s.attach(shard, true)
	s.sdp.restore(s.record.Media)
	if s.unanswered = s.record.rings(); s.unanswered {
		return true
	}
	if s.sip.Restore(s.record.SIP); s.sip.Phase() == ua.Ended {
		s.Hangup("the predecessor has hung up")
	}
	s.resumeTransfer()
	s.sip.Reinvite()
	return true
}

// attach opens the RTP socket, and makes the SIP session.
func (s *Session) attach(shard Shard, resumed bool) {
	var local netip.AddrPort
	if socket, err := s.endpoint.Listen(s.receive); err != nil {
		s.endpoint.Log.Error("the media server cannot serve a call", "err", err)
	} else {
		s.socket, local = socket, netip.AddrPortFrom(s.endpoint.Public, socket.Addr().Port())
	}
	s.shard, s.sdp, s.active = shard, newNegotiation(local, s.configure), time.Now()
	s.sdp.share.Budget, s.sdp.wideband = s.endpoint.Codecs, s.endpoint.Wideband != nil && s.endpoint.Wideband(s.Service())
	// Numbers follow the clock, since some phones drop a new source whose numbers step back.
	s.record.Frame += uint32(clockSkew / frameTime)
	age := time.Since(time.Unix(s.record.Began, 0))
	s.startAt(s.record.Frame + uint32(age/frameTime))
	if age < 0 || age > maxDuration+time.Minute { // no call is that old: the predecessor's clock differs
		age = 0
	}
	s.began = time.Now().Add(-age)
	connect := sync.OnceFunc(func() { close(s.connected) })
	cfg := ua.Config{
		Account: dialog.Account{Transport: sipmsg.UDP, Pinned: true}, Transport: shard, Media: &s.sdp, Allow: "INFO", Supported: "replaces, " + precondition,
		Save: func(func()) { s.save() }, Edit: s.edit, Request: s.info, Referred: s.transferred, Ended: s.ended,
		Closed: func() { close(s.closed) },
	}
	cfg.Negotiated = func() {
		if s.sip.Phase() != ua.Early {
			connect()
		}
	}
	if !resumed {
		cfg.Established = func() {
			s.established()
			connect()
		}
	}
	if s.endpoint.Follow != nil {
		cfg.Refer = s.receiveRefer
	}
	s.sip = ua.New(cfg)
}

func (s *Session) edit(m *sipmsg.Message) {
	if _, has := m.Value(sipmsg.Contact); has {
		m.Set(sipmsg.Contact, "<sip:media@"+Host+">"+actor(s.record.Service))
	}
	if m.Method() == "BYE" && s.sdp.lacksAMR() {
		m.Add(sipmsg.ReasonHeader, release.NoAMR)
	}
	if cause := context.Cause(s.call); m.Method() == "BYE" && cause != nil && cause.Error() == api.MessageNotSaved {
		m.Add(sipmsg.ReasonHeader, api.MessageNotSaved) // for the call record
	}
	if m.Status() == 183 {
		m.Add(sipmsg.Require, precondition)
	}
	if route := s.endpoint.RecordRoute; route != "" && s.sip.Phase() == ua.Early {
		service, _ := sipmsg.ParseURI(s.record.Service.URI)
		m.Push(sipmsg.RecordRoute, route)
		m.Set(sipmsg.PAssertedIdentity, "<"+service.AOR()+">") // for the call record
	}
	if s.transfer != nil && m.IsRequest() && m.ToTag() == "" {
		s.transfer.introduce(m)
	}
}

func (s *Session) ended(e ua.End) {
	s.transfer.Report(max(e.Status, 400))
	if s.record.PeerLeft = e.Cause == ua.PeerLeft; e.Cause != ua.Refused {
		s.save()
	}
	if e.Cause != ua.PeerLeft && s.sdp.lacksAMR() {
		s.endpoint.Log.Info("end a call", "call", release.Listed(s.ID().CallID), "cause", release.NoAMR)
		s.Hangup(release.NoAMR)
		return
	}
	s.Hangup(string(e.Cause))
}

func (s *Session) info(r dialog.Request) {
	if key, known := infoKey(r.Message); known {
		s.pressByInfo(key)
		r.Reply(200)
	} else {
		r.Reply(415)
	}
}

// Handle answers a request, and reports false for one of another session.
func (s *Session) Handle(r dialog.Request) bool {
	if s.sip == nil || !s.sip.Matches(r.Message) {
		return false
	}
	s.active = time.Now()
	s.servedUser, _ = r.Value(sipmsg.PServedUser)
	if s.sip.Handle(r); s.sip.Phase() == ua.Early && !s.sdp.unmet && s.transfer == nil {
		s.sip.Answer()
	}
	return true
}

// Stray takes a 2xx to an INVITE that has no transaction.
func (s *Session) Stray(m *sipmsg.Message) {
	switch {
	case s.sip == nil || m.FromTag() != s.ID().ToTag:
	case s.unanswered && s.call.Err() == nil:
		s.adopt(m)
	default:
		s.sip.Stray(m)
	}
}

// ID names the dialog.
func (s *Session) ID() ua.Replaces {
	d := &s.first.SIP.Dialog
	id := ua.Replaces{CallID: d.CallID, ToTag: d.LocalTag, FromTag: d.RemoteTag}
	if tag := s.remoteTag.Load(); tag != nil {
		id.FromTag = *tag
	}
	return id
}

// Service returns what the caller has asked for.
func (s *Session) Service() Service { return s.first.Service }

// Done implements Line.
func (s *Session) Done() <-chan struct{} { return s.call.Done() }

// Context implements Line.
func (s *Session) Context() context.Context { return s.endpoint.Context }

// Hangup implements Line. It is safe from any goroutine.
func (s *Session) Hangup(cause string) { s.end(errors.New(cause)) }

// post runs fn in the shard, unless the server has given the call up by then.
func (s *Session) post(fn func()) {
	s.shard.Post(func() {
		if s.Context().Err() == nil {
			fn()
		}
	})
}

// Run runs a dialogue once the call is connected, hangs up, and deletes the call's records. An
// inherited dialogue runs also if the call has ended. Run returns why the call ended.
func (s *Session) Run(dialogue func(Call)) string {
	var wg sync.WaitGroup
	wg.Go(s.supervise)
	select {
	case <-s.connected:
		if s.replaced != nil {
			s.replaced.Hangup("the call was replaced")
			s.replaced = nil
		}
		wg.Go(func() { s.run(s.Done(), s.endpoint.Serving) })
		dialogue(Call{Line: s})
	case <-s.Done():
		if s.first.Dialogue != "" {
			dialogue(Call{Line: s})
		}
	}
	s.Hangup("the dialogue has ended")
	s.transfer.Report(408)
	wg.Wait()
	s.sdp.share.Close()
	s.post(s.delete)
	return context.Cause(s.call).Error()
}

// supervise ends a call whose caller is gone, and releases one that has ended.
func (s *Session) supervise() {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for s.call.Err() == nil {
		select {
		case <-s.Done():
		case <-ticker.C:
			s.post(s.check)
		}
	}
	if s.socket != nil {
		s.socket.Close()
	}
	s.post(func() {
		if s.sip != nil && s.sip.Phase() != ua.Ended {
			s.sip.Hangup()
			s.save()
		}
	})
	select {
	case <-s.closed:
	case <-s.Context().Done():
	case <-time.After(byeTimeout):
	}
}

func (s *Session) check() {
	heard, held := s.activity()
	timeout := rtpTimeout
	if held || s.sip.Referring() || s.record.Referral != nil {
		timeout = holdTimeout
	}
	switch {
	case min(time.Since(heard), time.Since(s.active)) >= timeout:
		s.Hangup("no RTP")
	case time.Since(s.began) >= maxDuration:
		s.Hangup("the call has lasted too long")
	}
}
