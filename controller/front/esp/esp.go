// Package esp is the front's end of the handsets' security associations: ESP in transport mode, in
// user space. It frames UDP itself, and passes TCP to the kernel through a TUN device.
//
// It negotiates nothing, expires nothing, and needs no privilege beyond the descriptors of a Device.
//
// Every byte that it hands over for a set was authenticated by that set, and what is written for a
// set is sealed by no other. A bad packet is dropped, and counted with its cause.
package esp

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"

	"bellwether/controller/front/esp/packet"
	"bellwether/cscf/ipsec"
)

// Device is the descriptors that only a privileged process can open, all non-blocking. Those of
// IPv6 are nil on a machine without it.
type Device struct {
	Name           string // of the TUN interface
	TUN            *os.File
	Raw4, Raw6     *os.File // raw sockets for ESP
	Clear4, Clear6 *os.File // raw sockets that see unprotected TCP to the protected ports; optional
}

// Close closes the descriptors, which removes the interface.
func (d Device) Close() {
	for _, f := range []*os.File{d.TUN, d.Raw4, d.Raw6, d.Clear4, d.Clear6} {
		_ = f.Close() // fails only for a nil or closed file
	}
}

// Handler gets what handsets send. It is called from several goroutines, with no lock held, and may
// call any method of the Gateway but Close. Other handsets wait while it runs.
type Handler interface {
	// Datagram gets an authentic UDP payload, which is valid only during the call.
	Datagram(id ipsec.ID, payload []byte)
	// Accepted gets a *net.TCPConn that the handset opened, and must close it in the end, which
	// resets it. The port of its RemoteAddr is an alias if another set has used the same ports.
	Accepted(id ipsec.ID, c net.Conn)
}

// Stats counts packets since New. Received does not include the dropped ones.
type Stats struct {
	Received, Sent uint64
	Dropped        map[ipsec.Drop]uint64
}

// ErrNoSA means that a set is unknown, or that its service address is not held.
var ErrNoSA = errors.New("no such security association at this node")

// Gateway does ESP for the sets that it is given. It is safe for concurrent use.
type Gateway struct {
	device  Device
	handler Handler
	log     *slog.Logger
	readers sync.WaitGroup

	listening sync.Mutex // orders Listen and Close; taken before mu
	closed    bool
	lost      error // why a descriptor stopped working

	sending          sync.Mutex // makes packets leave in the order of their numbers; taken before mu
	sender           *sender
	datagram, sealed []byte

	mu    sync.Mutex
	table *table
	held  map[netip.Addr]*address // changed under listening too
	lanes map[tuple]*lane
}

// New starts a gateway without addresses and sets. It takes the device over, also if it fails.
func New(d Device, h Handler, log *slog.Logger) (*Gateway, error) {
	s, err := newSender(d)
	if err != nil {
		d.Close()
		return nil, fmt.Errorf("use the raw sockets for ESP: %w", err)
	}
	g := &Gateway{
		device: d, handler: h, log: log, sender: s,
		table: newTable(), held: map[netip.Addr]*address{}, lanes: map[tuple]*lane{},
	}
	g.read(d.TUN, readIP, g.sendSegment)
	g.read(d.Raw4, readIP, g.receiver())
	g.read(d.Raw6, readRaw6, g.receiver())
	g.read(d.Clear4, readIP, g.clearText)
	g.read(d.Clear6, readRaw6, g.clearText)
	return g, nil
}

// Close ends all connections, closes the device, and waits for the calls of the Handler.
func (g *Gateway) Close() {
	g.listening.Lock()
	g.closed = true
	g.releaseOthers(nil)
	g.listening.Unlock()
	g.device.Close()
	g.readers.Wait()
}

// Put installs a set, also before its address is held. last is what fronts have reported of it:
// numbers up to those are refused, and sending resumes beyond them. The same set again only raises
// its counters; another with the same ID replaces it.
func (g *Gateway) Put(s ipsec.Set, last ipsec.Sequence) error {
	if err := validate(s); err != nil {
		return fmt.Errorf("install the set %d: %w", s.ID(), err)
	}
	var ended []net.Conn
	g.mu.Lock()
	if old := g.table.sets[s.ID()]; old != nil && old.Set != s {
		g.table.remove(old)
		ended = g.retireStreams(old)
	}
	g.table.put(s, last, time.Now())
	g.mu.Unlock()
	closeAll(ended)
	return nil
}

// Delete removes a set, if it is there, and resets its connections.
func (g *Gateway) Delete(id ipsec.ID) {
	var ended []net.Conn
	g.mu.Lock()
	if e := g.table.sets[id]; e != nil {
		g.table.remove(e)
		ended = g.retireStreams(e)
	}
	g.mu.Unlock()
	closeAll(ended)
}

// Set returns an installed set.
func (g *Gateway) Set(id ipsec.ID) (ipsec.Set, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if e := g.table.sets[id]; e != nil {
		return e.Set, true
	}
	return ipsec.Set{}, false
}

// Len returns the number of installed sets.
func (g *Gateway) Len() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.table.sets)
}

// Reports returns the sets that have sent, received or dropped a packet since the last call.
func (g *Gateway) Reports() []ipsec.Report {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.table.reports()
}

// Stats returns a copy of the counters.
func (g *Gateway) Stats() Stats {
	g.mu.Lock()
	defer g.mu.Unlock()
	s := g.table.stats
	s.Dropped = maps.Clone(s.Dropped)
	return s
}

// Send sends a UDP payload from the P-CSCF's client port to the handset's server port. It never
// waits for the network.
func (g *Gateway) Send(id ipsec.ID, payload []byte) error {
	if len(payload) > packet.MaxDatagram {
		return fmt.Errorf("send by the set %d: %d bytes are too many for UDP", id, len(payload))
	}
	g.sending.Lock()
	defer g.sending.Unlock()
	g.mu.Lock()
	e := g.table.sets[id]
	g.mu.Unlock()
	var p ports
	if e != nil {
		p = ports{e.PCSCF.PortC, e.UE.PortS}
		t := e.tuple(p)
		g.datagram = packet.AppendUDP(g.datagram[:0], t.local, t.remote, payload)
	}
	if err := g.send(e, p, packet.UDP, g.datagram); err != nil {
		return fmt.Errorf("send by the set %d: %w", id, err)
	}
	return nil
}

// send needs g.sending. It counts a drop if e is nil.
func (g *Gateway) send(e *entry, p ports, protocol byte, segment []byte) (err error) {
	g.mu.Lock()
	if e == nil || g.held[e.Local] == nil {
		g.table.drop(nil, ipsec.NoSA)
		g.mu.Unlock()
		return ErrNoSA
	}
	source := g.held[e.Local].source
	g.sealed, err = g.table.seal(g.sealed[:0], e, p, protocol, segment)
	g.mu.Unlock()
	if err != nil {
		return err
	}
	return g.sender.send(source, e.Remote, g.sealed)
}

// read gives handle the packets of a descriptor, if that is not nil, until it is closed.
func (g *Gateway) read(f *os.File, loop func(*os.File, func(packet.IP)) error, handle func(packet.IP)) {
	if f == nil {
		return
	}
	g.readers.Go(func() {
		err := loop(f, handle)
		g.listening.Lock()
		defer g.listening.Unlock()
		if !g.closed {
			g.lost = fmt.Errorf("the interface or a socket for ESP is gone: %w; restart the node", err)
			g.log.Error("IPsec has failed", "err", g.lost)
		}
	})
}

// receiver returns the handler of one goroutine's ESP packets.
func (g *Gateway) receiver() func(packet.IP) {
	var inner []byte
	return func(p packet.IP) {
		switch o, ok := g.open(p); {
		case !ok:
		case o.protocol == packet.UDP:
			g.handler.Datagram(o.set.ID(), o.data)
		default:
			inner = packet.IP{From: p.From, To: p.To, Protocol: packet.TCP, Payload: o.data}.Append(inner[:0])
			_, _ = g.device.TUN.Write(inner) // TCP retransmits
		}
	}
}

func (g *Gateway) open(p packet.IP) (opened, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.held[p.To] == nil {
		return opened{}, false
	}
	o, ok := g.table.open(p)
	if ok && o.protocol == packet.TCP {
		l := g.lane(o.set, o.ports)
		if l == nil {
			g.table.drop(o.set, ipsec.WrongPorts)
			return opened{}, false
		}
		packet.SetTCPPorts(o.data, l.inner.remote, l.inner.local)
	}
	return o, ok
}

// clearText counts an unprotected packet to a protected port, for the newest set of its source.
func (g *Gateway) clearText(p packet.IP) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.held[p.To] != nil {
		g.table.drop(g.table.newest[p.From], ipsec.ClearText)
	}
}
