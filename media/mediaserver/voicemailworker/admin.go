package voicemailworker

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/media/mediaserver"
)

const queryTimeout = 20 * time.Second

// Respond implements role.Responder: it answers an api.MediaQuery, whose user is
// canonical, with an api.MediaReply.
func (g *group) Respond(query []byte) ([]byte, error) {
	var q api.MediaQuery
	if err := json.Unmarshal(query, &q); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(g.ctx, queryTimeout)
	defer cancel()
	var reply api.MediaReply
	result, err := g.answer(ctx, q)
	if err == nil {
		reply.Result, err = json.Marshal(result)
	}
	if err != nil && !errors.As(err, &reply.Error) {
		reply.Error = api.Errorf(api.Unavailable, "%v", err)
	}
	return json.Marshal(reply)
}

func (g *group) answer(ctx context.Context, q api.MediaQuery) (any, error) {
	switch q.Op {
	case api.ShowMailbox, api.GetMessage, api.ShowAttendant:
		return q.Ask(ctx, g.admin)
	}
	g.changing.Lock()
	defer g.changing.Unlock()
	shard := state.MediaShard(q.User)
	if q.Op == api.SetMailbox || q.Op == api.SetAttendant {
		planned := g.services(func(s int) bool { return s == shard })[shard]
		planned[q.User] = state.MediaServices{RingSeconds: 100, Attendant: true} // the longest entry
		if _, _, err := g.env.State().PublishMediaServices(shard, planned); err != nil {
			return nil, api.Errorf(api.TooLarge, "%v", err).Advise("remove some that are not used")
		}
	}
	result, err := q.Ask(ctx, g.admin)
	if err != nil {
		return nil, err
	}
	if err := g.publish(shard, g.services(func(s int) bool { return s == shard })[shard]); err != nil {
		return nil, api.Errorf(api.Unavailable, "the change is stored, but does not apply to calls yet: %v", err).
			Advise("see bellwether status; it is retried every minute")
	}
	return result, nil
}

// services returns what the store has for each user of the wanted shards.
func (g *group) services(wanted func(shard int) bool) (all [state.MediaShards]map[string]state.MediaServices) {
	for shard := range all {
		if wanted(shard) {
			all[shard] = map[string]state.MediaServices{}
		}
	}
	for _, user := range g.store.users() {
		if users := all[state.MediaShard(user)]; users != nil {
			s := mediaserver.Services(g.store.records(user))
			users[user] = state.MediaServices{RingSeconds: int(s.RingTime / time.Second), Attendant: s.Attendant}
		}
	}
	return all
}

func (g *group) publishAll() error {
	g.changing.Lock()
	defer g.changing.Unlock()
	for shard, users := range g.services(func(int) bool { return true }) {
		if err := g.publish(shard, users); err != nil {
			return err
		}
	}
	return nil
}

// publish makes a shard of the cluster state list these users.
func (g *group) publish(shard int, users map[string]state.MediaServices) error {
	cmd, needed, err := g.env.State().PublishMediaServices(shard, users)
	if !needed {
		return err
	}
	done := make(chan error, 1)
	g.env.Propose(cmd, func(_ state.Result, err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-g.ctx.Done():
		return g.ctx.Err()
	}
}
