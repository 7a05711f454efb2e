package ua

import (
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

const (
	maxRedirects = 3
	maxForks     = 16 // dialogs of one INVITE that are remembered
)

// outgoing is our first INVITE, with its repetitions after a challenge or a redirection.
type outgoing struct {
	invite     *sipmsg.Message
	pending    bool // it was sent, and has no final response
	proceeding bool // a CANCEL may be sent (RFC 3261 §9.1)
	answered   bool // State.Dialog is confirmed
	refusals   int  // see Config.Fallback

	challenges, redirects int

	early  map[string]*earlyDialog    // by To tag
	answer Description                // the last one of any early dialog
	acks   map[string]*sipmsg.Message // by To tag of a 2xx
}

type earlyDialog struct {
	dialog   dialog.Dialog
	reliable Provisionals
	party    Party
	remote   Description
	updated  bool // remote is of an UPDATE, and newer than the SDP of any response
}

// Dial prepares the INVITE of a new dialog. Start sends it.
func (s *Session) Dial(d dialog.Dialog, offer []byte) {
	s.state.Dialog, s.state.Caller = d, true
	s.outgoing = &outgoing{early: map[string]*earlyDialog{}, acks: map[string]*sipmsg.Message{}}
	s.outgoing.invite = s.newInvite(offer)
}

// Invite returns the INVITE of Dial in its latest form, which a successor has to cancel; nil
// once it is answered.
func (s *Session) Invite() *sipmsg.Message {
	if s.outgoing == nil || s.outgoing.answered {
		return nil
	}
	return s.outgoing.invite
}

// Proceeding reports whether that INVITE has had a provisional response.
func (s *Session) Proceeding() bool { return s.outgoing.proceeding }

// Start sends the INVITE of Dial, unless the session has ended.
func (s *Session) Start() {
	if s.state.Phase == Ended {
		return
	}
	o := s.outgoing
	invite := o.invite
	o.pending = true
	s.cfg.Transport.Send(invite, func(r dialog.Response) {
		switch status := r.Status(); {
		case invite != o.invite:
		case status/100 == 2:
			s.receiveSuccess(r)
		case !o.pending:
		case status < 200:
			s.receiveProvisional(r)
		default:
			if o.pending = false; s.state.Phase == Early && !s.retry(r) {
				s.end(End{Refused, status, reasonOf(r.Message)})
			}
		}
		s.checkClosed()
	})
}

func (s *Session) cancel() {
	if o := s.outgoing; o.pending && o.proceeding {
		s.cfg.Transport.Send(dialog.Cancel(o.invite), nil)
	}
}

func (s *Session) earlyOf(tag string) *earlyDialog {
	if s.outgoing == nil {
		return nil
	}
	return s.outgoing.early[tag]
}

func (s *Session) receiveProvisional(r dialog.Response) {
	o, tag := s.outgoing, r.ToTag()
	first := !o.proceeding
	if o.proceeding = true; first && s.state.Phase == Ended {
		s.cancel()
	}
	if s.state.Phase == Ended || r.Status() == 100 {
		return
	}
	if o.early[tag] == nil && tag != "" && len(o.early) < maxForks {
		o.early[tag] = &earlyDialog{dialog: s.state.Dialog}
	}
	answer := descriptionOf(r.Message, r.Source)
	if e := o.early[tag]; e != nil {
		if e.reliable.count == 0 { // an unreliable response may lack Contact and Record-Route
			e.dialog = e.dialog.Confirm(r.Message)
		}
		if RSeq(r.Message) != 0 && !s.prack(&e.dialog, &e.reliable, r) {
			return
		}
		if s.identify(r.Message, &e.dialog); e.updated {
			return
		}
		e.remote = answer.or(e.remote)
	}
	o.answer = answer.or(o.answer)
	tell(s.cfg.Progress, r)
}

// retry sends the INVITE again as a refusal asks for, and reports whether it does.
func (s *Session) retry(r dialog.Response) bool {
	o := s.outgoing
	for _, e := range o.early { // the callee may use a tag again
		s.state.Dialog.CSeq = max(s.state.Dialog.CSeq, e.dialog.CSeq)
	}
	next := s.nextInvite(r)
	if next == nil {
		return false
	}
	o.invite, o.proceeding, o.answer = next, false, Description{}
	s.state.Party = Party{}
	clear(o.early)
	if call(s.cfg.Retried); s.cfg.Save != nil {
		s.cfg.Save(s.Start)
	} else {
		s.Start()
	}
	return true
}

func (s *Session) nextInvite(r dialog.Response) *sipmsg.Message {
	o, offer := s.outgoing, s.outgoing.invite.Body()
	switch status, contact := r.Status(), dialog.Contact(r.Message); {
	case status <= 302 && contact != "" && o.redirects < maxRedirects:
		o.redirects++
		s.cfg.Account.Retarget(&s.state.Dialog, contact)
	case status == 422 && o.redirects < maxRedirects && s.state.Timer.raise(r.Message):
		o.redirects++
	case (status == 488 || status == 606) && s.cfg.Fallback != nil:
		o.refusals++
		if offer = s.cfg.Fallback(o.refusals); offer == nil {
			return nil
		}
	case o.challenges < dialog.MaxChallenges:
		o.challenges++
		return s.cfg.Account.Authorize(&s.state.Dialog, o.invite, r.Message)
	default:
		return nil
	}
	o.challenges = 0
	return s.newInvite(offer)
}

// receiveSuccess takes a 2xx: the first one, a retransmission, or that of another fork.
func (s *Session) receiveSuccess(r dialog.Response) {
	o, tag := s.outgoing, r.ToTag()
	if ack := o.acks[tag]; ack != nil {
		s.cfg.Transport.Send(ack, nil)
		return
	}
	if o.answered && tag == s.state.Dialog.RemoteTag { // the ACK waits for the owner
		return
	}
	if s.byes >= maxForks { // it is retransmitted
		return
	}
	d, answer := s.state.Dialog.Confirm(r.Message), descriptionOf(r.Message, r.Source)
	var party Party
	if e := o.early[tag]; e != nil {
		d.To, party = e.dialog.To, e.party
		d.CSeq, d.RemoteCSeq = max(d.CSeq, e.dialog.CSeq), e.dialog.RemoteCSeq
		if answer = answer.or(e.remote); e.updated {
			answer = e.remote
		}
		delete(o.early, tag)
	}
	if o.pending = false; s.state.Phase != Early {
		s.acknowledge(&d)
		s.bye(&d)
		return
	}
	s.state.Dialog, s.state.Phase, o.answered = d, Answered, true
	s.state.Party = party.after(r.Message, &d)
	if !s.setAnswer(answer.or(o.answer)) {
		return
	}
	s.state.Timer.Granted(r.Message)
	if s.restartTimer(); s.cfg.Answered != nil {
		s.cfg.Answered(r)
	} else {
		s.Acknowledge()
	}
}

// Acknowledge sends the caller's ACK; see Config.Answered.
func (s *Session) Acknowledge() {
	if s.state.Phase == Answered && s.outgoing != nil {
		s.acknowledge(&s.state.Dialog)
		s.establish()
	}
}

func (s *Session) acknowledge(d *dialog.Dialog) {
	ack := s.newACK(d, s.outgoing.invite)
	if len(s.outgoing.acks) < maxForks || d == &s.state.Dialog {
		s.outgoing.acks[d.RemoteTag] = ack
	}
	s.cfg.Transport.Send(ack, nil)
}

// newACK returns the ACK for a 2xx, and notes it for a successor.
func (s *Session) newACK(d *dialog.Dialog, invite *sipmsg.Message) *sipmsg.Message {
	cseq, _ := invite.CSeq()
	if d == &s.state.Dialog {
		s.state.ACKs = []uint32{cseq}
	}
	ack := s.cfg.Account.ACK(d, cseq)
	digest.AnswersOf(invite).AddTo(ack)
	return ack
}

// Stray acknowledges a 2xx to a re-INVITE of a predecessor, if it belongs to the session.
func (s *Session) Stray(success *sipmsg.Message) {
	if d := &s.state.Dialog; success.CallID() == d.CallID && success.FromTag() == d.LocalTag && success.ToTag() == d.RemoteTag {
		cseq, _ := success.CSeq()
		s.cfg.Transport.Send(s.cfg.Account.ACK(d, cseq), nil)
	}
}
