package scscf

import (
	"context"
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/service"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua"
)

// searchTimeout is how long the media servers have to say who has a room or a call: longer than a failover.
const searchTimeout = 2 * time.Second

// placeCall returns the media server for a request; false while the mailboxes have no service.
func (c *CSCF) placeCall(m *sipmsg.Message) (state.GroupID, bool) {
	st := c.core.State()
	mailboxes, _ := st.VoicemailGroup()
	if m.Method() != "INVITE" {
		return mailboxes.ID, mailboxes.Serving != ""
	}
	callID := m.CallID()
	if replaced, ok := ua.ReplacesOf(m); ok {
		callID = replaced.CallID
	}
	return service.PlaceMedia(st, callID, service.Reporting(c.core)), mailboxes.Serving != ""
}

// toRoom sends a call to the media server that mixes a room. The room's number places only an empty
// one, since the workers may have changed since a conference began.
func (c *CSCF) toRoom(call *serviceCall, number string) {
	call.follow, call.done = c.transitResponse, func(int) {}
	call.server = service.PlaceMedia(c.core.State(), number, nil) // alike at all S-CSCFs
	call.forwardAfterSearch(service.RoomQuery, number)
}

// send forwards the request to the target of the first decision.
func (s *serviceCall) send(follow responseFunc, done func(int)) {
	s.follow, s.done = follow, done
	if replaced, ok := ua.ReplacesOf(s.Invite); ok {
		s.forwardAfterSearch(service.CallQuery, replaced.CallID)
	} else {
		s.forward()
	}
}

func (s *serviceCall) forward() {
	if s.Send(s.decision); !s.Request.Recovered() {
		s.done(483)
	}
}

// forwardAfterSearch prefers the media server that affirms a query.
func (s *serviceCall) forwardAfterSearch(query role.Query[string, bool], name string) {
	st, r := s.c.core.State(), s.Request
	if r.Recovered() || len(s.MediaGroups) == 1 { // a recovered request keeps its branch
		s.forward()
		return
	}
	servers := slices.DeleteFunc(slices.Clone(s.MediaGroups), func(g state.GroupID) bool { return !st.Served(g) })
	post := r.Layer().Env().Post
	go func() {
		g, found := s.c.findServer(servers, query, name)
		post(func() {
			if found {
				s.server = g
			}
			if r.Finished() {
				s.done(487)
			} else {
				s.forward()
			}
		})
	}()
}

func (c *CSCF) findServer(servers []state.GroupID, query role.Query[string, bool], name string) (state.GroupID, bool) {
	ctx, cancel := context.WithTimeout(context.Background(), searchTimeout)
	defer cancel()
	answers := make(chan state.GroupID, len(servers))
	for _, g := range servers {
		go func() {
			if has, _ := role.Ask(ctx, c.cfg.Query.To(g), query, name); !has {
				g = 0
			}
			answers <- g
		}()
	}
	for range servers {
		if g := <-answers; g != 0 {
			return g, true
		}
	}
	return 0, false
}
