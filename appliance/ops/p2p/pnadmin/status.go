package pnadmin

import (
	"context"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
	"bellwether/cscf/ibcf/trunkstatus"
)

const (
	// surveyInterval is how often the PNs are asked while nobody looks.
	surveyInterval = 10 * time.Second
	// statusMaxAge is the age from which a status is renewed for a caller, who waits statusTimeout for that.
	statusMaxAge  = 500 * time.Millisecond
	statusTimeout = time.Second
)

// survey has the last status. One goroutine renews it for all callers.
type survey struct {
	due chan struct{} // capacity 1

	mu      sync.Mutex
	last    api.Status
	at      time.Time     // when the survey of last began
	renewed chan struct{} // closed with the next
}

func newSurvey() survey { return survey{due: make(chan struct{}, 1), renewed: make(chan struct{})} }

func (v *survey) run(ctx context.Context, query func(context.Context) api.Status) {
	for {
		began := time.Now()
		status := query(ctx)
		v.mu.Lock()
		v.last, v.at = status, began
		close(v.renewed)
		v.renewed = make(chan struct{})
		v.mu.Unlock()
		select {
		case <-ctx.Done():
			return
		case <-v.due:
		case <-time.After(surveyInterval):
		}
	}
}

func (v *survey) status(ctx context.Context) api.Status {
	for oldest, timeout := time.Now().Add(-statusMaxAge), time.After(statusTimeout); ; {
		v.mu.Lock()
		last, at, renewed := v.last, v.at, v.renewed
		v.mu.Unlock()
		if at.After(oldest) {
			return last
		}
		v.ask()
		select {
		case <-renewed:
		case <-timeout:
			return last
		case <-ctx.Done():
			return last
		}
	}
}

func (s *Source) statusOf(ring api.Ring) api.Status {
	st := api.Status{
		Name: ring.Domain, Domain: ring.Domain, Node: ring.Self, Version: s.cfg.Version, Ring: &ring,
		Nodes: []api.Node{}, Workers: []api.Worker{}, Alarms: []api.Alarm{}, Refused: map[string]uint64{},
	}
	plan, _ := s.pn.Directory.DialPlan()
	st.Trunks = len(plan.Trunks())
	for _, m := range ring.PNs {
		n := api.Node{Name: m.Address, Address: m.Address, Connected: m.Up}
		if m.Up {
			n.Service, n.SIPPort = m.SIP.Addr().String(), m.SIP.Port()
		}
		st.TLS = st.TLS || m.TLS && m.Address == ring.Self
		st.Nodes = append(st.Nodes, n)
	}
	return st
}

// Status is that of admin.Source.
func (s *Source) Status(ctx context.Context) (api.Status, error) {
	if st := s.survey.status(ctx); st.Ring != nil {
		st.Alarms = s.alarms.acknowledged(st.Alarms)
		st.Callbacks = trunking.Callbacks(s.pn.Trunks.Report(trunkstatus.Query{}))
		return st, nil
	}
	return s.statusOf(api.Ring{Domain: s.cfg.Domain, Self: s.cfg.Self, PNs: []api.PN{}}), nil
}

// Nodes is that of admin.Source.
func (s *Source) Nodes(ctx context.Context) ([]api.Node, error) {
	st, err := s.Status(ctx)
	return st.Nodes, err
}

// Watch is that of admin.Source. It sends the status each second.
func (s *Source) Watch(ctx context.Context, send func(api.Event) error) error {
	for tick := time.Tick(time.Second); ; {
		st, _ := s.Status(ctx) // it never fails
		if err := send(api.Event{Type: "status", Time: time.Now(), Status: &st}); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick:
		}
	}
}

// ask has the status renewed soon.
func (v *survey) ask() {
	select {
	case v.due <- struct{}{}:
	default:
	}
}
