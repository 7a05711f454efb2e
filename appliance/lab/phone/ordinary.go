package phone

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"sync"
)

// maxHops is how many connections an ordinary phone opens beside the one to its proxy.
const maxHops = 4

// ordinary wraps the wire of a phone with Config.Ordinary.
func ordinary(w wire) wire {
	if s, ok := w.(*stream); ok {
		return &routedStream{stream: s, hops: make(map[netip.AddrPort]*stream)}
	}
	return natDatagrams{w}
}

// privateAddr is the address that a phone behind a NAT takes for its own. It is
// one for documentation (RFC 5737, RFC 3849), since a drill runs in the operator's
// network, where an address of RFC 1918 may be a real host.
func privateAddr(source netip.AddrPort) netip.AddrPort {
	if source.Addr().Is6() {
		return netip.AddrPortFrom(netip.MustParseAddr("2001:db8::20"), source.Port())
	}
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{198, 51, 100, 20}), source.Port())
}

// natDatagrams is SIP over UDP from behind a NAT.
type natDatagrams struct{ wire }

func (d natDatagrams) sentBy() netip.AddrPort { return privateAddr(d.local()) }

// routedStream is SIP over TCP from behind a NAT. A request whose next hop is not
// the proxy goes over a connection to that hop (RFC 3261 §12.2.1.1).
type routedStream struct {
	*stream

	receiveMu sync.Mutex // serialises receive; taken before hopsMu
	readers   sync.WaitGroup

	hopsMu  sync.Mutex
	receive func([]byte, netip.AddrPort) // nil unless read runs
	hops    map[netip.AddrPort]*stream
}

func (r *routedStream) sentBy() netip.AddrPort { return privateAddr(r.local()) }

func (r *routedStream) read(receive func([]byte, netip.AddrPort)) {
	serial := func(b []byte, from netip.AddrPort) {
		r.receiveMu.Lock()
		defer r.receiveMu.Unlock()
		receive(b, from)
	}
	r.hopsMu.Lock()
	r.receive = serial
	r.hopsMu.Unlock()

	r.stream.read(serial)

	r.hopsMu.Lock()
	r.receive = nil
	for _, s := range r.hops {
		s.close()
	}
	r.hopsMu.Unlock()
	r.readers.Wait()
}

func (r *routedStream) send(b []byte, to netip.AddrPort) error {
	s, err := r.streamTo(to, !bytes.HasPrefix(b, []byte("SIP/")))
	if err != nil {
		return err
	}
	if s != r.stream {
		ctx, cancel := context.WithTimeout(r.ctx, dialLimit)
		defer cancel()
		if err := s.online(ctx); err != nil {
			return fmt.Errorf("connect to %v: %w", to, err)
		}
	}
	return s.send(b, to)
}

// streamTo returns the connection for a message. Only a request opens one.
func (r *routedStream) streamTo(to netip.AddrPort, request bool) (*stream, error) {
	r.hopsMu.Lock()
	defer r.hopsMu.Unlock()
	switch {
	case r.hops[to] != nil:
		return r.hops[to], nil
	case to == r.peer || !request:
		return r.stream, nil
	case r.receive == nil:
		return nil, ErrClosed
	case len(r.hops) == maxHops:
		return nil, fmt.Errorf("connect to %v: the phone has %d connections already", to, maxHops+1)
	}
	s, err := newStream(r.dial, netip.AddrPortFrom(r.local().Addr(), 0), to, r.log, func() {}, func() bool { return false })
	if err != nil {
		return nil, fmt.Errorf("connect to %v: %w", to, err)
	}
	r.hops[to] = s
	receive := r.receive
	r.readers.Go(func() { s.read(receive) })
	return s, nil
}
