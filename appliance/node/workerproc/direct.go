package workerproc

import (
	"bytes"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/appliance/config"
	"bellwether/controller/front/guard"
	"bellwether/controller/link"
	"bellwether/controller/state"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// By method two, which an operator chooses for each kind of worker, an engine sends
// to engines of other nodes from a UDP socket of its process, and shows them that
// address. The sockets are there by either method, at every service address that the
// node holds, since a dialog keeps the addresses that it began with. Only what is
// shown, and sent by, changes with the method.
//
// A request goes to the address at which the next engine takes messages by itself,
// or to its entry: that of any I-CSCF is where one is chosen, and so is that of a
// kind that routes by method one. Its responses take the same way back. A front that
// takes such a datagram gives it to the worker process as if it had come over a link.
//
// A link carries what no datagram can: what is longer than one should be, keys of a
// phone, a request for a sips URI with its responses,
// and everything while a group is served away from its address, while the way to
// its node is cut, or where there is no socket. Nobody has to know: what comes by a
// link names the way that its responses may take.
type direct struct {
	p     *Process
	open  func(netip.AddrPort) (datagrams, error)
	seals atomic.Pointer[link.Seals]
	guard *guard.Guard // of phones

	sockets atomic.Pointer[map[netip.AddrPort]datagrams]
	failing map[netip.AddrPort]string // why there is none at an address; of follow
	readers sync.WaitGroup
}

// datagrams is a UDP socket.
type datagrams interface {
	// Read waits for a datagram, or until the socket is closed.
	Read(buf []byte) (n int, from netip.AddrPort, err error)
	// Write never waits; false: the datagram did not leave.
	Write(raw []byte, to netip.AddrPort) bool
	Close() error
}

const (
	// maxRequest is how long a request may be, in bytes, that goes as a datagram
	// where the network may not carry it in one piece (RFC 3261 §18.1.1).
	maxRequest  = 1300
	maxDatagram = 1 << 16
)

func newDirect(p *Process) *direct {
	d := &direct{p: p, open: p.openUDP, guard: guard.New(Limits(p.cfg.Flood)), failing: map[netip.AddrPort]string{}}
	d.sockets.Store(&map[netip.AddrPort]datagrams{})
	return d
}

// Limits are those of the configuration. Twice the rate passes at once; ten
// times, where a rate is low; and of strangers four times, who may be phones
// that come back after a power cut.
func Limits(f config.Flood) guard.Config {
	rate := func(perSecond, burst int) guard.Rate {
		return guard.Rate{PerSecond: perSecond, Burst: burst * perSecond}
	}
	return guard.Config{
		Messages: rate(f.PerSource, 2), Failures: rate(f.Failures, 10), Connections: rate(f.Connections, 10),
		Flow: rate(f.PerPhone, 2), Strangers: rate(f.Strangers, 4), Ban: f.Ban,
	}
}

// at returns the socket at an address, nil if there is none.
func (d *direct) at(a netip.AddrPort) datagrams { return (*d.sockets.Load())[a] }

// settle opens and closes sockets as the state gives addresses to this node. It
// reports whether some could not be opened: another process may be about to leave.
func (d *direct) settle(st *state.State) (again bool) {
	if d.seals.Load() == nil {
		d.seals.Store(link.NewSeals(st.ClusterID(), st.Secret()))
		if tokens, err := token.NewSealer(st.ClusterID(), st.Secret()); err == nil {
			d.p.tables.sealer.Store(tokens) // a process that serves nothing yet gets what its partner serves
		}
	}
	had, next := *d.sockets.Load(), map[netip.AddrPort]datagrams{}
	wanted := map[netip.AddrPort]state.Kind{}
	for n := range st.HeldBy(d.p.cfg.Node.Name) {
		for _, k := range state.Kinds {
			for _, ip := range []netip.Addr{n.Service, n.Service6} {
				if port := n.DirectPort(k); ip.IsValid() && port != 0 {
					wanted[netip.AddrPortFrom(ip, port)] = k
				}
			}
		}
	}
	for a, s := range had {
		if _, ok := wanted[a]; ok {
			next[a] = s
		} else {
			s.Close()
		}
	}
	for a, kind := range wanted {
		if next[a] != nil {
			continue
		}
		s, err := d.open(a)
		if err != nil {
			again = true
			if d.failing[a] != err.Error() {
				d.failing[a] = err.Error()
				d.p.log.Warn("open a direct worker port; falling back to a front", "addr", a, "err", err)
			}
			continue
		}
		delete(d.failing, a)
		next[a] = s
		d.readers.Go(func() { d.read(s, a, kind) })
	}
	d.sockets.Store(&next)
	return again
}

// close closes all sockets and waits for their readers.
func (d *direct) close() {
	for _, s := range *d.sockets.Load() {
		s.Close()
	}
	d.readers.Wait()
}

// own is the address at which a group is reached here by itself, for a remote host;
// false while it is not.
func (d *direct) own(g state.GroupID, remote netip.Addr) (netip.AddrPort, bool) {
	a, ok := d.p.State().DirectAddr(g, remote)
	return a, ok && d.at(a) != nil
}

// shown is the address of a group for those who may reach its process itself.
func (d *direct) shown(g state.Group, remote netip.Addr) (netip.AddrPort, bool) {
	if !d.p.State().Direct(g.Kind) {
		return netip.AddrPort{}, false
	}
	return d.own(g.ID, remote)
}

// way is how an engine's request reaches another group; the zero value: over a link.
func (d *direct) way(e *engine, to state.GroupID) sipmsg.Flow {
	st := d.p.State()
	if !st.Direct(e.group.Kind) {
		return sipmsg.Flow{}
	}
	remote, ok := st.RouteAddr(to)
	local, direct := d.shown(e.group, remote.Addr())
	if !ok || !direct || local.Addr().Is4() != remote.Addr().Is4() {
		return sipmsg.Flow{}
	}
	return sipmsg.Flow{Node: d.p.cfg.Node.Name, Transport: sipmsg.UDP, Local: local, Remote: remote}
}

// send sends a message to an engine of another process as a datagram; false: it is
// for a link.
func (d *direct) send(e *engine, flow sipmsg.Flow, f *link.SIP) bool {
	if !flow.Remote.IsValid() || !d.leads(flow.Remote.Addr(), f.To) {
		return false
	}
	f.Flow = sipmsg.Flow{Node: d.p.holder(flow.Remote.Addr()), Transport: sipmsg.UDP, Local: flow.Remote, Remote: flow.Local}
	if !carries(f.Raw, flow) {
		return false
	}
	at, sealed := time.Now(), d.seals.Load().Append(nil, f)
	if s := d.at(flow.Local); s != nil {
		if !s.Write(sealed, flow.Remote) {
			return false
		}
	} else if !d.byFront(e, flow, sealed) {
		return false
	}
	d.p.sent(at, f)
	return true
}

// leads reports whether an address is where a group is served, and can be reached.
func (d *direct) leads(a netip.Addr, group state.GroupID) bool {
	st := d.p.State()
	g, _ := st.Group(group)
	w, ok := st.Worker(g.Serving)
	return ok && d.p.holder(a) == w.Node && !d.p.links.cut(w.Node)
}

// carries reports whether a message may go as a datagram.
func carries(raw []byte, flow sipmsg.Flow) bool {
	switch {
	case len(raw) > link.MaxDatagram:
		return false
	case isRequest(raw):
		return len(raw) <= maxRequest || flow.Local.Addr().IsLoopback()
	}
	return !bytes.HasPrefix(raw, []byte("SIP/2.0 401")) || !bytes.Contains(raw, []byte("ck="))
}

// byFront answers what came to an entry from there.
func (d *direct) byFront(e *engine, flow sipmsg.Flow, sealed []byte) bool {
	if entry, _ := d.p.State().ServiceAddrFor(e.group.ID, flow.Local.Addr()); entry != flow.Local {
		return false // a socket of before
	}
	f := d.p.links.front(d.p.owner(flow))
	return f != nil && f.SendSIP(&link.SIP{From: e.group.ID, Epoch: e.epoch.Load(), Entry: e.entry, Flow: flow, Raw: sealed}) == nil
}

// answer sends a response to a phone whose request came to a socket of this process.
func (d *direct) answer(e *engine, f *link.SIP) bool {
	s := d.at(f.Flow.Local)
	if s == nil || f.Flow.Transport != sipmsg.UDP {
		return false
	}
	at := time.Now()
	if !s.Write(f.Raw, f.Flow.Remote) {
		return false
	}
	d.p.sent(at, f)
	return true
}

// entry is a flow of a phone as the fronts know it: at the entry.
func (d *direct) entry(e *engine, flow sipmsg.Flow) sipmsg.Flow {
	if flow.Transport != sipmsg.UDP || flow.Local.Port() != e.port {
		return flow
	}
	if at, ok := d.p.State().ServiceAddrFor(e.group.ID, flow.Local.Addr()); ok {
		flow.Local = at
	}
	return flow
}

// read takes datagrams from a socket until it is closed.
func (d *direct) read(s datagrams, at netip.AddrPort, kind state.Kind) {
	buf := make([]byte, maxDatagram)
	for {
		n, from, err := s.Read(buf)
		if err != nil {
			return
		}
		flow := sipmsg.Flow{Node: d.p.cfg.Node.Name, Transport: sipmsg.UDP, Local: at, Remote: from}
		switch f, ok := d.seals.Load().Open(buf[:n]); {
		case ok:
			f.Entry, f.Flow, f.Raw = kind.Entry(), flow, bytes.Clone(f.Raw)
			d.take(&f)
		case kind == state.PCSCF && !link.Sealed(buf[:n]):
			d.phone(buf[:n], flow)
		default:
			d.p.count("stranger")
		}
	}
}

// take gives a message to its engine, or to whoever has its group now.
func (d *direct) take(f *link.SIP) {
	switch {
	case d.p.engine(f.To) != nil:
		d.p.SIP(nil, f)
		return
	case f.From != 0 && f.Epoch < d.p.epoch(f.From):
		d.p.count("stale_epoch")
		return
	}
	d.p.passOn(f.To, f.Entry, event{from: transaction.Peer{Group: f.From, Flow: f.Flow}, raw: f.Raw})
}

// phone takes a request of a phone inside a dialog, which went by the Record-Route
// that the phone was shown. Its P-CSCF checks whether the dialog is the phone's.
// Nothing else is for this port, and nobody is told so.
func (d *direct) phone(raw []byte, flow sipmsg.Flow) {
	d.guard.Follow(d.p.State())
	from, now := guard.Source{Addr: flow.Remote.Addr()}, time.Now()
	if !d.guard.Admit(from, now).Passes() {
		d.p.count("limited")
		return
	}
	raw = bytes.Clone(raw)
	m, err := sipmsg.Parse(raw)
	if err != nil || !m.IsRequest() || m.ToTag() == "" || m.Method() == "REGISTER" {
		d.guard.Charge(from, guard.Stray, now)
		d.p.count("stranger")
		return
	}
	t, ok := d.p.tables.token(m)
	if g, _ := d.p.State().Group(t.Group); !ok || t.Mode != token.Binding || g.Kind != state.PCSCF {
		d.guard.Charge(from, guard.Stray, now)
		d.p.count("stranger")
		return
	}
	d.take(&link.SIP{To: t.Group, Entry: state.PCSCF.Entry(), Flow: flow, Raw: raw})
}
