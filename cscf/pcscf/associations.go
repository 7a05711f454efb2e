package pcscf

import (
	"container/list"
	"context"
	"crypto/sha256"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/eventrouter/deadline"
	"bellwether/cscf/ipsec"
	"bellwether/cscf/role"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
)

// Lifetimes of a set of security associations (TS 24.229 §5.2.2.2).
const (
	temporaryLifetime = 4 * time.Minute  // reg-await-auth
	transactionsEnd   = 32 * time.Second // 64·T1: after its registration, or after its successor was used
	espExpectedWithin = 3 * time.Second  // after the 401; then the operator is told
)

// Anybody can cause a temporary set. Beyond these limits the oldest one is deleted.
const (
	maxTemporary          = 8192
	maxTemporaryPerSource = 8
)

const associationPrefix = "sa/"

// association is a set of security associations with its user. An established one is a record.
type association struct {
	Set      ipsec.Set      `cbor:"1,keyasint"`
	Sequence ipsec.Sequence `cbor:"2,keyasint"`
	Until    int64          `cbor:"3,keyasint"` // Unix ms
	Username string         `cbor:"4,keyasint"` // the IMPI as the handset writes it
	AOR      string         `cbor:"5,keyasint"`
	Binding  uint64         `cbor:"6,keyasint"`
	Previous ipsec.ID       `cbor:"7,keyasint,omitempty"` // is kept until the handset has used this set

	temporary *challenge // nil once established
	due       deadline.Second
}

// challenge is what the second REGISTER must match.
type challenge struct {
	nonce   string
	client  [sha256.Size]byte // of the Security-Client
	arrived time.Time         // the first REGISTER
	heard   bool              // the handset has reacted, or the operator was told that it has not
	place   *list.Element
}

// associations holds the sets of a group, and keeps the store and the fronts in line with them.
// The table's lock comes before mu.
type associations struct {
	c    *CSCF
	ends *deadline.Table[ipsec.ID]

	mu        sync.RWMutex
	sets      map[ipsec.ID]*association
	temporary list.List // of *association, the oldest first
	sources   map[netip.Addr][]*association
}

func newAssociations(c *CSCF) *associations {
	s := &associations{c: c, sets: map[ipsec.ID]*association{}, sources: map[netip.Addr][]*association{}}
	s.ends = deadline.New(c.core.After, s.expire)
	return s
}

// at returns the set of a flow, or nil, with mu held.
func (s *associations) at(flow sipmsg.Flow) *association {
	if a := s.sets[ipsec.IDOf(flow)]; a != nil && a.Set.Flow(flow.Node) == flow {
		return a
	}
	return nil
}

// addTemporary gives a new set its SPIs, and installs it.
func (s *associations) addTemporary(a *association, now time.Time) ipsec.Set {
	s.mu.Lock()
	defer s.mu.Unlock()
	if same := s.sources[a.Set.Remote]; len(same) >= maxTemporaryPerSource {
		s.evict(same[0])
	} else if s.temporary.Len() >= maxTemporary {
		s.evict(s.temporary.Front().Value.(*association))
	}
	for a.Set.ID() == 0 || s.sets[a.Set.ID()] != nil {
		a.Set.PCSCF.SPIC = uint32(ipsec.NewID(s.c.cfg.Group, rand.Uint32()))
	}
	a.Set.PCSCF.SPIS, a.Set.Created = a.Set.PCSCF.SPIC+1, now.UnixMilli()
	s.sets[a.Set.ID()] = a
	a.temporary.place = s.temporary.PushBack(a)
	s.sources[a.Set.Remote] = append(s.sources[a.Set.Remote], a)
	s.arm(a, now.Add(espExpectedWithin))
	s.keepUntil(a, now.Add(temporaryLifetime))
	return a.Set
}

func (s *associations) evict(a *association) {
	s.c.counters.Inc("ipsec_temporary_evicted")
	s.remove(a)
}

// use notes a request over a flow, and returns a copy of its set.
func (s *associations) use(flow sipmsg.Flow, now time.Time) (association, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.at(flow)
	switch {
	case a == nil:
		return association{}, false
	case a.temporary != nil:
		a.temporary.heard = true
	case a.Previous != 0:
		if old := s.sets[a.Previous]; old != nil && old.Binding == a.Binding {
			s.shorten(old, now)
		}
		a.Previous = 0
	}
	return *a, true
}

// rejected notes that the SIM at an address has refused the challenge with a nonce, and reports
// whether that challenge is open.
func (s *associations) rejected(source netip.Addr, nonce string) (open bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.sources[source] {
		if a.temporary.nonce == nonce {
			a.temporary.heard, open = true, true
		}
	}
	return open
}

// binding returns the binding of a flow's established set, 0 if there is none.
func (s *associations) binding(flow sipmsg.Flow) uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if a := s.at(flow); a != nil {
		return a.Binding
	}
	return 0
}

// registered establishes or prolongs the set of a binding that replaces old, which may be nil.
func (s *associations) registered(old, b *binding, now time.Time) {
	if !b.Flow.Protected() && (old == nil || !old.Flow.Protected()) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.at(b.Flow)
	if old != nil {
		if was := s.at(old.Flow); was != nil && was != a {
			for _, o := range [...]*association{was, s.sets[was.Previous]} {
				if o != nil && o.Binding == old.ID && (a == nil || a.Previous != o.Set.ID()) {
					s.shorten(o, now)
				}
			}
		}
	}
	if a != nil {
		s.endTemporary(a)
		a.Binding = b.ID
		s.keepUntil(a, b.Expires.Add(transactionsEnd))
	}
}

// ended lets the sets of a binding last only for its remaining transactions.
func (s *associations) ended(b *binding, now time.Time) {
	if !b.Flow.Protected() {
		return
	}
	s.use(b.Flow, now)
	s.mu.Lock()
	defer s.mu.Unlock()
	if a := s.at(b.Flow); a != nil && a.Binding == b.ID {
		s.shorten(a, now)
	}
}

func (s *associations) shorten(a *association, now time.Time) {
	if end := now.Add(transactionsEnd); end.UnixMilli() < a.Until {
		s.keepUntil(a, end)
	}
}

func (s *associations) keepUntil(a *association, end time.Time) {
	a.Until = end.UnixMilli()
	s.arm(a, a.callCheck())
	s.persist(a)
	s.c.cfg.Protect(s.update(a))
}

func (s *associations) update(a *association) ipsec.Update {
	return ipsec.Update{Group: s.c.cfg.Group, Set: a.Set, Sequence: a.Sequence, Until: a.Until}
}

func (s *associations) arm(a *association, at time.Time) {
	if due := deadline.Of(at); a.due == 0 || due < a.due {
		a.due = due
		s.ends.Note(due, a.Set.ID())
	}
}

func (a *association) key() string {
	return associationPrefix + strconv.FormatUint(uint64(a.Set.ID()), 16)
}

// persist does not wait: the binding's record follows, and the 200 waits for that.
func (s *associations) persist(a *association) {
	if a.temporary == nil {
		value, _ := cbor.Marshal(a) // fails only for unsupported types
		s.c.store.Share(s.c.cfg.Group, a.key(), value, time.UnixMilli(a.Until), nil)
	}
}

func (s *associations) load(r ha.Record) {
	a := new(association)
	if err := cbor.Unmarshal(r.Value, a); err != nil || a.key() != r.Key {
		s.c.log.Error("load a security association", "key", r.Key)
		return
	}
	until := time.UnixMilli(a.Until)
	a.Until = role.StepSince(r, until).Shift(until).UnixMilli()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sets[a.Set.ID()] = a
	s.arm(a, a.callCheck())
}

func (s *associations) endTemporary(a *association) {
	if a.temporary == nil {
		return
	}
	s.temporary.Remove(a.temporary.place)
	a.temporary = nil
	source := a.Set.Remote
	if s.sources[source] = slices.DeleteFunc(s.sources[source], func(o *association) bool { return o == a }); len(s.sources[source]) == 0 {
		delete(s.sources, source)
	}
}

func (s *associations) remove(a *association) {
	if a.temporary == nil {
		s.c.store.Delete(s.c.cfg.Group, a.key(), nil)
	}
	s.endTemporary(a)
	delete(s.sets, a.Set.ID())
	s.c.cfg.Protect(ipsec.Update{Group: s.c.cfg.Group, Set: ipsec.Set{PCSCF: a.Set.PCSCF}})
}

func (s *associations) expire(ids []ipsec.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	var ending []association
	for _, id := range ids {
		a := s.sets[id]
		switch {
		case a == nil || a.due > deadline.Of(now):
		case now.UnixMilli() >= a.Until:
			s.remove(a)
		default:
			if t := a.temporary; t != nil && !t.heard {
				t.heard = true
				s.c.counters.Inc("ipsec_no_esp")
				s.c.noteHandset(a.AOR, a.Username, t.arrived, noESP) // a later refusal by the HSS says more
			}
			if a.due = 0; now.Before(a.callCheck()) {
				s.arm(a, a.callCheck())
			} else if s.arm(a, time.UnixMilli(a.Until)); a.temporary == nil {
				ending = append(ending, *a)
			}
		}
	}
	if len(ending) > 0 && s.c.cfg.Query != nil {
		go s.keepForCalls(ending)
	}
}

// report stores the sequence numbers that a front has seen, for the front that takes over.
func (s *associations) report(_ context.Context, reports []ipsec.Report) (role.None, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range reports {
		a := s.sets[r.ID]
		if a == nil {
			continue
		}
		was, q := a.Sequence, &a.Sequence
		q.Sent, q.UsesTCP = max(q.Sent, r.Sequence.Sent), q.UsesTCP || r.Sequence.UsesTCP
		q.ReceivedC, q.ReceivedS = max(q.ReceivedC, r.Sequence.ReceivedC), max(q.ReceivedS, r.Sequence.ReceivedS)
		if *q != was {
			s.persist(a)
		}
		if why, ok := dropCauses[r.Dropped]; ok {
			s.c.noteHandset(a.AOR, a.Username, time.Now(), why)
			if a.temporary != nil {
				a.temporary.heard = true
			}
		}
	}
	return role.None{}, nil
}

// algorithms names the protection of a flow; "" if it has none.
func (s *associations) algorithms(flow sipmsg.Flow) string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if a := s.at(flow); a != nil {
		return string(a.Set.Alg) + "/" + string(a.Set.Ealg)
	}
	return ""
}

var _ role.Protector = (*CSCF)(nil)

// Sets implements role.Protector.
func (c *CSCF) Sets() []ipsec.ID {
	c.sas.mu.RLock()
	defer c.sas.mu.RUnlock()
	return slices.Collect(maps.Keys(c.sas.sets))
}

// WithSet implements role.Protector.
func (c *CSCF) WithSet(id ipsec.ID, fn func(ipsec.Update)) {
	c.sas.mu.RLock()
	defer c.sas.mu.RUnlock()
	if a := c.sas.sets[id]; a != nil && !c.stopped.Load() {
		fn(c.sas.update(a))
	}
}
