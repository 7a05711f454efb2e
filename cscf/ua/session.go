package ua

import (
	"slices"
	"strings"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

// cseqJump is added to the CSeq of a restored dialog, to pass the requests that were sent and
// not yet saved.
const cseqJump = 100

// Session is one INVITE session. It is not safe for concurrent use.
type Session struct {
	cfg   Config
	state State

	outgoing *outgoing // nil unless Dial began the session
	incoming *incoming // nil unless a received INVITE waits for its final response
	negotiation

	byeDue bool // the BYE waits for the ACK (RFC 3261 §15)
	byes   int  // in progress
	closed bool // Config.Closed was called

	messagesOutside bool // see Message

	expiry, refresh, referral Timeout
}

// New returns a session that Dial, Receive or Restore begins.
func New(cfg Config) *Session { return &Session{cfg: cfg} }

// Phase returns the progress of the session.
func (s *Session) Phase() Phase { return s.state.Phase }

// State returns the stored form.
func (s *Session) State() State {
	st := s.state
	if st.Phase == Answered && s.outgoing != nil {
		st.Dialog.CSeq, _ = s.outgoing.invite.CSeq() // for the ACK; cseqJump passes the PRACKs
	}
	return st
}

// Restore continues a session that was answered, as after a failover. It repeats the 2xx, ACK,
// NOTIFY or BYE that may not have left. Reinvite then tells the peer the new media address.
func (s *Session) Restore(st State) {
	s.state, s.restored = st, true
	s.state.Dialog.CSeq += cseqJump
	switch {
	case st.Phase == Early, st.Phase >= Ended:
		s.state.Phase = Ended
		s.bye(&s.state.Dialog)
		return
	case st.Phase == Answered && st.Caller:
		s.state.Phase, s.state.ACKs = Established, []uint32{st.Dialog.CSeq}
	case st.Phase == Answered, st.Success != nil:
		s.restoreSuccess()
	}
	if st.Inviting != 0 {
		s.state.ACKs, s.state.Inviting = append(slices.Clip(s.state.ACKs), st.Inviting), 0
	}
	s.repeatACKs()
	if st.Referring {
		s.awaitReferral()
	}
	if st.NotifyDue.Status != 0 {
		s.cfg.Transport.After(0, s.repeatNotify) // which saves, and the owner is not restored yet
	}
	s.restartTimer()
}

// repeatACKs stands in for the retransmissions of a predecessor, to whose address the peer may repeat
// its 2xx. Without the ACK a peer refuses further offers, or hangs up after 64 × T1.
func (s *Session) repeatACKs() {
	for _, cseq := range s.state.ACKs {
		s.cfg.Transport.Send(s.cfg.Account.ACK(&s.state.Dialog, cseq), nil)
	}
}

// Matches reports whether a request belongs to the session. So does its first INVITE, which
// may be retransmitted to a successor.
func (s *Session) Matches(request *sipmsg.Message) bool {
	return s.dialogOf(request) != nil || s.isFirstInvite(request)
}

func (s *Session) dialogOf(request *sipmsg.Message) *dialog.Dialog {
	d := &s.state.Dialog
	if e := s.earlyOf(request.FromTag()); e != nil {
		d = &e.dialog
	} else if s.outgoing != nil && !s.outgoing.answered {
		return nil
	}
	if !d.Matches(request) {
		return nil
	}
	return d
}

// Handle answers a request.
func (s *Session) Handle(r dialog.Request) {
	d, method := s.dialogOf(r.Message), r.Method()
	switch {
	case s.isFirstInvite(r.Message):
		s.repeatSuccess(r)
	case d == nil, method == "CANCEL":
		r.Reply(481)
	case method == "ACK":
		s.receiveACK(r)
	case method == "BYE": // neither it nor OPTIONS need be in order: a proxy sends them in the peer's name
		s.receiveBye(r, d)
	case s.state.Phase == Ended:
		r.Reply(481)
	case method == "OPTIONS":
		r.Reply(200)
	case !d.InOrder(r.Message):
		r.Reply(500)
	default:
		s.dispatch(r, d)
	}
}

func (s *Session) dispatch(r dialog.Request, d *dialog.Dialog) {
	switch method, refusal := r.Method(), s.refusal(r.Message); {
	case refusal != nil:
		r.Respond(refusal)
	case method == "INVITE", method == "UPDATE":
		s.receiveOffer(r, d)
	case method == "PRACK":
		s.receivePRACK(r)
	case method == "REFER":
		s.receiveRefer(r)
	case method == "NOTIFY":
		s.receiveNotify(r)
	default:
		s.cfg.Request(r)
	}
}

func (s *Session) allow() string {
	methods := "INVITE, ACK, CANCEL, BYE, OPTIONS, PRACK, UPDATE, NOTIFY"
	if s.cfg.Refer != nil {
		methods += ", REFER"
	}
	if s.cfg.Request != nil && s.cfg.Allow != "" {
		methods += ", " + s.cfg.Allow
	}
	return methods
}

func (s *Session) supported() string {
	return strings.TrimSuffix("timer, 100rel, "+s.cfg.Supported, ", ")
}

// refusal returns the response to a request that demands too much (RFC 3261 §8.2), or nil.
func (s *Session) refusal(request *sipmsg.Message) *sipmsg.Message {
	refuse := func(status int, name, value string) *sipmsg.Message {
		m := request.Response(status, "", s.state.Dialog.LocalTag)
		m.AddNamed(name, value)
		return m
	}
	// RFC 4488 lets the recipient of a REFER keep the subscription.
	unsupported := slices.DeleteFunc(slices.Collect(request.Elements(sipmsg.Require)), func(option string) bool {
		return contains(sipmsg.SplitElements(s.supported()+", norefersub"), option)
	})
	interval, _ := SessionExpires(request)
	switch method := request.Method(); {
	case !slices.Contains(strings.Split(s.allow(), ", "), method):
		return refuse(405, "Allow", s.allow())
	case len(unsupported) > 0:
		return refuse(420, "Unsupported", strings.Join(unsupported, ", "))
	case method != "INVITE" && method != "UPDATE":
	case hasUnknownBody(request):
		return refuse(415, "Accept", "application/sdp, multipart/mixed")
	case interval > 0 && interval < MinInterval && Supports(request, "timer"):
		return refuse(422, minSE, wholeSeconds(MinInterval))
	}
	return nil
}

// Send sends a request inside the dialog, such as INFO or MESSAGE, which edit completes. done,
// unless nil, gets the final response. Before the answer, a caller uses the dialog of the early media.
func (s *Session) Send(method string, edit func(*sipmsg.Message), done func(dialog.Response)) {
	d := &s.state.Dialog
	if o := s.outgoing; o != nil && !o.answered && o.answer.SDP != nil {
		if e := o.early[o.answer.Message.ToTag()]; e != nil {
			d = &e.dialog
		}
	}
	s.sendIn(d, method, edit, done)
}

func (s *Session) sendIn(d *dialog.Dialog, method string, edit func(*sipmsg.Message), done func(dialog.Response)) {
	m := s.newRequest(d, method)
	edit(m)
	s.exchange(d, m, 0, func(_ *sipmsg.Message, r dialog.Response) { tell(done, r) })
}

func (s *Session) newRequest(d *dialog.Dialog, method string) *sipmsg.Message {
	m := s.cfg.Account.Request(d, method)
	if method == "INVITE" || method == "UPDATE" {
		m.Add(sipmsg.Allow, s.allow())
		m.Add(sipmsg.Supported, s.supported())
		s.state.Timer.request(m)
	}
	tell(s.cfg.Edit, m)
	return m
}

// newResponse returns a response that forms a dialog or refreshes its target.
func (s *Session) newResponse(request *sipmsg.Message, status int) *sipmsg.Message {
	d := &s.state.Dialog
	m := d.Response(request, status, "", s.cfg.Account.ContactIn(d))
	m.Add(sipmsg.Allow, s.allow())
	m.Add(sipmsg.Supported, s.supported())
	tell(s.cfg.Edit, m)
	return m
}

// exchange sends a request inside a dialog, and answers its challenges and reliable provisional
// responses. done gets the request as it was last sent and the final response; for an INVITE each 2xx.
func (s *Session) exchange(d *dialog.Dialog, m *sipmsg.Message, challenges int, done func(*sipmsg.Message, dialog.Response)) {
	if d == &s.state.Dialog {
		if m.Method() == "INVITE" {
			s.state.Inviting, _ = m.CSeq()
		}
		s.save() // for the CSeq
	}
	var reliable Provisionals
	s.cfg.Transport.Send(m, func(r dialog.Response) {
		if r.Status() < 200 {
			if m.Method() == "INVITE" && s.prack(d, &reliable, r) {
				s.earlyAnswer = descriptionOf(r.Message, r.Source).or(s.earlyAnswer)
			}
		} else if again := s.cfg.Account.Authorize(d, m, r.Message); again != nil && challenges < dialog.MaxChallenges {
			s.exchange(d, again, challenges+1, done)
		} else {
			done(m, r)
		}
	})
}

func (s *Session) save() {
	if s.cfg.Save != nil && (s.state.Phase == Answered || s.state.Phase == Established) {
		s.cfg.Save(nil)
	}
}

// Hangup ends the session in any phase: by CANCEL, a refusal or BYE.
func (s *Session) Hangup() { s.end(End{}) }

// end ends the session, and tells the owner of a cause before the peer.
func (s *Session) end(e End) {
	phase := s.state.Phase
	if phase == Ended {
		return
	}
	s.state.Phase = Ended
	for _, t := range []*Timeout{&s.expiry, &s.refresh, &s.referral, &s.backoff} {
		t.Stop()
	}
	if s.byeDue = phase == Answered && s.unacknowledged != nil && e.Cause == ""; !s.byeDue {
		s.stopResponding()
	}
	if e.Cause != "" {
		tell(s.cfg.Ended, e)
	}
	switch {
	case s.incoming != nil && e.Cause == PeerLeft:
		s.refuse(s.incoming.Response(487, "", s.state.Dialog.LocalTag))
	case s.incoming != nil:
		s.refuse(s.incoming.Response(max(e.Status, 480), "", s.state.Dialog.LocalTag))
	case s.outgoing != nil && phase == Early:
		s.cancel()
	case s.outgoing != nil && phase == Answered:
		s.acknowledge(&s.state.Dialog)
	}
	if phase != Early && e.Cause != PeerLeft && !s.byeDue {
		s.bye(&s.state.Dialog)
	}
	s.checkClosed()
}

func (s *Session) receiveBye(r dialog.Request, d *dialog.Dialog) {
	r.Reply(200)
	if d != &s.state.Dialog { // an early dialog; the INVITE's final response decides
		return
	}
	s.byeDue = false
	s.stopResponding()
	s.end(End{Cause: PeerLeft, Status: 200})
	s.checkClosed()
}

func (s *Session) bye(d *dialog.Dialog) {
	s.byes++
	s.exchange(d, s.newRequest(d, "BYE"), 0, func(*sipmsg.Message, dialog.Response) {
		s.byes--
		s.checkClosed()
	})
}

// Closed reports whether the session has ended, and so have its first INVITE and its BYE.
func (s *Session) Closed() bool {
	return s.state.Phase == Ended && s.byes == 0 && !s.byeDue && (s.outgoing == nil || !s.outgoing.pending)
}

func (s *Session) checkClosed() {
	if s.Closed() && !s.closed {
		s.closed = true
		call(s.cfg.Closed)
	}
}

func call(fn func()) {
	if fn != nil {
		fn()
	}
}

func tell[T any](fn func(T), value T) {
	if fn != nil {
		fn(value)
	}
}
