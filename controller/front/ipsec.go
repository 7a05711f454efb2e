package front

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/machine"
	"bellwether/controller/state"
	"bellwether/cscf/ipsec"
	"bellwether/cscf/sipmsg"
)

// ESP is the part of esp.Gateway that a front uses. The front is that gateway's handler.
type ESP interface {
	Listen(addrs []netip.Addr) error
	Put(s ipsec.Set, last ipsec.Sequence) error
	Delete(id ipsec.ID)
	Set(id ipsec.ID) (ipsec.Set, bool)
	Send(id ipsec.ID, payload []byte) error
	Dial(ctx context.Context, id ipsec.ID) (net.Conn, error)
	Reports() []ipsec.Report
	Probe(limit int)
}

// protection holds the sets of security associations that P-CSCFs have given to the front.
type protection struct {
	receivers sync.Pool     // of *receiver
	needed    chan struct{} // capacity 1

	mu      sync.RWMutex // comes after places.mu, and before the locks of tables and of esp
	esp     ESP          // nil until StartESP
	sets    map[ipsec.ID]installedSet
	waiting map[ipsec.ID]ipsec.Update // for StartESP
	reports map[ipsec.ID]ipsec.Report // that no P-CSCF has taken yet
}

type installedSet struct {
	group state.GroupID
	until time.Time
}

func (p *protection) init() {
	p.receivers.New = func() any { return new(receiver) }
	p.needed, p.reports = make(chan struct{}, 1), map[ipsec.ID]ipsec.Report{}
	p.sets, p.waiting = map[ipsec.ID]installedSet{}, map[ipsec.ID]ipsec.Update{}
}

func (p *protection) gateway() ESP {
	p.mu.RLock()
	defer p.mu.RUnlock()
	return p.esp
}

// group returns the P-CSCF of a protected flow.
func (p *protection) group(flow sipmsg.Flow) (state.GroupID, bool) {
	p.mu.RLock()
	defer p.mu.RUnlock()
	s, ok := p.sets[ipsec.IDOf(flow)]
	return s.group, ok
}

func (p *protection) remove(id ipsec.ID) {
	delete(p.sets, id)
	if delete(p.waiting, id); p.esp != nil {
		p.esp.Delete(id)
	}
}

// StartESP makes the front use a gateway.
func (f *Front) StartESP(esp ESP) {
	p := &f.protection
	p.mu.Lock()
	defer p.mu.Unlock()
	p.esp = esp
	for _, u := range p.waiting {
		f.install(u)
	}
	p.waiting = nil
}

// ListenESP opens the protected ports where the front has a P entry. Listen does so too, but
// does not return the error.
func (f *Front) ListenESP() error {
	f.places.mu.Lock()
	defer f.places.mu.Unlock()
	return f.listenESP()
}

func (f *Front) listenESP() error {
	esp := f.protection.gateway()
	if esp == nil {
		return nil
	}
	var addrs []netip.Addr
	for _, at := range f.Addrs(state.PCSCF.Entry()) {
		addrs = append(addrs, at.Addr())
	}
	return esp.Listen(addrs)
}

// Protect installs, prolongs or deletes a set.
func (f *Front) Protect(u ipsec.Update) {
	p, id := &f.protection, u.Set.ID()
	p.mu.Lock()
	defer p.mu.Unlock()
	switch old, ok := p.sets[id]; {
	case ok && old.group != u.Group: // two groups have drawn one SPI; the later handset tries again
	case u.Until == 0:
		p.remove(id)
	default:
		p.sets[id] = installedSet{u.Group, machine.Monotonic(time.UnixMilli(rpc.OwnClock(u.Until, u.Sent)))}
		f.install(u)
	}
}

func (f *Front) install(u ipsec.Update) {
	if p := &f.protection; p.esp == nil {
		if len(p.waiting)+len(p.needed) == 0 {
			p.needed <- struct{}{}
		}
		p.waiting[u.Set.ID()] = u
	} else if err := p.esp.Put(u.Set, u.Sequence); err != nil {
		f.log.Debug("install a security association", "set", u.Set.String(), "err", err)
	}
}

// SetsWaiting signals that the first set has come before StartESP.
func (f *Front) SetsWaiting() <-chan struct{} { return f.protection.needed }

// Sets counts the installed sets.
func (f *Front) Sets() int {
	f.protection.mu.RLock()
	defer f.protection.mu.RUnlock()
	return len(f.protection.sets)
}

// ExpireSets deletes the sets whose P-CSCF has not done so in time, as when it has died.
func (f *Front) ExpireSets(now time.Time) {
	p := &f.protection
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, s := range p.sets {
		if s.until.Before(now) {
			p.remove(id)
		}
	}
}

// ProbeHandsets has the gateway probe stale connections, unless the front may have lost its addresses.
func (f *Front) ProbeHandsets(limit int) {
	if _, ok := f.takes(); ok {
		f.protection.gateway().Probe(limit)
	}
}

// SetReports returns what the gateway has seen since the last call, for each P-CSCF.
func (f *Front) SetReports() map[state.GroupID][]ipsec.Report {
	p, reports := &f.protection, map[state.GroupID][]ipsec.Report{}
	p.mu.Lock()
	defer p.mu.Unlock()
	defer clear(p.reports)
	for _, r := range p.esp.Reports() {
		p.reports[r.ID] = r
	}
	for _, r := range p.reports {
		if s, ok := p.sets[r.ID]; ok {
			reports[s.group] = append(reports[s.group], r)
		}
	}
	return reports
}

// KeepReports makes the next SetReports repeat reports that could not be delivered.
func (f *Front) KeepReports(reports []ipsec.Report) {
	f.protection.mu.Lock()
	defer f.protection.mu.Unlock()
	for _, r := range reports {
		f.protection.reports[r.ID] = r
	}
}

// protected returns the flow of a set and its P entry; nil if either is not here.
func (f *Front) protected(id ipsec.ID) (sipmsg.Flow, *listener) {
	if esp := f.protection.gateway(); esp != nil {
		if set, ok := esp.Set(id); ok {
			return set.Flow(f.node), f.places.pEntry(set.Local)
		}
	}
	return sipmsg.Flow{}, nil
}

// Datagram takes the UDP payload of an authentic ESP packet.
func (f *Front) Datagram(id ipsec.ID, raw []byte) {
	flow, l := f.protected(id)
	if l == nil {
		return
	}
	if cause, ok := f.takes(); !ok {
		f.count.drop(cause)
		return
	}
	r := f.protection.receivers.Get().(*receiver)
	defer f.protection.receivers.Put(r)
	r.Front, r.at, r.flow = f, l, flow
	r.refresh()
	r.count.received.Add(1)
	switch r.from = r.source(flow, r.now); {
	case !r.guard.Admit(r.from, r.now).Passes():
	case keepAlive(raw):
		r.count.keepAlives.Add(1)
	default:
		r.capture(sipmsg.UDP, flow.Remote, flow.Local, raw)
		r.parse(raw, flow)
	}
}

// Accepted takes a connection that a handset has opened over a set.
func (f *Front) Accepted(id ipsec.ID, c net.Conn) {
	flow, l := f.protected(id)
	nc := c.(machine.TCPConn)
	s := &stream{front: f, at: l, transport: sipmsg.TCP, remote: flow.Remote, set: id, nc: nc}
	if l == nil {
		_ = nc.Close() // the set has just ended
		return
	}
	f.admit(s, nc)
}

// keepProtected exempts a connection over a set from the limits of idle ones: it ends with the set.
func (f *Front) keepProtected(s *stream, nc machine.TCPConn) {
	f.streams.bind(s.id, time.Now().AddDate(1, 0, 0))
	if rc, err := nc.SyscallConn(); err == nil {
		_ = prepare(tune)("", "", rc) // a closed connection fails at the read
	}
}
