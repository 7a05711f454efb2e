package ibcf

import (
	"net/netip"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/ibcf/trunkstatus"
)

const (
	// An answer spares a trunk the probe that is asked for, and so does the last such probe.
	answerFresh = 2 * time.Second
	probeFresh  = trunkstatus.SilentAfter / 2
)

// silence is whether a trunk responds to our requests. It is known seconds before the trunk
// counts as down, so that the nodes can find out meanwhile whether another reaches it.
type silence struct {
	silent, awaited              bool
	answered, probed, fellSilent time.Time
	takesOptions                 bool // some servers ignore OPTIONS
}

// describe adds the silence to a report. A long one shows as down, also without the checks, by
// which alone calls are routed.
func (s *silence) describe(t *trunkstatus.Trunk) {
	t.Silent, t.Awaited = s.silent, s.awaited
	if s.silent && t.State == trunkstatus.Up && time.Since(s.fellSilent) >= 2*responseTimeout {
		t.State, t.Since, t.Cause = trunkstatus.Down, s.fellSilent, t.Remote.String()+" does not answer"
	}
}

// heard takes any response of a trunk.
func (b *IBCF) heard(trunk, method string) {
	b.withMonitor(trunk, func(m *monitor) {
		m.takesOptions = method == "OPTIONS" || m.takesOptions && !m.silent
		m.silent, m.awaited, m.answered = false, false, time.Now()
	})
}

// unheard takes a request that has had no response for trunkstatus.SilentAfter, or no connection.
func (b *IBCF) unheard(trunk string, server netip.AddrPort, method string) {
	b.withMonitor(trunk, func(m *monitor) {
		standby := m.current.State == trunkstatus.Up && m.current.Remote != server
		ignored := method == "OPTIONS" && (m.trunk.Register || m.trunk.ProbeSeconds == 0) && !m.takesOptions
		if m.awaited = false; standby || ignored || m.silent || time.Since(m.answered) < trunkstatus.SilentAfter {
			return
		}
		if m.silent, m.fellSilent = true, time.Now(); method == "INVITE" {
			m.checkNow(false) // which ends the silence if the server is only slow to take calls
		}
	})
}

// probeAside sends one probe beside the checks, whose state it leaves to them. It is called with mu held.
func (m *monitor) probeAside() {
	t, server, wasUp := m.trunk, m.current.Remote, m.current.State == trunkstatus.Up
	if !server.IsValid() || time.Since(m.probed) < probeFresh {
		return
	}
	m.awaited, m.probed = true, time.Now()
	flow, probe := m.flowTo(m.destination.transport, server), m.probe
	if t.Register && !m.takesOptions {
		probe = m.queryBindings
	}
	go func() {
		if _, err := probe(m.ctx, t, flow); t.ProbeSeconds > 0 && (err == nil) != wasUp {
			m.withMonitor(t.Name, func(m *monitor) { m.checkNow(false) })
		}
	}()
}

// probeNow probes each trunk that has not just answered. One without probes gets none while its calls are answered.
func (b *IBCF) probeNow(trunks []*state.Trunk, only string) {
	for _, t := range trunks {
		b.withMonitor(t.Name, func(m *monitor) {
			stale := t.ProbeSeconds > 0 && time.Since(m.answered) > answerFresh
			if (only == trunkstatus.All || only == t.Name) && (m.silent || stale) {
				m.probeAside()
			}
		})
	}
}
