package front

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"sync"

	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

const (
	maxWaiting      = 512      // datagrams that wait for one reservation
	maxWaitingBytes = 16 << 20 // that wait for all of them
)

// reservations are those under way.
type reservations struct {
	front *Front

	mu      sync.Mutex
	unsent  []string                 // AORs for the next request
	waiting map[string]*reservation  // by AOR
	flows   map[flowKey]*reservation // that decides to which P-CSCF a new flow goes
	bytes   int
}

// reservation is what waits for one.
type reservation struct {
	queue []*link.SIP
	flows []flowKey // its entries in the map of that name
}

func (rs *reservations) init(f *Front) {
	rs.front = f
	rs.waiting, rs.flows = make(map[string]*reservation), make(map[flowKey]*reservation)
}

// reserve asks for a P-CSCF for a user, and delivers s, and what comes for the
// user or registers over the same flow meanwhile, to it in order. s and aor
// are copied.
func (f *Front) reserve(aor string, s link.SIP) loss {
	if waits, l := f.follow(s); waits {
		return l
	}
	rs := &f.waiting
	defer f.batches.flush(rs)
	rs.mu.Lock()
	defer rs.mu.Unlock()
	r := rs.waiting[aor]
	known := r != nil
	if !known {
		if len(rs.waiting) >= maxReserves {
			return loss{lost: true, cause: ReserveFull}
		}
		r = &reservation{}
	}
	if !f.wait(r, s) {
		return loss{lost: true, cause: ReserveFull}
	}
	if k, ok := f.flowKey(s.Flow); ok && rs.flows[k] == nil {
		rs.flows[k], r.flows = r, append(r.flows, k)
	}
	if !known {
		aor := strings.Clone(aor) // it may point into the datagram
		rs.waiting[aor] = r
		rs.unsent = append(rs.unsent, aor)
	}
	return loss{}
}

// follow lets a REGISTER wait for the reservation that decides where its flow
// goes; false if none is under way. s is copied.
func (f *Front) follow(s link.SIP) (waits bool, l loss) {
	k, ok := f.flowKey(s.Flow)
	if !ok {
		return false, loss{}
	}
	f.waiting.mu.Lock()
	defer f.waiting.mu.Unlock()
	r := f.waiting.flows[k]
	if r != nil && !f.wait(r, s) {
		l = loss{lost: true, cause: ReserveFull}
	}
	return r != nil, l
}

// wait queues a copy of s, with mu held; false if there is no room.
func (f *Front) wait(r *reservation, s link.SIP) bool {
	rs := &f.waiting
	if len(r.queue) >= maxWaiting || rs.bytes+len(s.Raw) > maxWaitingBytes {
		return false
	}
	s.Raw = bytes.Clone(s.Raw)
	rs.bytes += len(s.Raw)
	r.queue = append(r.queue, &s)
	return true
}

// announce tells the process of a P-CSCF which S-CSCF was reserved with it.
func (f *Front) announce(aor string, placed state.Placement) {
	st := f.cluster.State()
	impi, ok := st.PrivateIdentity(aor)
	if c := f.routed(st).conns[placed.PCSCF]; ok && c != nil && placed.SCSCF != 0 {
		_ = c.Notify(rpc.Reserved, rpc.Encode(rpc.ReservedMsg{IMPI: impi, Group: placed.SCSCF})) // else the I-CSCF asks the leader
	}
}

// Flush requests the new reservations together.
func (rs *reservations) Flush() {
	rs.mu.Lock()
	f, unsent := rs.front, rs.unsent
	rs.unsent = nil
	rs.mu.Unlock()
	for aors := range slices.Chunk(unsent, state.MaxPlacements) {
		f.start(func() {
			ctx, cancel := context.WithTimeout(f.ctx, reserveWait)
			defer cancel()
			placed := f.cluster.Place(ctx, aors)
			f.Begin()
			defer f.End()
			for i, aor := range aors {
				f.resolve(aor, placed[i])
			}
		})
	}
}

// resolve delivers what waits for a reservation.
func (f *Front) resolve(aor string, placed state.Placement) {
	group := placed.PCSCF
	f.announce(aor, placed)
	rs := &f.waiting
	for {
		rs.mu.Lock()
		r := rs.waiting[aor]
		if group != 0 {
			for _, k := range r.flows {
				f.claim(k, group)
			}
		}
		queue := r.queue
		if len(queue) == 0 {
			delete(rs.waiting, aor)
			for _, k := range r.flows {
				delete(rs.flows, k)
			}
			rs.mu.Unlock()
			return
		}
		r.queue = nil
		for _, s := range queue {
			rs.bytes -= len(s.Raw)
		}
		rs.mu.Unlock()
		for _, s := range queue {
			l := loss{lost: true, cause: ReserveFailed}
			if group != 0 {
				s.To, l.cause = group, LinkFull
				if c := f.routed(f.cluster.State()).conns[group]; c == nil || c.Fill() < link.Crowded { // as in admit
					l = f.deliverNew(s, nil)
				}
			}
			f.count.lose(l)
			if l.lost {
				f.unavailable(s)
			}
		}
	}
}
