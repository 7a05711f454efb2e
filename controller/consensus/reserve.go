package consensus

import (
	"container/list"
	"context"
	"fmt"
	"time"

	"bellwether/controller/state"
)

// A reservation outlives a REGISTER's challenge and its answer.
const (
	reservationTime = 40 * time.Second
	maxReservations = 65536
)

// reservations are the users of which the leader has told a group, but whose
// assignment is not committed. It is not safe for concurrent use, and holds no
// clock.
type reservations struct {
	byUser map[reservedUser]*list.Element
	oldest *list.List // of *reservation, in the order in which they end
	users  map[state.GroupID]int
	fill   filling
	away   moving
}

type reservedUser struct {
	kind state.Kind
	user string
}

type reservation struct {
	reservedUser
	group state.GroupID
	from  state.GroupID // that the user is assigned to; 0: none
	ends  time.Time
}

// stays reports whether the user is not moved, though others of the group are.
func (r *reservation) stays() bool { return r.group == r.from }

func newReservations() *reservations {
	return &reservations{byUser: make(map[reservedUser]*list.Element), oldest: list.New(), users: make(map[state.GroupID]int)}
}

// take gives the user's group: assigned, reserved before, or by min-user with
// reserved users counted as assigned ones. Ties go to the first of the nodes near.
func (r *reservations) take(now time.Time, s *state.State, k state.Kind, user string, near ...string) (state.GroupID, error) {
	if g, ok := s.Settled(k, user); ok {
		r.drop(k, user)
		return g, nil
	}
	r.expire(now)
	key := reservedUser{k, user}
	if e, ok := r.byUser[key]; ok {
		held := e.Value.(*reservation)
		if g, ok := s.Group(held.group); ok && g.Kind == k && g.Serving != "" && (held.stays() || !s.Draining(g.ID)) {
			if !held.stays() || !s.Spreading(k, g.ID) { // else a phone that registers often would never move
				held.ends = now.Add(reservationTime)
				r.oldest.MoveToBack(e)
			}
			return held.group, nil
		}
		r.remove(e)
	}
	from, _ := s.Assignment(k, user)
	if s.Spreading(k, from) {
		g := r.spread(now, s, key, from, near)
		r.hold(&reservation{key, g, from, now.Add(reservationTime)})
		return g, nil
	}
	if s.Served(from) {
		limit, moves := state.DrainSetting, true
		if !s.Draining(from) {
			limit, moves = state.RebalanceSetting, s.Crowded(from, func(g state.GroupID) int { return r.users[g] })
		}
		if !moves || !r.away.more(now, k, limit, s.Number(limit, 0)) {
			r.hold(&reservation{key, from, from, now.Add(reservationTime)})
			return from, nil
		}
	}
	allowed := r.allowed(now, s, k, from != 0)
	if len(allowed) == 0 {
		return 0, &state.Error{Code: state.NoWorker, Text: fmt.Sprintf("no %s worker is available for user %s", k, user)}
	}
	g := nearest(s, allowed, near)
	r.hold(&reservation{key, g, from, now.Add(reservationTime)})
	r.fill.count(now, g)
	return g, nil
}

func (r *reservations) hold(held *reservation) {
	if r.oldest.Len() >= maxReservations {
		r.remove(r.oldest.Front())
	}
	r.byUser[held.reservedUser] = r.oldest.PushBack(held)
	r.count(held.group, 1)
	r.count(held.from, -1)
}

func (r *reservations) count(g state.GroupID, by int) {
	if g == 0 {
		return
	}
	if r.users[g] += by; r.users[g] == 0 {
		delete(r.users, g)
	}
}

func (r *reservations) expire(now time.Time) {
	for e := r.oldest.Front(); e != nil && !e.Value.(*reservation).ends.After(now); e = r.oldest.Front() {
		r.remove(e)
	}
}

func (r *reservations) drop(k state.Kind, user string) {
	if e, ok := r.byUser[reservedUser{k, user}]; ok {
		r.remove(e)
	}
}

func (r *reservations) remove(e *list.Element) {
	held := r.oldest.Remove(e).(*reservation)
	delete(r.byUser, held.reservedUser)
	r.count(held.group, -1)
	r.count(held.from, 1)
}

// reserve answers the request of a node as the leader.
func (r *replica) reserve(now time.Time, req reserveRequest, node string) (reserveReply, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if req.Kind == state.PCSCF {
		p, err := r.reserved.place(now, r.current(), req.User, node)
		return reserveReply{Group: p.PCSCF, SCSCF: p.SCSCF}, err
	}
	g, err := r.reserved.take(now, r.current(), req.Kind, req.User, node)
	return reserveReply{Group: g}, err
}

// forget makes a new leader begin with no reservations.
func (r *replica) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reserved = newReservations()
}

// Reserve tells which group a user would be assigned to, and holds the place
// in the leader's memory for 40 s: by min-user, counting what is reserved. A
// user who is assigned, or has a reservation, gets the same group again, unless
// that gives users away (state.Settled). It asks the leader until one answers or
// ctx ends. At most 65,536 places are
// held; beyond that the one that would end first is given up.
func (c *Controller) Reserve(ctx context.Context, kind state.Kind, user string) (state.GroupID, error) {
	reply, err := c.reserveOrStay(ctx, reserveRequest{Kind: kind, User: user})
	return reply.Group, err
}

func (c *Controller) reserve(ctx context.Context, req reserveRequest) (reply reserveReply, err error) {
	check := state.Command{Assign: &state.Assign{Kind: req.Kind, User: req.User}}
	if err := check.Validate(); err != nil {
		return reply, fmt.Errorf("reserve a group: %w", err)
	}
	if g, ok := c.State().Settled(req.Kind, req.User); ok {
		return reserveReply{Group: g}, nil
	}
	if reply, err := c.reserveHere(req, c.cfg.Node); err == nil && c.ctx.Err() == nil {
		return reply, nil // the leader has nobody to wait for
	}
	ctx, cancel := c.bound(ctx)
	defer cancel()
	err = c.retry(ctx, func(ctx context.Context, leader string) (err error) {
		if leader == c.cfg.Node {
			reply, err = c.reserveHere(req, c.cfg.Node)
		} else {
			reply, err = c.askReserve(ctx, leader, req)
		}
		return err
	})
	if err != nil {
		return reserveReply{}, fmt.Errorf("reserve a group for %s: %w", req.User, c.reason(err))
	}
	return reply, nil
}

func (c *Controller) reserveHere(req reserveRequest, node string) (reserveReply, error) {
	if !c.leader.serving.Load() {
		return reserveReply{}, errNotServing
	}
	if len(req.More) > 0 {
		placed := c.local.placeTogether(node, append([]string{req.User}, req.More...), c.size())
		return reserveReply{Group: placed[0].PCSCF, SCSCF: placed[0].SCSCF, More: placed[1:]}, nil
	}
	return c.local.reserve(time.Now(), req, node)
}
