package mediaserver

import (
	"slices"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/prompt"
)

var _ transaction.UserAgent = (*Server)(nil)

// shard is an ivr.Shard.
type shard struct {
	ua.Transport
	layer *transaction.Layer
}

func (s shard) Post(fn func())                 { s.layer.Env().Post(fn) }
func (s shard) Hold(callID string) func(error) { return s.layer.Hold(callID) }

func (s *Server) shard(l *transaction.Layer) shard {
	return shard{&ua.Layer{Layer: l, NextHop: s.cfg.NextHop}, l}
}

func (s *Server) admits(m *sipmsg.Message, from transaction.Peer) bool {
	return s.cfg.Admit == nil || s.cfg.Admit(m, from)
}

// Request implements transaction.User.
func (s *Server) Request(r *transaction.Request) {
	request := ua.Received(r)
	request.Message = r.Message.Clone()
	switch method := request.Method(); {
	case !s.admits(request.Message, r.From):
		r.Reply(403, "", nil)
	case r.Recovered(): // from an older release, which had forwarded it
		r.Reply(503, "", nil)
	case s.handle(r.Layer(), request):
	case method == "BYE" && s.cfg.Records != nil && time.Since(s.started) < retransmitted: // the predecessor's 200 was lost
		r.Reply(200, "", nil)
	case request.ToTag() != "":
		r.Reply(481, "", nil)
	case method == "INVITE":
		s.invite(r, request)
	case method == "OPTIONS":
		r.Reply(200, "", nil)
	default:
		r.Reply(405, "", func(m *sipmsg.Message) {
			m.Add(sipmsg.Allow, "INVITE, ACK, CANCEL, BYE, OPTIONS, PRACK, UPDATE, NOTIFY, INFO")
		})
	}
}

// Ack implements transaction.User.
func (s *Server) Ack(l *transaction.Layer, m *sipmsg.Message, from transaction.Peer) {
	if s.admits(m, from) {
		s.handle(l, dialog.Request{Message: m})
	}
}

// Stray implements transaction.User. The server forwards nothing.
func (s *Server) Stray(*transaction.Layer, *sipmsg.Message, transaction.Peer) {}

// StraySuccess implements transaction.UserAgent.
func (s *Server) StraySuccess(l *transaction.Layer, m *sipmsg.Message, _ transaction.Peer) {
	for _, session := range s.sessions(l, m.CallID()) {
		session.Stray(m)
	}
}

// handle gives a request to its session, and reports whether it has one.
func (s *Server) handle(l *transaction.Layer, r dialog.Request) bool {
	return slices.ContainsFunc(s.sessions(l, r.CallID()), func(session *ivr.Session) bool { return session.Handle(r) })
}

// sessions returns those of a Call-ID, and first resumes the inherited ones.
func (s *Server) sessions(l *transaction.Layer, callID string) []*ivr.Session {
	all := s.calls.with(callID)
	for _, session := range all {
		if session.Resume(s.shard(l)) {
			go s.run(session, s.resumed(session.Service()))
		}
	}
	return all
}

// resumeSoon resumes a call as soon as the server may act for its group.
func (s *Server) resumeSoon(callID string, pause time.Duration) {
	time.AfterFunc(pause, func() {
		s.cfg.Do(callID, func(l *transaction.Layer, err error) {
			switch {
			case s.endpoint.Context.Err() != nil:
			case err != nil:
				s.resumeSoon(callID, min(2*pause, 50*time.Millisecond))
			default:
				s.sessions(l, callID)
			}
		})
	})
}

func (s *Server) run(session *ivr.Session, dialogue func(ivr.Call)) {
	cause := session.Run(func(c ivr.Call) {
		c.Voice = prompt.Installed().Voice(s.cfg.Options().Language)
		dialogue(c)
	})
	s.calls.release(session)
	s.cfg.Log.Debug("a call to the media server has ended", "call_id", session.ID().CallID, "cause", cause)
}

// invite reads the store outside the shard, and then answers.
func (s *Server) invite(r *transaction.Request, invite dialog.Request) {
	if u, _ := sipmsg.ParseURI(invite.RequestURI()); s.cfg.RecordRoute != "" && u.Params.Has("cause") {
		invite.Respond = lowestRank(r)
	}
	if status := s.calls.reserve(); status != 0 {
		invite.Reply(status)
		return
	}
	asked, shard := serviceOf(invite.Message), s.shard(r.Layer())
	replaced, found := s.replacedBy(invite.Message)
	if replaced != nil {
		asked.URI = replaced.Service().URI
	}
	go func() {
		dialogue, status := s.route(&asked)
		shard.Post(func() {
			if !found {
				status = 481
			} else if replaced != nil && isLogin(asked.URI) && asked.Asserted != replaced.Service().Asserted {
				status = 403
			}
			if status != 0 || r.Finished() {
				if s.calls.release(nil); !r.Finished() {
					invite.Reply(status)
				}
				return
			}
			session := s.endpoint.NewSession(asked)
			if replaced != nil {
				session.Replace(replaced)
			}
			session.Answer(shard, invite)
			if !r.Finished() { // it waits for the caller's bearer
				r.OnFinal(func(a transaction.Answer) {
					if a.Status == 487 {
						session.Hangup("the call was cancelled")
					}
				})
			}
			s.calls.add(session)
			go s.run(session, dialogue)
		})
	}()
}

// lowestRank turns the refusal of a deposit into 503, so that an S-CSCF prefers any of the callee's.
func lowestRank(r *transaction.Request) func(*sipmsg.Message) {
	return func(m *sipmsg.Message) {
		if m.Status() >= 300 {
			r.Reply(503, "", nil)
		} else {
			r.Respond(m)
		}
	}
}

// replacedBy returns the call that an INVITE replaces (RFC 3891); false if it names an unknown
// one. The new caller gets a dialogue of their own, and so no login.
func (s *Server) replacedBy(invite *sipmsg.Message) (*ivr.Session, bool) {
	id, replaces := ua.ReplacesOf(invite)
	for _, session := range s.calls.with(id.CallID) {
		if replaces && session.ID() == id {
			return session, true
		}
	}
	return nil, !replaces
}
