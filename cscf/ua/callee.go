package ua

import (
	"strings"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/ua/dialog"
)

// incoming is the peer's first INVITE, until its final response.
type incoming struct {
	dialog.Request
	rseq      uint32  // of the last reliable provisional response
	prack     Timeout // runs until its PRACK
	agreed    bool    // offer and answer were exchanged reliably
	answerDue bool    // Answer waits for the PRACK
}

// Receive begins the session of an INVITE; Progress, Answer or Hangup follows, the last also
// after a CANCEL. It reports false if it has refused the INVITE, and the session has ended.
func (s *Session) Receive(invite dialog.Request) bool {
	via, _ := invite.TopVia()
	s.state.Dialog, s.state.Branch = dialog.Accept(invite.Message), strings.Clone(via.Branch())
	from, _ := invite.From()
	s.incoming, s.state.Party = &incoming{Request: invite}, partyAt(from).after(invite.Message, &s.state.Dialog)
	refusal := s.refusal(invite.Message)
	if s.state.Dialog.Target == "" {
		refusal = invite.Response(400, "Missing Contact", s.state.Dialog.LocalTag)
	}
	if refusal != nil {
		s.refuse(refusal)
	}
	return refusal == nil
}

func (s *Session) refuse(refusal *sipmsg.Message) {
	in := s.incoming
	s.incoming = nil
	in.prack.Stop()
	in.Respond(refusal)
	s.end(End{Refused, refusal.Status(), refusal.Reason()})
}

// describeFirst gives a response to the first INVITE its SDP, or refuses the INVITE.
func (s *Session) describeFirst(m *sipmsg.Message) bool {
	switch in := s.incoming; {
	case in.agreed:
	case s.local != nil:
		m.SetBody(sdp.ContentType, s.local)
	default:
		if refusal := s.describe(in.Request, m); refusal != nil {
			s.refuse(refusal)
			return false
		}
	}
	return true
}

// Answer sends the callee's 2xx, or refuses an offer that Media does not take.
func (s *Session) Answer() {
	in := s.incoming
	if in == nil {
		return
	}
	if in.answerDue = in.prack.Running(); in.answerDue {
		return
	}
	ok := s.newResponse(in.Message, 200)
	if !s.describeFirst(ok) {
		return
	}
	s.state.Timer.Accept(in.Message, ok)
	s.restartTimer()
	s.incoming, s.state.Phase = nil, Answered
	s.state.Success, s.state.LateOffer = ok.Bytes(), !in.agreed && sdp.Body(in.Message) == nil
	s.save()
	s.respondUntilACK(in.Respond, ok, s.state.LateOffer)
}

// restoreSuccess repeats the 2xx of a predecessor. That may have had the ACK, and then the
// caller need not send another; the re-INVITE shows whether it has the dialog.
func (s *Session) restoreSuccess() {
	u := &success{offered: s.state.LateOffer}
	s.unacknowledged = u
	send := func() {}
	if ok, err := sipmsg.Parse(s.state.Success); err == nil {
		u.cseq, _ = ok.CSeq()
		send = func() { s.cfg.Transport.Send(ok, nil) }
	}
	u.timer.retransmit(s.cfg.Transport, t1, t2, send, s.acknowledged)
	send()
}

func (s *Session) isFirstInvite(m *sipmsg.Message) bool {
	if s.state.Caller || m.Method() != "INVITE" || m.ToTag() != "" {
		return false
	}
	via, _ := m.TopVia()
	return m.CallID() == s.state.Dialog.CallID && m.FromTag() == s.state.Dialog.RemoteTag && via.Branch() == s.state.Branch
}

// repeatSuccess answers a first INVITE whose transaction was a predecessor's.
func (s *Session) repeatSuccess(r dialog.Request) {
	switch ok, err := sipmsg.Parse(s.state.Success); {
	case s.state.Phase == Established: // only a proxy still waits
		r.Respond(s.newResponse(r.Message, 200))
	case err == nil:
		r.Respond(ok)
	default:
		r.Reply(482)
	}
}
