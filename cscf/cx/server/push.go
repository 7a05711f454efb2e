package server

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cx"
	"bellwether/cscf/diameter"
)

const (
	scanInterval  = 500 * time.Millisecond
	retryInterval = 5 * time.Second
	pushTimeout   = 5 * time.Second
	maxPushes     = 64 // at a time
)

// Push sends RTR and PPR to the S-CSCFs that are connected to this node, until ctx
// ends. It compares what each was last sent with the cluster state, so it needs no
// queue, and any node can continue.
func (s *Server) Push(ctx context.Context) {
	var (
		settled, scanned = state.New(), state.New() // of the last scan without failures, and of the last scan
		connected        []string
		retry            time.Time
	)
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(scanInterval):
		}
		st, peers := s.cfg.State(), s.cfg.Connected()
		switch {
		case s.rescan.Swap(false) || !slices.Equal(peers, connected):
			settled, connected = state.New(), peers
		case st.SameSubscriptions(scanned) && (settled == scanned || time.Now().Before(retry)):
			continue
		}
		if s.scan(ctx, st, settled, peers) {
			settled = st
		}
		scanned, retry = st, time.Now().Add(retryInterval)
	}
}

// scan pushes what has changed since settled, and reports whether all of it arrived.
func (s *Server) scan(ctx context.Context, st, settled *state.State, peers []string) bool {
	// An S-CSCF that ignores a command gets no more of those in this scan, or its
	// timeouts would delay the others.
	type target struct {
		host    string
		removed bool
	}
	var (
		wg      sync.WaitGroup
		failing sync.Map
		failed  atomic.Bool
		slots   = make(chan struct{}, maxPushes)
	)
	for r := range st.RemoteServers() {
		if !slices.Contains(peers, r.Peer) || r.Revision <= settled.Index() && st.SameSubscription(settled, r.IMPI) {
			continue
		}
		sub, _ := st.Subscription(r.IMPI)
		t := target{r.Host, sub.IMPI == "" && !onlyPSIs(st, r.IMPI) || sub.Since != r.Since}
		if _, skip := failing.Load(t); skip {
			continue
		}
		slots <- struct{}{}
		wg.Go(func() {
			if err := s.push(ctx, st, r, t.removed); err != nil {
				if failing.Store(t, nil); !failed.Swap(true) {
					s.cfg.Log.Warn("push a change to an S-CSCF; retrying", "host", r.Host, "user", r.IMPI, "err", err)
				}
			}
			<-slots
		})
	}
	wg.Wait()
	return !failed.Load()
}

func (s *Server) push(ctx context.Context, st *state.State, r state.RemoteServer, removed bool) error {
	ctx, cancel := context.WithTimeout(ctx, pushTimeout)
	defer cancel()
	if removed {
		if err := s.terminate(ctx, r, cx.PermanentTermination); err != nil {
			return err
		}
		return s.replace(ctx, r, state.RemoteServer{IMPI: r.IMPI})
	}
	next, userData := withProfile(st, r)
	if next == r {
		return nil
	}
	if err := s.send(ctx, r, s.route(r).PPR(r.IMPI, userData)); err != nil {
		return err
	}
	return s.replace(ctx, r, next)
}

func (s *Server) terminate(ctx context.Context, r state.RemoteServer, reason cx.Reason) error {
	return s.send(ctx, r, s.route(r).RTR(r.IMPI, strings.Fields(r.Identities), reason))
}

func (s *Server) route(r state.RemoteServer) cx.Route {
	return cx.Route{From: s.cfg.Identity, To: diameter.Identity{Host: r.Host, Realm: r.Realm}}
}

// send returns an error if the request is worth repeating.
func (s *Server) send(ctx context.Context, r state.RemoteServer, m *diameter.Message) error {
	answer, err := s.cfg.Request(ctx, []string{r.Peer}, m)
	if err != nil {
		return err
	}
	if result := answer.Result(); result.Permanent() {
		s.cfg.Log.Warn("an S-CSCF refused a request", "host", r.Host, "request", m.Name(), "user", r.IMPI, "result", result.String())
		return nil
	}
	return cx.Err(answer)
}
