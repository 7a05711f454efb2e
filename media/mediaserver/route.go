package mediaserver

import (
	"context"
	"errors"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
	"bellwether/media/mediaserver/attendant"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/prompt"
	"bellwether/media/mediaserver/voicemail"
)

const (
	readTimeout = 10 * time.Second
	storeFailed = "the store has failed" // a cause of a hang-up
)

func serviceOf(invite *sipmsg.Message) ivr.Service {
	caller := callerOf(invite)
	return ivr.Service{URI: invite.RequestURI(), Asserted: asserted(invite), From: caller.From, Number: caller.Number}
}

// resumed returns the dialogue of an inherited call.
func (s *Server) resumed(asked ivr.Service) func(ivr.Call) {
	return func(c ivr.Call) {
		if s.voicemail.Resume(c) || s.rooms.Resume(c) || c.Ended() {
			return
		}
		if dialogue, _ := s.route(&asked); dialogue != nil {
			dialogue(c)
		}
	}
}

// route returns the dialogue for an INVITE, or the status that refuses it. It sets asked.Full.
func (s *Server) route(asked *ivr.Service) (func(ivr.Call), int) {
	u, _ := sipmsg.ParseURI(asked.URI)
	caller := voicemail.Caller{From: asked.From, Number: asked.Number}
	switch {
	case u.User == service.AttendantUser:
		return s.attend(targetOf(u), caller)
	case u.User == service.AnnouncementUser:
		return announce(u)
	case isRoom(*asked):
		return s.confer(*asked)
	case u.User != service.VoicemailUser:
		return nil, 404
	case u.Params.Has("target"):
		cause, _ := u.Params.Value("cause")
		dialogue, full, status := s.deposit(targetOf(u), caller, cause == "486" || cause == "600")
		asked.Full = full
		return dialogue, status
	case u.Params.Has("prompt"):
		return func(c ivr.Call) { s.voicemail.RetrieveAny(c, asked.Asserted) }, 0
	case asked.Asserted == "":
		return nil, 403
	}
	return s.retrieve(asked.Asserted)
}

// deposit takes a message, unless the mailbox is full. *98, which a route or a menu may name as the
// user, lets the caller log in.
func (s *Server) deposit(user string, caller voicemail.Caller, busy bool) (dialogue func(ivr.Call), full bool, status int) {
	if service.IsAnyMailbox(user) && (s.cfg.State == nil || !dialplan.HasUser(s.cfg.State(), user)) {
		return s.voicemail.RetrieveFromOutside, false, 0
	}
	if user == "" {
		return nil, false, 404
	}
	switch b, err := s.voicemail.Open(user); {
	case err != nil:
		return s.apologise(err, api.MessageNotSaved), false, 0
	case !b.Enabled:
		return nil, false, 404
	default:
		return func(c ivr.Call) { s.voicemail.Deposit(c, b, caller, busy) }, b.Full(), 0
	}
}

// retrieve lets a user into the own mailbox.
func (s *Server) retrieve(user string) (func(ivr.Call), int) {
	switch b, err := s.voicemail.Open(user); {
	case err != nil:
		return s.apologise(err, storeFailed), 0
	case !b.Enabled:
		return nil, 404
	default:
		return func(c ivr.Call) { s.voicemail.Retrieve(c, b.User) }, 0
	}
}

func (s *Server) attend(number string, caller voicemail.Caller) (func(ivr.Call), int) {
	if number == "" {
		return nil, 404
	}
	ctx, cancel := context.WithTimeout(context.Background(), readTimeout)
	defer cancel()
	a, err := attendant.Load(ctx, s.cfg.Store, number)
	if errors.Is(err, attendant.ErrNone) {
		return nil, 404
	} else if err != nil {
		return s.apologise(err, storeFailed), 0
	}
	return func(c ivr.Call) {
		attendant.Dialogue{Call: c, Attendant: a, Store: s.cfg.Store, Log: s.cfg.Log, Outside: s.outside, Holder: s.holder, Deposit: func(user string) bool {
			dialogue, _, _ := s.deposit(user, caller, false)
			if dialogue != nil {
				dialogue(c)
			}
			return dialogue != nil
		}}.Run()
	}, 0
}

// outside reports whether a number is an outside or an emergency number.
func (s *Server) outside(number string) bool {
	if s.cfg.State == nil {
		return false
	}
	st, domain := s.cfg.State(), s.voicemail.Domain
	uri := "sip:" + number + "@" + domain
	return dialplan.Outgoing(st, domain, "", uri, "").Local == "" || dialplan.IsEmergency(st, domain, uri)
}

// apologise ends a call with a cause.
func (s *Server) apologise(err error, cause string) func(ivr.Call) {
	s.cfg.Log.Error("the media server cannot serve a call", "err", err)
	return func(c ivr.Call) {
		c.Say(prompt.Unavailable, prompt.Goodbye)
		c.Hangup(cause)
	}
}
