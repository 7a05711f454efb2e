package mesh

import (
	"context"
	"net/netip"
	"time"
)

// roster is the members at one time. It is replaced, never modified.
type roster struct {
	ways    map[string]*way       // to the other members
	sources map[netip.Addr]string // the member at an address; "" if several share it
}

func (m *Mesh) ways() map[string]*way { return m.roster.Load().ways }

// IsMemberAddr reports whether a member has its port at an address.
func (m *Mesh) IsMemberAddr(addr netip.Addr) bool {
	_, ok := m.roster.Load().sources[addr]
	return ok
}

// SetMembers replaces Config.Members and Config.Revoked, and closes the connections whose
// certificates are revoked. Calls must not overlap. A nil Mesh ignores the call.
func (m *Mesh) SetMembers(members []Member, revoked map[string]int64) {
	if m == nil {
		return
	}
	old := m.ways()
	next := &roster{ways: map[string]*way{}, sources: map[netip.Addr]string{}}
	for _, o := range members {
		if addr, err := netip.ParseAddrPort(o.Addr); err == nil {
			source, name := addr.Addr().Unmap(), o.Name
			if _, shared := next.sources[source]; shared {
				name = ""
			}
			next.sources[source] = name
		}
		if w := old[o.Name]; w != nil && w.addr == o.Addr {
			next.ways[o.Name] = w
		} else if o.Name != m.cfg.NodeName {
			next.ways[o.Name] = &way{
				m: m, node: o.Name, addr: o.Addr, began: time.Now(),
				choice: newChoice(0), changed: make(chan struct{}), probing: make(map[string]context.CancelFunc),
			}
		}
	}
	m.roster.Store(next)
	for name, w := range old {
		if next.ways[name] != w && w.stop != nil {
			w.stop()
		}
	}
	m.watch()
	m.revoke(revoked)
}

// watch starts to monitor the paths to new members, if the mesh has a port.
func (m *Mesh) watch() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.tcp == nil || m.closed {
		return
	}
	for _, w := range m.ways() {
		if w.stop == nil {
			ctx, cancel := context.WithCancel(m.ctx)
			w.stop = cancel
			m.wg.Go(func() { w.try(ctx, "") })
			m.wg.Go(func() { w.run(ctx) })
		}
	}
}
