package ibcf

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/sipmsg"
)

const (
	resolveInterval = time.Minute      // at the longest
	retryInterval   = 10 * time.Second // while a trunk is down
)

// monitor resolves, probes and registers one trunk, on a goroutine of its own.
type monitor struct {
	*IBCF
	remove context.CancelFunc
	wake   chan struct{}

	// Guarded by IBCF.mu.
	trunk       *state.Trunk
	node        string // the holder of the service address
	current     status // without its destination
	destination destination
	checked     time.Time
	renew       bool               // the next check registers, due or not
	interrupt   context.CancelFunc // of the check in progress
	silence

	registration registration
	dns          resolution
	failures     int // checks in a row
}

// checkNow is called with mu held.
func (m *monitor) checkNow(renew bool) {
	if m.checked = time.Now(); renew {
		m.renew = true
		if m.interrupt != nil {
			m.interrupt()
		}
	}
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

func (m *monitor) run(ctx context.Context) {
	name := ""
	for ctx.Err() == nil {
		check, cancel := context.WithCancel(ctx)
		m.mu.Lock()
		t, renew, s := m.trunk, m.renew, m.current
		name, m.renew, m.interrupt = t.Name, false, cancel
		silent := m.silent
		if silent && t.ProbeSeconds == 0 {
			m.probeAside() // or only a call would end the silence
		}
		m.mu.Unlock()
		m.registration.prepare(m.IBCF, t, renew)
		if err := m.check(check, t, &s); check.Err() == nil {
			m.report(s, err)
		}
		cancel()
		select {
		case <-ctx.Done():
		case <-m.wake:
		case <-time.After(m.interval(t, silent)):
		}
	}
	if m.ctx.Err() == nil { // the trunk was removed
		m.registration.end(m.IBCF)
		m.env.Store.Delete(m.env.Group.ID, transportPrefix+name, nil)
		m.env.Store.Delete(m.env.Group.ID, transportPrefix+name+lookupSuffix, nil)
	}
}

// interval is the time until the next check.
func (m *monitor) interval(t *state.Trunk, silent bool) time.Duration {
	d := cmp.Or(time.Duration(t.ProbeSeconds)*time.Second, resolveInterval)
	if m.failures > 0 || silent {
		return min(d, retryInterval)
	}
	if t.Register {
		d = min(d, time.Until(m.registration.due))
	}
	return max(d, time.Second)
}

// check finds a server of the trunk that works, and writes the result into s.
func (m *monitor) check(ctx context.Context, t *state.Trunk, s *status) error {
	d, dns, err := m.resolve(ctx, t)
	s.Checks = []trunkstatus.Check{dns}
	for _, server := range m.candidates(s.Remote, d.servers) {
		s.Remote, s.Checks = server, []trunkstatus.Check{dns}
		if err = m.checkServer(ctx, t, m.flowTo(d.transport, server), s); !errors.As(err, new(unavailable)) {
			break
		}
	}
	return err
}

// candidates are the servers to check: the best ones, so that the trunk returns to them, and the
// one in use. While the trunk is down, each of the others has its turn.
func (m *monitor) candidates(inUse netip.AddrPort, servers []netip.AddrPort) []netip.AddrPort {
	if len(servers) <= maxServers {
		return servers
	}
	best, rest := servers[:maxServers-1], servers[maxServers-1:]
	if m.failures > 0 || !slices.Contains(rest, inUse) {
		inUse = rest[m.failures%len(rest)]
	}
	return append(slices.Clip(best), inUse)
}

// checkServer probes and registers. Some servers ignore OPTIONS, so a registration decides.
func (m *monitor) checkServer(ctx context.Context, t *state.Trunk, flow sipmsg.Flow, s *status) (err error) {
	r := &m.registration
	intact := r.flow.Remote == flow.Remote && r.flow.Transport == flow.Transport
	if t.ProbeSeconds > 0 || s.Testing && !t.Register {
		began := time.Now()
		var a answer
		a, err = m.probe(ctx, t, flow)
		s.Checks = append(s.Checks, result(trunkstatus.Options, began, a.String(), err))
		intact = intact && err == nil && a.path == r.path
	}
	if !t.Register {
		return err
	}
	check, err := r.refresh(ctx, m.IBCF, flow, intact)
	s.Checks = append(s.Checks, check)
	return err
}

func result(kind string, began time.Time, detail string, err error) trunkstatus.Check {
	if err != nil {
		detail = err.Error()
	}
	return trunkstatus.Check{Kind: kind, OK: err == nil, Detail: detail, Took: time.Since(began)}
}

// report makes the result of a check the trunk's status.
func (m *monitor) report(s status, err error) {
	next, cause := trunkstatus.Up, ""
	if m.failures++; err != nil {
		next, cause = trunkstatus.Down, err.Error()
	} else {
		m.failures = 0
	}
	if next != s.State {
		if s.Since = time.Now(); err != nil {
			m.env.Log.Warn("trunk is down", "trunk", s.Name, "cause", cause)
		} else {
			m.env.Log.Info("trunk is up", "trunk", s.Name, "server", s.Remote)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	s.State, s.Cause, s.Testing, s.RegisteredUntil = next, cause, m.renew && m.current.Testing, m.registration.until
	s.Incoming, s.Outgoing, s.Failed = m.current.Incoming, m.current.Outgoing, m.current.Failed
	m.current, m.checked = s, time.Now()
}
