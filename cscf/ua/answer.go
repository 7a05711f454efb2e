package ua

import (
	"errors"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/ua/dialog"
)

// success is a 2xx that is retransmitted until its ACK (RFC 3261 §13.3.1.4).
type success struct {
	cseq    uint32
	offered bool // the ACK has the answer
	timer   Timeout
}

// receiveOffer answers a re-INVITE or an UPDATE.
func (s *Session) receiveOffer(r dialog.Request, d *dialog.Dialog) {
	offer, invite := descriptionOf(r.Message, r.Source), r.Method() == "INVITE"
	ok := s.newResponse(r.Message, 200)
	if invite || offer.SDP != nil {
		if s.glare(r) {
			r.Reply(491)
			return
		}
		if refusal := s.describe(r, ok); refusal != nil {
			r.Respond(refusal)
			return
		}
		if e := s.earlyOf(r.FromTag()); e != nil {
			e.remote, e.updated = offer, true
		}
	}
	if d.Refresh(r.Message); s.state.Phase != Early && d == &s.state.Dialog {
		s.state.Timer.Accept(r.Message, ok)
		s.restartTimer()
	}
	identified := s.identify(r.Message, d)
	if invite && s.state.Phase == Established { // after a 100 the peer only waits
		s.state.Success = ok.Bytes()
	}
	if s.save(); invite {
		s.respondUntilACK(r.Respond, ok, offer.SDP == nil)
	} else {
		r.Respond(ok)
	}
	if identified && s.cfg.Identified != nil {
		s.cfg.Identified(r.Message)
	}
	if offer.SDP != nil {
		call(s.cfg.Negotiated)
	}
}

// glare reports whether a request cannot begin a negotiation now (RFC 3261 §14.2, RFC 3311 §5.2).
func (s *Session) glare(r dialog.Request) bool {
	invite := r.Method() == "INVITE"
	if e := s.earlyOf(r.FromTag()); e != nil {
		return invite || e.remote.SDP == nil || s.state.Phase != Early
	}
	if s.incoming != nil {
		return invite || !s.incoming.agreed
	}
	return s.offering || s.unacknowledged != nil && s.unacknowledged.offered || s.state.Caller && s.state.Phase == Answered
}

// describe gives a response the answer to the request's offer, or else an offer. It returns the
// refusal if there is none.
func (s *Session) describe(r dialog.Request, response *sipmsg.Message) (refusal *sipmsg.Message) {
	var local []byte
	var err error
	if offer := descriptionOf(r.Message, r.Source); offer.SDP != nil {
		local, err = s.cfg.Media.Answer(offer)
	} else {
		local, err = s.cfg.Media.Offer()
	}
	switch {
	case errors.Is(err, ErrPending):
		refusal = r.Response(491, "", s.state.Dialog.LocalTag)
	case err != nil:
		refusal = r.Response(488, phraseOf(err), s.state.Dialog.LocalTag)
		refusal.Add(sipmsg.Warning, "305 bellwether "+sipmsg.Quote(err.Error()))
	default:
		s.local = local
		response.SetBody(sdp.ContentType, local)
	}
	return refusal
}

func (s *Session) respondUntilACK(respond func(*sipmsg.Message), ok *sipmsg.Message, offered bool) {
	s.stopResponding()
	u := &success{offered: offered}
	u.cseq, _ = ok.CSeq()
	s.unacknowledged = u
	u.timer.retransmit(s.cfg.Transport, t1, transactionTimeout, func() { respond(ok) }, func() {
		s.end(End{Cause: NoACK, Status: 408})
		s.acknowledged()
	})
	respond(ok)
}

func (s *Session) stopResponding() {
	if s.unacknowledged != nil {
		s.unacknowledged.timer.Stop()
		s.unacknowledged = nil
	}
}

func (s *Session) receiveACK(r dialog.Request) {
	u, answer := s.unacknowledged, descriptionOf(r.Message, r.Source)
	if cseq, _ := r.CSeq(); u == nil || cseq != u.cseq {
		return
	}
	switch {
	case !u.offered:
	case s.state.Phase == Answered:
		s.setAnswer(answer)
	case s.state.Phase == Established && answer.SDP != nil && s.setAnswer(answer): // some phones refresh without any SDP
		s.save()
		call(s.cfg.Negotiated)
	}
	s.acknowledged()
}

// acknowledged goes on with what has waited for an ACK.
func (s *Session) acknowledged() {
	switch s.stopResponding(); {
	case s.byeDue:
		s.byeDue = false
		s.bye(&s.state.Dialog)
	case s.state.Phase == Answered:
		s.establish()
	default:
		s.state.Success = nil
		s.save()
		s.sendDue()
	}
}

func (s *Session) establish() {
	s.state.Phase, s.state.Success, s.state.LateOffer = Established, nil, false
	s.save()
	call(s.cfg.Established)
	s.sendDue()
}

// setAnswer applies an answer, or ends the session.
func (s *Session) setAnswer(answer Description) bool {
	err := s.cfg.Media.SetAnswer(answer)
	if err != nil {
		s.end(End{BadAnswer, 488, err.Error()})
	}
	return err == nil
}
