package webcall

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
)

const (
	takeoverPoll = 50 * time.Millisecond
	// registeredRecently is how long an answered call relies on the last REGISTER.
	registeredRecently = 5 * time.Second
)

// register keeps the proxy registered until ctx ends. A registrar may keep only the last contact
// of the account. So that is left with a proxy that serves a group, whose loss shows in the
// cluster state, and after each such change the others register again.
func (n *node) register(ctx context.Context, p role.Process, s *sockets) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { n.cfg().watchProxies(ctx, p.State, s.ua.Reregister) })
	sip := s.account.Load().SIP
	if sip.own {
		addSubscriber(ctx, p, sip)
	}
	s.ua.Register(ctx, func(err error) {
		s.noteRegistration(p.Log, err)
		if sip.own && err != nil { // an operator may have removed it
			addSubscriber(ctx, p, sip)
		}
		if st := p.State(); err == nil && !n.cfg().servesGroup(st) && len(served(st)) > 0 {
			attempt, cancel := context.WithTimeout(ctx, queryTimeout)
			defer cancel()
			_, _ = role.Ask(attempt, p.Query.To(served(st)[0].ID), RegisterQuery, true) // else its refresh does
		}
	})
}

func (c Config) servesGroup(st *state.State) bool {
	return slices.ContainsFunc(served(st), func(g state.Group) bool {
		w, _ := st.Worker(g.Serving)
		return w.Node == c.Node
	})
}

// watchProxies reports each change of who serves the groups, while this node serves one.
func (c Config) watchProxies(ctx context.Context, current func() *state.State, changed func()) {
	for before := current(); sleep(ctx, takeoverPoll); {
		st := current()
		if proxiesChanged(before, st) && c.servesGroup(st) {
			changed()
		}
		before = st
	}
}

func sameServer(a, b state.Group) bool { return a.ID == b.ID && a.Epoch == b.Epoch }

// expectChat makes sure of the registration when an agent has answered: the SIP system may have
// been restarted since the last refresh.
func (s *sockets) expectChat() {
	if last := s.registeredAt.Load(); last == nil || time.Since(*last) > registeredRecently {
		s.ua.Reregister()
	}
}

func (s *sockets) noteRegistration(log *slog.Logger, err error) {
	s.account.Load().probe.registered(err)
	defer s.registeredAt.Store(new(time.Now()))
	now := registered
	if err != nil {
		now = err.Error()
	}
	switch {
	case s.registration.Swap(now) == now:
	case err != nil:
		log.Error("register the web-call proxy", "user", s.ua.Account().AOR(), "err", err)
	default:
		log.Info("the web-call proxy is registered", "user", s.ua.Account().AOR())
	}
}
