package mediaserver

import (
	"bellwether/cscf/service"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/media/mediaserver/ivr"
)

// A phone that joins two of its calls may send the REFER in either. So the server is a transferee
// too (RFC 5589): it calls the target, who gets a dialogue of their own with the same service.

// isLogin reports whether a service is one that is handed to nobody else. An outside party would get
// the login of the phones, and its caller id would count as a user.
func isLogin(serviceURI string) bool {
	u, _ := sipmsg.ParseURI(serviceURI)
	return service.IsLogin(u)
}

// follow reads the store outside the shard, and then calls the target of a REFER.
func (s *Server) follow(t ivr.Transfer) {
	if isLogin(t.Service) {
		t.Report(403)
		return
	}
	if status := s.calls.reserve(); status != 0 {
		t.Report(status)
		return
	}
	party := sipmsg.NewRequest("INVITE", t.Target)
	party.Add(sipmsg.From, "<"+t.Target+">")
	asked := serviceOf(party)
	asked.URI = t.Service
	go func() {
		dialogue, status := s.route(&asked)
		if status != 0 {
			s.calls.release(nil)
			t.Report(status)
			return
		}
		s.cfg.Do(t.CallID, func(l *transaction.Layer, err error) {
			if err != nil { // the successor reports it
				s.calls.release(nil)
				return
			}
			session := s.endpoint.NewSession(asked)
			session.Dial(s.shard(l), t)
			s.calls.add(session)
			go s.run(session, dialogue)
		})
	}()
}
