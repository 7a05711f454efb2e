package backend

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/hub"
	"bellwether/controller/state"
)

const (
	errandWithin = 2 * time.Minute
	maxErrand    = 1 << 20
	heardWithin  = 10 * time.Second // for a controller that hears how far an errand is
)

// errand is what an operator has the leader do, whichever controller is asked.
type errand[Q, A any] struct {
	path string // on the port between nodes
	// do is called on the leader. With api.NoLeader it has done nothing. It may
	// call tell at any moment, which does not wait.
	do func(s *Backend, ctx context.Context, who string, q Q, tell func(api.PlanProgress)) (A, error)
}

// errandMsg asks the leader. It answers with any number of them that have
// Progress, if Tell was set, and then with one that has not.
type errandMsg struct {
	Who      string     `cbor:"w,omitempty"`
	Tell     bool       `cbor:"t,omitempty"`
	Progress []byte     `cbor:"p,omitempty"` // api.PlanProgress in JSON
	Body     []byte     `cbor:"b,omitempty"` // a question, or the answer to it, in JSON
	Failed   *api.Error `cbor:"e,omitempty"`
	Index    uint64     `cbor:"i,omitempty"` // of the leader's state afterwards
}

// ask has the leader do it, and hands on how far that is. Whoever asked may have
// agreed to something, and need not do so twice because a leader changes: it asks
// again while nothing was done.
func (e errand[Q, A]) ask(ctx context.Context, s *Backend, q Q, tell func(api.PlanProgress)) (A, error) {
	who := s.Caller(ctx)
	return untilLed(ctx, func() (A, error) {
		leader, ok := s.cfg.Controller.Leader()
		switch {
		case !ok:
			var none A
			return none, noLeader()
		case leader == s.cfg.Node:
			return e.here(ctx, s, who, q, tell)
		}
		return e.there(ctx, s, leader, who, q, tell)
	})
}

// untilLed asks again while a leader changes.
func untilLed[A any](ctx context.Context, ask func() (A, error)) (A, error) {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(hub.ProposeTimeout); ; {
		res, err := ask()
		var e *api.Error
		if !errors.As(err, &e) || e.Code != api.NoLeader || time.Now().After(end) {
			return res, err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return res, err
		}
	}
}

func noLeader() error {
	return api.Errorf(api.NoLeader, "no quorum, so nothing can be changed").Advise("see 'bellwether status'")
}

// here does it if this controller leads.
func (e errand[Q, A]) here(ctx context.Context, s *Backend, who string, q Q, tell func(api.PlanProgress)) (A, error) {
	if leader, _ := s.cfg.Controller.Leader(); leader != s.cfg.Node {
		var none A
		return none, api.Errorf(api.NoLeader, "the leader has just changed, and nothing was done").Advise("try again")
	}
	tell, told := later(tell)
	defer told()
	return e.do(s, ctx, who, q, tell)
}

// there has the leader do it.
func (e errand[Q, A]) there(ctx context.Context, s *Backend, leader, who string, q Q, tell func(api.PlanProgress)) (out A, err error) {
	body, err := json.Marshal(q)
	if err != nil {
		return out, fmt.Errorf("ask the leader: %w", err)
	}
	var last *errandMsg
	err = s.cfg.Controller.FollowLeader(ctx, e.path, errandMsg{Who: who, Tell: true, Body: body}, func(reply []byte) error {
		var m errandMsg
		if err := cbor.Unmarshal(reply, &m); err != nil {
			return err
		}
		if m.Progress == nil {
			last = &m
			return io.EOF
		}
		var step api.PlanProgress
		if err := json.Unmarshal(m.Progress, &step); err != nil {
			return err
		}
		tell(step)
		return nil
	})
	if err == nil && last == nil {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return out, unanswered(leader, err)
	}
	// What is asked of this node next has to show what was done.
	wctx, done := context.WithTimeout(ctx, settleWithin)
	defer done()
	if _, err := s.cfg.Controller.Wait(wctx, func(st *state.State) bool { return st.Index() >= last.Index }); err != nil {
		s.cfg.Log.Warn("wait for the leader's change to apply", "err", err)
	}
	if last.Failed != nil {
		return out, last.Failed
	}
	if err := json.Unmarshal(last.Body, &out); err != nil {
		return out, fmt.Errorf("read the leader's answer: %w", err)
	}
	return out, nil
}

// unanswered says what became of an errand where asking the leader failed.
func unanswered(leader string, err error) error {
	if errors.Is(err, consensus.ErrNoLeader) {
		return noLeader()
	}
	if errors.Is(err, consensus.ErrNoSuchPath) {
		return api.Errorf(api.Unsupported, "the leader %s runs a version that does not support this", leader).Advise("upgrade that node first")
	}
	return api.Errorf(api.Code(api.Unknown), "the leader %s did not answer, so the outcome is unknown: %v", leader, err).
		Advise("see 'bellwether audit' and 'bellwether worker list'")
}

// serve answers other controllers.
func (e errand[Q, A]) serve(s *Backend) {
	s.cfg.Controller.Mux().HandleFunc("POST "+e.path, func(w http.ResponseWriter, r *http.Request) {
		var m errandMsg
		var q Q
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxErrand))
		if err == nil {
			err = cbor.Unmarshal(body, &m)
		}
		if err == nil {
			err = json.Unmarshal(m.Body, &q)
		}
		if err != nil || !s.controller(consensus.PeerNode(r)) {
			http.Error(w, "unknown controller request", http.StatusBadRequest)
			return
		}
		// Who names a user of the peer's own machine and no other.
		who, _, _ := strings.Cut(m.Who, "@")
		ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), errandWithin)
		defer cancel()
		control := http.NewResponseController(w)
		defer control.SetWriteDeadline(time.Time{}) // the connection may be used again
		w.Header().Set("Content-Type", "application/cbor-seq")
		send := func(m errandMsg) { // whoever asked is gone if this fails
			body, err := cbor.Marshal(m)
			if err != nil {
				s.cfg.Log.Error("answer a controller", "err", err)
				return
			}
			_ = control.SetWriteDeadline(time.Now().Add(heardWithin))
			_, _ = w.Write(body)
			_ = control.Flush()
		}
		var reply errandMsg
		res, err := e.here(ctx, s, who+"@"+consensus.PeerNode(r), q, func(step api.PlanProgress) {
			if b, err := json.Marshal(step); err == nil && m.Tell {
				send(errandMsg{Progress: b})
			}
		})
		if err == nil {
			reply.Body, err = json.Marshal(res)
		}
		if err != nil && !errors.As(err, &reply.Failed) {
			reply.Failed = api.Errorf(api.Internal, "%v", err)
		}
		reply.Index = s.cfg.Controller.State().Index()
		send(reply)
	})
}

func (s *Backend) controller(node string) bool { return s.cfg.Controller.Membership().Has(node) }

// later calls f in order from a goroutine of its own, so that whoever tells does
// not wait for who listens. What waits is bounded by what is told. end returns
// when f has heard all.
func later[T any](f func(T)) (tell func(T), end func()) {
	var mu sync.Mutex
	var waiting []T
	over := false
	more := sync.NewCond(&mu)
	done := make(chan struct{})
	go func() {
		defer close(done)
		mu.Lock()
		defer mu.Unlock()
		for {
			for len(waiting) == 0 {
				if over {
					return
				}
				more.Wait()
			}
			all := waiting
			waiting = nil
			mu.Unlock()
			for _, v := range all {
				f(v)
			}
			mu.Lock()
		}
	}()
	tell = func(v T) {
		mu.Lock()
		defer mu.Unlock()
		waiting = append(waiting, v)
		more.Signal()
	}
	end = func() {
		mu.Lock()
		over = true
		more.Signal()
		mu.Unlock()
		<-done
	}
	return tell, end
}
