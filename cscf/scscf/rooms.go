package scscf

import (
	"context"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service"
)

// roomTimeout is how long the media servers have to say who mixes a room: longer than a failover.
const roomTimeout = 2 * time.Second

// toRoom sends a call to the media server that mixes a room. The room's number places only an empty
// one, since the workers may have changed since a conference began.
func (c *CSCF) toRoom(call *serviceCall, number string) {
	st, r := c.core.State(), call.Request
	var servers []state.GroupID
	for g := range st.Groups() {
		if g.Kind == state.Voicemail && g.Serving != "" {
			servers = append(servers, g.ID)
		}
	}
	placed, _ := st.RoomGroup(number)
	send := func(g state.GroupID) {
		call.MediaGroup = g
		call.send(c.transitResponse, func(int) {})
	}
	if r.Recovered() || len(servers) == 1 && servers[0] == placed.ID { // a recovered request keeps its branch
		send(placed.ID)
		return
	}
	post := r.Layer().Env().Post
	go func() {
		g := c.findMixer(servers, number, placed.ID)
		post(func() {
			if !r.Finished() {
				send(g)
			}
		})
	}()
}

// findMixer returns the server that has callers in a room, or else placed.
func (c *CSCF) findMixer(servers []state.GroupID, number string, placed state.GroupID) state.GroupID {
	ctx, cancel := context.WithTimeout(context.Background(), roomTimeout)
	defer cancel()
	mixers := make(chan state.GroupID, len(servers))
	for _, g := range servers {
		go func() {
			if reply, err := c.cfg.Query(ctx, g, []byte(service.RoomQuery+number)); err != nil || string(reply) != "true" {
				g = 0
			}
			mixers <- g
		}()
	}
	for range servers {
		if g := <-mixers; g != 0 {
			return g
		}
	}
	return placed
}
