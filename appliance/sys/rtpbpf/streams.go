package rtpbpf

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/media/relay/offload"
)

// Streams are checked again in batches: slowly at all times, since a closed socket and an ICMP
// redirect cause no notification, and fast after a change of the network.
const (
	batch     = 32
	slowPause = time.Second
	fastPause = 2 * time.Millisecond
)

type sweep struct {
	due    []uint32 // slots
	urgent int      // how many more checks are fast
	next   time.Time
}

type stream struct {
	offload.Request
	in      flow
	written route
}

func (s *server) handle(message []byte) error {
	r, err := parseRequest(message)
	if err != nil {
		return err
	}
	if r.Scope != nil {
		s.scope = *r.Scope
		s.removeIf(func(r offload.Route) bool { return !s.scope.Holds(r) }, errScope)
		return nil
	}
	if s.remove(r.Slot, errReleased); r.Route == nil {
		return nil
	}
	if err := admissible(s.scope, *r.Route); err != nil {
		s.options.Report(*r.Route, err)
		return nil
	}
	st := &stream{Request: r, in: flowOf(r.Route.From, r.Route.In)}
	s.remove(s.slots[st.in], errReleased)
	s.streams[r.Slot], s.slots[st.in] = st, r.Slot
	return s.write(st)
}

// write brings a stream's route up to date, or removes it. An error ends the helper.
func (s *server) write(st *stream) error {
	r, err := s.resolve(st.Request)
	if err == nil {
		if err = s.attach(r.Ingress); err != nil && !errors.Is(err, unix.ENODEV) {
			return err
		}
	}
	if errors.Is(err, errSocket) && st.written != (route{}) {
		err = errReleased // the check has overtaken the node's request
	}
	if err != nil {
		s.remove(st.Slot, err)
		return nil
	}
	if r == st.written {
		return nil
	}
	if err := s.routes.Put(&st.in, &r); err != nil {
		s.remove(st.Slot, fmt.Errorf("write its route: %w", err))
		return nil
	}
	st.written = r
	s.options.Report(*st.Route, nil)
	return nil
}

func (s *server) remove(slot uint32, why error) {
	if st := s.streams[slot]; st != nil {
		_ = s.routes.Delete(&st.in) // it may never have been written
		delete(s.streams, slot)
		delete(s.slots, st.in)
		s.options.Report(*st.Route, why)
	}
}

func (s *server) removeIf(match func(offload.Route) bool, why error) {
	for slot, st := range s.streams {
		if match(*st.Route) {
			s.remove(slot, why)
		}
	}
}

func (s *server) policiesChanged() (err error) {
	notifications(s.xfrmNews)
	s.policies, err = readPolicies()
	s.removeIf(s.policies.cover, errIPsec)
	return err
}

func (s *server) networkChanged() {
	for _, m := range notifications(s.routeNews) {
		switch m.Header.Type {
		case unix.RTM_DELLINK, unix.RTM_DELQDISC: // the sweep attaches again, if it can
			s.detachFrom(native.Uint32(m.Data[4:]))
		}
	}
	clear(s.mtus)
	if s.sweep.urgent == 0 {
		s.sweep = sweep{}
	}
	s.sweep.urgent = len(s.sweep.due) + len(s.streams) // a fast sweep is finished first, so that no stream starves
}

// recheck checks the next batch, if that is due.
func (s *server) recheck() error {
	w := &s.sweep
	if time.Now().Before(w.next) {
		return nil
	}
	if len(w.due) == 0 {
		if w.due = slices.Collect(maps.Keys(s.streams)); w.urgent > 0 {
			w.urgent = len(w.due)
		}
	}
	n := min(batch, len(w.due))
	for _, slot := range w.due[:n] {
		if st := s.streams[slot]; st != nil {
			if err := s.write(st); err != nil {
				return err
			}
		}
	}
	w.due, w.urgent, w.next = w.due[n:], max(w.urgent-n, 0), time.Now().Add(slowPause)
	if w.urgent > 0 {
		w.next = time.Now().Add(fastPause)
	}
	return nil
}
