package ua

import (
	"errors"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/ua/dialog"
)

// maxReinvites is how often new media is refused before the session is given up.
const maxReinvites = 6

// GlareDelay is the wait after a 491. It is longer for the caller, who has chosen the Call-ID
// (RFC 3261 §14.1).
func GlareDelay(caller bool) time.Duration {
	if caller {
		return 2100 * time.Millisecond
	}
	return t1
}

// DialogGone reports whether the status of a request inside a dialog ends it (RFC 3261 §12.2.1.2).
func DialogGone(status int) bool { return status == 408 || status == 481 }

// negotiation is the state of offer and answer.
type negotiation struct {
	local          []byte   // our last description
	unacknowledged *success // to the peer's INVITE

	offerDue, refreshDue bool
	offering             bool        // our re-INVITE is in progress
	earlyAnswer          Description // to it, in a reliable provisional response
	failures             int         // in a row, but for glare
	deferred             time.Duration
	restored             bool // and no offer has been accepted since
	backoff              Timeout
}

// Reinvite sends a new offer, as soon as no other one is open. The session ends unless the
// peer accepts it.
func (s *Session) Reinvite() {
	s.offerDue = true
	s.sendDue()
}

func (s *Session) newInvite(offer []byte) *sipmsg.Message {
	m := s.newRequest(&s.state.Dialog, "INVITE")
	m.SetBody(sdp.ContentType, offer)
	s.local = offer
	return m
}

// sendDue sends the new offer or the session refresh, if one is due and may be sent.
func (s *Session) sendDue() {
	switch {
	case s.state.Phase != Established || s.offering || s.unacknowledged != nil || s.backoff.Running():
	case s.offerDue, s.refreshDue && s.local == nil:
		switch offer, err := s.cfg.Media.Offer(); {
		case errors.Is(err, ErrPending):
			s.backoff.Start(s.cfg.Transport, t1, s.sendDue)
		case err != nil:
			s.end(End{NoOffer, 503, err.Error()})
		default:
			s.modify(s.newInvite(offer))
		}
	case s.refreshDue && s.state.Timer.Update:
		s.modify(s.newRequest(&s.state.Dialog, "UPDATE"))
	case s.refreshDue:
		s.modify(s.newInvite(s.local)) // unchanged (RFC 4028 §7.4)
	}
}

// modify sends a re-INVITE, or an UPDATE without SDP.
func (s *Session) modify(m *sipmsg.Message) {
	d, invite, newOffer := &s.state.Dialog, m.Method() == "INVITE", s.offerDue
	s.offerDue, s.refreshDue, s.offering, s.earlyAnswer = false, false, invite, Description{}
	var ack *sipmsg.Message
	s.exchange(d, m, 0, func(sent *sipmsg.Message, r dialog.Response) {
		if ack != nil {
			s.cfg.Transport.Send(ack, nil)
			return
		}
		if s.restored { // a proxy that failed over too has lost those of Restore
			s.repeatACKs()
		}
		if r.Status() < 300 {
			if d.Refresh(r.Message); invite {
				ack = s.newACK(d, sent)
				s.cfg.Transport.Send(ack, nil)
			}
		}
		if invite {
			s.offering, s.state.Inviting = false, 0
		}
		switch {
		case s.state.Phase == Ended:
		case r.Status() >= 300:
			s.modifyFailed(r, newOffer)
		default:
			s.modified(r, invite, newOffer)
		}
	})
}

func (s *Session) modified(r dialog.Response, invite, newOffer bool) {
	answer := descriptionOf(r.Message, r.Source).or(s.earlyAnswer)
	negotiated := newOffer || invite && answer.SDP != nil
	if negotiated && !s.setAnswer(answer) {
		return
	}
	s.failures, s.deferred, s.restored = 0, 0, false
	s.state.Timer.Granted(r.Message)
	s.restartTimer()
	if identified := s.identify(r.Message, &s.state.Dialog); identified && s.cfg.Identified != nil {
		s.cfg.Identified(r.Message)
	}
	if s.save(); negotiated {
		call(s.cfg.Negotiated)
	}
	s.sendDue()
}

func (s *Session) modifyFailed(r dialog.Response, newOffer bool) {
	// A successor goes first, since the peer would repeat its own INVITE to the former address.
	status, delay := r.Status(), GlareDelay(s.state.Caller && !s.restored)
	if status == 422 {
		s.state.Timer.raise(r.Message)
	}
	switch {
	case !newOffer:
		s.refreshFailed(r)
		return
	case status == 481: // the peer's BYE went to a node that is gone
		s.end(End{PeerLeft, status, r.Reason()})
		return
	case DialogGone(status) || status == 488 || s.failures+1 == maxReinvites || s.deferred > transactionTimeout:
		s.end(End{ReinviteFailed, status, reasonOf(r.Message)})
		return
	case status == 491:
		s.deferred += delay
	default:
		delay = min(t1/2<<s.failures, t2)
		s.failures++
	}
	s.offerDue = true
	s.backoff.Start(s.cfg.Transport, delay, s.sendDue)
}

// Offering reports whether our re-INVITE is in progress.
func (s *Session) Offering() bool { return s.offering }
