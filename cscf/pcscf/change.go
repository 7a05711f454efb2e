package pcscf

import (
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/encoding/packed"
	"bellwether/cscf/eventrouter/deadline"
	"bellwether/cscf/report/charging"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/assignment"
	registrar "bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
)

// The functions here change the table. They tell the store, the front and the
// assignment table with mu held, so that these hear of changes in the order in
// which they happened; none of them blocks or calls back into the table.

// registration is what a 200 to REGISTER says.
type registration struct {
	nat          bool // its Via shows a NAT, and every node can store that
	aor          string
	id           uint64   // binding of the phone that registered; 0: it named no contact
	phone        uint64   // see binding
	contacts     []string // those of the request
	removes      []uint64 // bindings that the request removes
	flow         sipmsg.Flow
	granted      []grant // all contacts of the identity
	serviceRoute []string
	identities   []identity
	keepsAlive   bool // the phone sends keep-alives
	order        order

	sim           bool         // see binding
	offer         *association // becomes a temporary set if the REGISTER is challenged
	sender        uint64       // the binding whose set has authenticated it, whichever contacts it names
	requiresIPsec bool
	unprotected   bool // it requires IPsec, and no set has authenticated it
}

// grant is a contact that the S-CSCF holds.
type grant struct {
	uri     string
	expires time.Time
}

// register brings the bindings of an identity, and of those registered together
// with it, in line with a registration: its contacts are those of the whole set
// (TS 24.229 §5.2.5.1). done hears when all of it is durable and the user is
// assigned.
func (t *table) register(reg registration, now time.Time, done func(error)) {
	both := assignment.Both(done)
	t.mu.Lock()
	defer t.mu.Unlock()
	reg.order.response = t.arrivals.Add(1)
	t.removals.note(reg)

	var last *binding // what the store is told last
	for _, id := range t.set(reg) {
		b := t.at(id)
		if id != reg.id && b.Gone && slices.Contains(reg.removes, id) { // the 200 for another phone of the user has come first
			t.succeed(b, reg.flow, now)
		}
		if id == reg.id || b.Gone || slices.ContainsFunc(reg.granted, func(g grant) bool { return b.has(g.uri) }) {
			continue
		}
		named := slices.ContainsFunc(reg.contacts, b.has)
		if t.bindings[id].order.outdates(reg.order, named) {
			continue
		}
		if named { // its phone names a new contact in its place
			t.succeed(b, reg.flow, now)
			t.setOrder(id, reg.order)
		} else {
			t.keepForDialogs(b)
			t.end(b, now)
		}
		last = b
		if b.AOR != reg.aor && !t.holds(b.AOR) {
			t.c.users.Release(b.AOR)
		}
	}
	if reg.id != 0 {
		b := &binding{
			ID: reg.id, AOR: reg.aor, Flow: reg.flow, Phone: reg.phone, Since: now,
			ServiceRoute: reg.serviceRoute, Identities: reg.identities, SIM: reg.sim,
		}
		for _, uri := range reg.contacts {
			for _, g := range reg.granted {
				if registrar.SameURI(uri, g.uri) {
					b.Contacts = append(b.Contacts, uri)
					if g.expires.After(b.Expires) {
						b.Expires = g.expires
					}
				}
			}
		}
		old := t.at(reg.id)
		if old != nil && old.HiddenNAT && old.Flow.Remote.Addr() == b.Flow.Remote.Addr() {
			reg.nat = true
			t.c.alg.NoteNAT(b.Flow.Remote) // if the port is new, the phone's next contact has it
		}
		b.HiddenNAT = reg.nat && !b.behindNAT()
		switch {
		case t.bindings[reg.id].order.outdates(reg.order, true):
			last = old // the 200 waits until the newer binding is durable
		case t.removals.outdate(reg):
		case len(b.Contacts) > 0:
			t.c.sas.registered(old, b, now)
			t.put(old, b)
			t.setOrder(reg.id, reg.order)
			t.keepsAlive(b.ID, reg.keepsAlive)
			last = b
		case old != nil && !old.Gone && !slices.ContainsFunc(reg.granted, func(g grant) bool { return old.has(g.uri) }):
			t.end(old, now)
			t.setOrder(reg.id, reg.order)
			last = old
		}
	}
	if last == nil {
		both(nil)
	} else {
		t.persist(last.ID, both)
	}
	if t.holds(reg.aor) {
		t.c.users.Hold(reg.aor, func(_ state.GroupID, err error) { both(err) })
	} else {
		t.c.users.Release(reg.aor)
		both(nil)
	}
}

// set lists the bindings of the implicit registration set of a registration:
// the 200 names its identities, or what was registered before does.
func (t *table) set(reg registration) []uint64 {
	var ids []uint64
	for b := range t.owned(reg.aor) {
		ids = append(ids, b.ID)
	}
	add := func(of []identity) {
		for _, as := range of {
			for id := range t.names.of(as.AOR) {
				if slices.Contains(ids, id) {
					continue
				}
				b := t.at(id)
				if _, ok := b.asserted(as.AOR); ok && !b.Gone {
					ids = append(ids, id)
				}
			}
		}
	}
	add(reg.identities)
	for _, id := range slices.Clone(ids) {
		add(t.at(id).Identities)
	}
	return ids
}

// holds reports whether an identity has a binding that is not gone.
func (t *table) holds(aor string) bool {
	for b := range t.owned(aor) {
		if !b.Gone {
			return true
		}
	}
	return false
}

// holding is holds without mu held.
func (t *table) holding(aor string) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.holds(aor)
}

// lose ends the assignment of an identity without a binding.
func (t *table) lose(aor string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.holds(aor) {
		t.c.users.Lose(aor)
	}
}

// put adds a binding in the place of old, which may be nil.
func (t *table) put(old, b *binding) {
	was := map[sipmsg.Flow]bool{}
	var had kept
	if old != nil {
		was[old.Flow] = true
		if other, ok := t.detours[old.ID]; ok {
			was[other] = true
		}
		unbind := false
		if had, unbind = t.drop(old); unbind && old.Flow != b.Flow {
			t.c.core.Unbind(old.Flow)
		}
		if had.talks && old.Flow.Conn != 0 && !old.Flow.Protected() && old.Flow != b.Flow {
			t.noteFormerFlow(b.ID, old.Flow)
			t.noteReconnect(b.ID)
			t.c.repeatAnswers(b.ID, old.Flow, b.Flow)
		}
	}
	t.add(b.pack(), had)
	if !b.Gone {
		t.c.core.Bind(b.Flow, b.Expires)
	}
	for flow := range was {
		if flow != b.Flow {
			t.c.core.Reconnected(flow)
		}
	}
}

// end takes a live binding out of service. If it had dialogs, its flow stays
// for them.
func (t *table) end(b *binding, now time.Time) {
	t.c.sas.ended(b, now)
	had, unbind := t.drop(b)
	if unbind {
		t.c.core.Unbind(b.Flow)
	}
	if !had.talks {
		t.persist(b.ID, nil)
		return
	}
	t.linger(b, had, now)
}

// linger keeps a binding for the dialogs that outlive the end of its registration.
func (t *table) linger(b *binding, had kept, end time.Time) {
	gone := *b
	gone.Gone, gone.Expires = true, end.Add(t.c.cfg.DialogLinger)
	t.add(gone.pack(), had)
	t.persist(b.ID, nil)
	if len(t.gone) > maxGone {
		t.forget(t.at(t.gone[0]))
	}
}

// left takes the binding that another P-CSCF has of a phone. If it has registered
// there since, over another flow, ours has ended, and its dialogs take that flow.
func (t *table) left(there *binding) {
	t.mu.Lock()
	defer t.mu.Unlock()
	old := t.at(there.ID)
	if t.stopped || old == nil || old.Flow == there.Flow || !there.Since.After(old.Since) {
		return
	}
	t.c.sas.ended(old, time.Now())
	detour, detoured := t.detours[old.ID]
	had, unbind := t.drop(old)
	if unbind {
		t.c.core.Unbind(old.Flow)
	}
	t.linger(there, had, there.Expires)
	if !t.holds(old.AOR) {
		t.c.users.Release(old.AOR)
	}
	t.c.repeatAnswers(old.ID, old.Flow, there.Flow)
	t.c.core.Reconnected(old.Flow)
	if detoured {
		t.c.core.Reconnected(detour)
	}
}

// forget removes a binding that is gone.
func (t *table) forget(b *binding) {
	t.drop(b)
	t.persist(b.ID, nil)
}

// persist makes the store hold what the table holds.
func (t *table) persist(id uint64, durable func(error)) {
	k, ok := t.bindings[id]
	if !ok {
		t.c.store.Delete(t.c.cfg.Group, keyOf(id), durable)
		return
	}
	t.c.store.Share(t.c.cfg.Group, keyOf(id), k.piece.Bytes(), t.at(id).Expires, durable)
}

// expire ends what is due.
func (t *table) expire(ids []uint64) {
	for _, id := range ids {
		t.look(id, time.Now())
	}
}

// look ends a binding whose time is over.
func (t *table) look(id uint64, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	k := t.bindings[id]
	if k.due == 0 || k.due > deadline.Of(now) || t.stopped {
		return
	}
	b := t.at(id)
	k.due = 0
	if now.Before(b.Expires) {
		k.due = t.arm(b, 0)
	}
	t.bindings[id] = k
	switch {
	case k.due != 0:
	case b.Gone:
		t.forget(b)
	default:
		if t.end(b, now); !t.holds(b.AOR) {
			t.c.users.Release(b.AOR)
		}
	}
}

// takeoverGrace is how long a binding that was to end just now lives on at a
// group's new server: its REGISTER may have come while nobody served the group.
const takeoverGrace = 32 * time.Second

// load adds a binding from the store, with mu held.
func (t *table) load(b *binding, piece packed.Piece) {
	t.place(b, piece, kept{talks: true}) // its record does not say whether it had a dialog
	if !b.Gone {
		t.c.core.Bind(b.Flow, b.Expires)
	}
}

// Load takes the group's records from the store, when the worker begins to
// serve the group and before the first request.
func (c *CSCF) Load() {
	t, now := c.table, time.Now()
	var ended []string
	scratch := new(binding) // so that a start leaves no garbage
	t.mu.Lock()
	defer t.mu.Unlock()
	c.store.Range(c.cfg.Group, func(r ha.Record) bool {
		if strings.HasPrefix(r.Key, charging.Prefix) {
			if err := c.records.Load(r); err != nil {
				c.log.Error("load a call record", "key", r.Key, "err", err)
			}
			return true
		}
		if strings.HasPrefix(r.Key, associationPrefix) {
			c.sas.load(r)
			return true
		}
		if strings.HasPrefix(r.Key, charging.ReferralPrefix) {
			c.referrals.Load(r, now)
			return true
		}
		if strings.HasPrefix(r.Key, byePrefix) {
			c.loadBye(r)
			return true
		}
		if strings.HasPrefix(r.Key, answerPrefix) {
			c.loadAnswer(r)
			return true
		}
		if !strings.HasPrefix(r.Key, keyPrefix) {
			c.alg.Load(r)
			return true
		}
		b, err := decodeBinding(scratch, r)
		if err == nil {
			if step := role.StepSince(r, b.Expires); step != 0 {
				b.shift(step)
				r.Value = b.pack().Bytes()
			}
		}
		switch {
		case err != nil:
			c.log.Error("load a binding", "key", r.Key, "err", err)
		case t.at(b.ID) != nil:
		case !b.Gone && b.Expires.After(now.Add(-takeoverGrace)) && b.Expires.Before(now.Add(takeoverGrace)):
			graced := *b
			graced.Expires = now.Add(takeoverGrace)
			t.load(&graced, graced.pack())
		case !now.Before(b.Expires):
			ended = append(ended, b.AOR)
			t.persist(b.ID, nil)
		default:
			t.load(b, packed.Of(r.Value))
		}
		return true
	})
	// What ended while nobody served the group.
	for _, aor := range ended {
		if !t.holds(aor) {
			c.users.Release(aor)
		}
	}
	c.users.Reconcile(c.cfg.Doubted, t.holding, t.lose)
}
