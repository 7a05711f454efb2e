package front

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// standing are the ports of the node's worker process at which the front listens in
// its place. Both have a socket there, and the kernel gives a datagram to the one that
// was opened last. So a process that hangs is in nobody's way.
type standing struct {
	now atomic.Pointer[map[Entry]*listener] // written with places.mu held
}

// StandIn makes the front take datagrams at ports of its node's worker process, and at
// no others of them. What cannot be opened is in the error; everything else is done
// all the same.
func (f *Front) StandIn(entries []Entry) error {
	f.places.mu.Lock()
	defer f.places.mu.Unlock()
	if f.ctx.Err() != nil {
		return errors.New("stand in: the front is closed")
	}
	old, next := *f.standing.now.Load(), map[Entry]*listener{}
	var errs []error
	for _, e := range entries {
		if next[e] = old[e]; next[e] != nil {
			continue
		}
		conn, err := f.openUDP(e.Addr, unix.SO_REUSEADDR)
		if err != nil {
			errs = append(errs, fmt.Errorf("stand in at %s: %w", e.Addr, err))
			delete(next, e)
			continue
		}
		l := &listener{kind: e.Kind, addr: e.Addr, count: &f.count, opened: time.Now()}
		s := newSocket(l, conn)
		l.sockets, next[e] = []*socket{s}, l
		f.start(func() { f.read(s) })
		f.start(func() { s.write() })
	}
	f.standing.now.Store(&next)
	for e, l := range old {
		if next[e] == nil {
			l.close()
		}
	}
	return errors.Join(errs...)
}

func (s *standing) init() { s.now.Store(&map[Entry]*listener{}) }

// at returns the listener at an address, nil if there is none.
func (s *standing) at(addr netip.AddrPort) *listener {
	for l := range maps.Values(*s.now.Load()) {
		if l.addr == addr {
			return l
		}
	}
	return nil
}

func (s *standing) closeAll() {
	for _, l := range *s.now.Load() {
		l.close()
	}
}
