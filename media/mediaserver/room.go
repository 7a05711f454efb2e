package mediaserver

import (
	"cmp"
	"strings"

	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
	"bellwether/media/mediaserver/conference"
	"bellwether/media/mediaserver/ivr"
)

func roomNumber(asked ivr.Service) (string, bool) {
	u, _ := sipmsg.ParseURI(asked.URI)
	return strings.CutPrefix(u.User, service.ConferencePrefix)
}

func isRoom(asked ivr.Service) bool {
	_, is := roomNumber(asked)
	return is
}

// Mixes reports whether a room has callers here, also ones who are yet to enter its PIN.
func (s *Server) Mixes(number string) bool {
	return s.calls.contains(func(session *ivr.Session) bool {
		room, ok := roomNumber(session.Service())
		return ok && room == number && !(ivr.Call{Line: session}).Ended()
	})
}

// confer returns the dialogue that enters a room, or the status that refuses it.
func (s *Server) confer(asked ivr.Service) (func(ivr.Call), int) {
	if s.cfg.State == nil {
		return nil, 404
	}
	st := s.cfg.State()
	number, _ := roomNumber(asked)
	extension, _ := st.Extension(number)
	if extension.Room == nil {
		return nil, 404
	}
	if from, _ := st.Extension(dialplan.UserOf(asked.Asserted)); from.Room != nil && !dialplan.HasUser(st, asked.Asserted) {
		return nil, 403 // nobody would ever hang up
	}
	caller := conference.Caller{Identity: cmp.Or(asked.Asserted, asked.From)}
	if impi, ok := st.PrivateIdentity(asked.Asserted); ok {
		caller = conference.Caller{Identity: impi, Subscriber: true}
	}
	return func(c ivr.Call) {
		s.rooms.Enter(c, conference.Room{Number: number, PIN: extension.Room.PIN}, caller)
	}, 0
}
