package ibcf

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/locate"
	"bellwether/cscf/service/release"
)

// watchInterval is how soon a changed trunk or a moved address is noticed.
const watchInterval = time.Second

// status is what is known about a trunk.
type status struct {
	trunkstatus.Trunk
	destination
}

// watch keeps the monitors in line with the cluster state until Stop.
func (b *IBCF) watch(lookups map[string]string) {
	if b.ctx.Err() == nil {
		b.reconcile(lookups)
		b.env.After(watchInterval, func() { b.releaseOverdue(); b.joins.sweep(&b.calls); b.watch(nil) })
	}
}

// reconcile starts, wakes and stops monitors. lookups are the records that a predecessor has stored.
func (b *IBCF) reconcile(lookups map[string]string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	st := b.env.State()
	for name, m := range b.monitors {
		if _, ok := st.Trunk(name); !ok || !b.runs(name) {
			m.remove()
			delete(b.monitors, name)
		}
	}
	if len(st.Trunks()) == 0 || !b.hasTrunks(st) {
		return
	}
	for _, t := range st.Trunks() {
		switch m, holder := b.monitors[t.Name], b.holder(); {
		case !b.runs(t.Name):
		case m == nil:
			m = &monitor{IBCF: b, trunk: t, node: holder, wake: make(chan struct{}, 1), current: initialStatus(t)}
			m.dns.last = storedLookup(t, st.TrunkAddresses(t.Name), lookups)
			m.destination = presumed(t, st.TrunkAddresses(t.Name), m.dns.last.Result)
			var ctx context.Context
			ctx, m.remove = context.WithCancel(b.ctx)
			b.monitors[t.Name] = m
			go m.run(ctx)
		case m.trunk != t || m.node != holder:
			m.trunk, m.node = t, holder
			m.checkNow(true)
		}
	}
}

func initialStatus(t *state.Trunk) status {
	return status{Name: t.Name, State: trunkstatus.Starting, Since: time.Now()}
}

func (b *IBCF) status(t *state.Trunk) status {
	s := initialStatus(t)
	b.withMonitor(t.Name, func(m *monitor) { s = status{m.current.Trunk, m.destination} })
	if s.uri != nextHopOf(t) { // the trunk is new, or has another server
		s.destination = presumed(t, b.env.State().TrunkAddresses(t.Name), locate.Result{})
	}
	return s
}

// withMonitor calls fn with mu held, if the trunk has a monitor.
func (b *IBCF) withMonitor(trunk string, fn func(*monitor)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if m := b.monitors[trunk]; m != nil {
		fn(m)
	}
}

func (b *IBCF) count(trunk string, fn func(*status)) {
	b.withMonitor(trunk, func(m *monitor) { fn(&m.current) })
}

// callFailed counts a failure, and probes a trunk that may be down, so that the next call need not wait.
func (b *IBCF) callFailed(trunk string, status int) {
	b.withMonitor(trunk, func(m *monitor) {
		if m.current.Failed++; status >= 500 && m.current.State == trunkstatus.Up && time.Since(m.checked) > responseTimeout {
			m.checkNow(false)
		}
	})
}

// Queries implements role.Responder.
func (b *IBCF) Queries() role.Handlers {
	return role.Handlers{
		role.Handle(trunkstatus.ReportQuery, func(_ context.Context, q trunkstatus.Query) (trunkstatus.Report, error) { return b.Report(q), nil }),
		role.Handle(release.CallsQuery, func(_ context.Context, q release.Query) (release.Result, error) { return b.Release(q) }),
	}
}

// Report returns the state of the trunks that run here.
func (b *IBCF) Report(q trunkstatus.Query) trunkstatus.Report {
	b.reconcile(nil)
	b.withMonitor(q.Test, func(m *monitor) {
		m.current.Testing = true
		m.checkNow(true)
	})
	b.probeNow(b.env.State().Trunks(), q.Probe)
	b.endCallbacks(q.EndCallbacks)
	report := trunkstatus.Report{International: b.international.sum(time.Now()), Callbacks: b.callbacks.open(time.Now())}
	for _, t := range b.env.State().Trunks() {
		if !b.runs(t.Name) {
			continue
		}
		s := b.status(t)
		b.withMonitor(t.Name, func(m *monitor) { m.describe(&s.Trunk) })
		s.Calls, s.Transport = b.calls.count(t.Name), strings.ToLower(s.transport.String())
		s.Local = b.env.State().Advertised(b.flowTo(s.transport, s.Remote).Local, s.Remote.Addr())
		s.Testing = s.Testing || s.State == trunkstatus.Starting
		if t.Register {
			s.Account = accountOf(t)
		}
		report.Trunks = append(report.Trunks, s.Trunk)
	}
	return report
}

// preferring returns the servers to try, with the one in use first.
func preferring(inUse netip.AddrPort, servers []netip.AddrPort) []netip.AddrPort {
	if i := slices.Index(servers, inUse); i > 0 {
		servers = slices.Concat(servers[i:i+1], servers[:i], servers[i+1:])
	}
	return servers[:min(len(servers), maxServers)]
}
