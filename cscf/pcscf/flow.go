package pcscf

import (
	"slices"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
)

// A request is a user's if it comes over a flow that the user has authenticated:
// by a REGISTER, or by the answer to a 407. This file binds flows of the second sort.

// sends reports whether a flow is authenticated as that of a binding's phone, with
// mu held.
func (t *table) sends(b *binding, flow sipmsg.Flow) bool {
	second, ok := t.secondFlows[b.ID]
	return sameFlow(b.Flow, flow) || ok && second == flow || b.otherTransport(flow) || flow.Protected() && t.c.sas.binding(flow) == b.ID
}

// sameHost reports whether a flow comes from the address of a binding's phone, over
// TLS if the phone registered over TLS. That must do for an ACK and for a response,
// which cannot be challenged (RFC 3261 §22.1); both also have to match a dialog.
func (b *binding) sameHost(flow sipmsg.Flow) bool {
	return !b.Flow.Protected() && b.Flow.Remote.Addr() == flow.Remote.Addr() && !downgrades(b.Flow, flow)
}

func downgrades(from, to sipmsg.Flow) bool {
	return from.Transport.Secure() && !to.Transport.Secure() || from.Protected() && !to.Protected()
}

// sent reports whether the Contact or the Via of a request shows the binding's phone.
func (b *binding) sent(m *sipmsg.Message) bool {
	if contact, ok := contactOf(m); ok {
		if b.has(contact.URI) || bindingID(b.AOR, contact) == b.ID {
			return true
		}
	}
	via, _ := m.TopVia()
	return slices.ContainsFunc(b.Contacts, func(contact string) bool {
		u, err := sipmsg.ParseURI(contact)
		return err == nil && sipmsg.Via{Transport: via.Transport, Host: u.Host, Port: u.Port}.SentBy() == via.SentBy()
	})
}

func contactOf(m *sipmsg.Message) (sipmsg.NameAddr, bool) {
	for v := range m.Elements(sipmsg.Contact) {
		contact, err := sipmsg.ParseNameAddr(v)
		return contact, err == nil
	}
	return sipmsg.NameAddr{}, false
}

// phone returns the live binding of an identity whose phone sent a request. If no
// binding matches, it returns any other of that identity and false; nil if the
// identity is not registered.
func (t *table) phone(aor string, m *sipmsg.Message, now time.Time) (found *binding, matches bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for id := range t.names.of(aor) {
		b := t.at(id)
		if !b.live(now) {
			continue
		}
		if sent := b.sent(m) && !b.Flow.Protected(); found == nil || sent && (!matches || b.Since.After(found.Since)) {
			found, matches = b, sent
		}
	}
	return found, matches
}

// bind makes an authenticated flow that of a binding's phone, and returns the binding
// as it is then. A flow of the registered transport replaces the registered flow: the
// NAT has forgotten that one, or the connection has ended. A connection of another
// transport, as for a large request (RFC 3261 §18.1.1), is accepted beside the
// registered flow until the next REGISTER or takeover.
func (t *table) bind(b *binding, flow sipmsg.Flow) *binding {
	t.mu.Lock()
	defer t.mu.Unlock()
	old := t.at(b.ID)
	switch {
	case t.stopped || old == nil:
		return b
	case old.Flow.Protected():
	case flow.Transport == old.Flow.Transport && flow.Local.Port() == old.Flow.Local.Port():
		return t.move(old, flow)
	case flow.Transport.Reliable():
		t.secondFlows[old.ID] = flow
	}
	return old
}

// move gives a binding, live or gone, another flow, with mu held.
func (t *table) move(old *binding, flow sipmsg.Flow) *binding {
	moved := *old
	moved.Flow = flow
	t.put(old, &moved)
	t.persist(moved.ID, nil)
	return &moved
}

// retarget leads the dialogs of a binding to the flow of another binding of the same
// user, over which a request of such a dialog came: the phone has changed its address
// and registered the new one (RFC 3261 §12.2.2). A binding that is still live ends
// only by a target refresh that names the other binding's contact.
func (t *table) retarget(b, other *binding, m *sipmsg.Message, now time.Time) {
	if b.ID == other.ID || sameFlow(b.Flow, other.Flow) || downgrades(b.Flow, other.Flow) {
		return
	}
	if !b.Gone {
		contact, ok := contactOf(m)
		refresh := ok && (m.Method() == "INVITE" || m.Method() == "UPDATE")
		if !refresh || other.emergency() || b.has(contact.URI) || !other.has(contact.URI) || b.Phone != 0 && b.Phone == other.Phone {
			return
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.stopped && b.is(t.at(b.ID)) {
		t.succeed(b, other.Flow, now)
	}
}

// succeed ends a binding unless it is gone, and leads its dialogs to a flow, with mu held. So it does
// with those of the bindings that this one has succeeded.
func (t *table) succeed(b *binding, flow sipmsg.Flow, now time.Time) {
	if detour, ok := t.detours[b.ID]; ok { // the end forgets it, and requests may wait there
		defer t.c.core.Reconnected(detour)
	}
	if !b.Gone {
		t.end(b, now)
	}
	for _, gone := range slices.Collect(t.owned(b.AOR)) {
		if gone.Gone && gone.Flow == b.Flow && !downgrades(gone.Flow, flow) {
			t.move(gone, flow)
		}
	}
}

// keepForDialogs has a binding linger if it has succeeded others, so that its own successor can still
// lead their dialogs on. mu is held.
func (t *table) keepForDialogs(b *binding) {
	for gone := range t.owned(b.AOR) {
		if k := t.bindings[b.ID]; gone.Gone && gone.Flow == b.Flow {
			k.talks = true
			t.bindings[b.ID] = k
		}
	}
}

// dialogBinding returns a binding that leads only the dialogs of a request to its
// flow. It is for an authenticated sender that is none of the user's registered
// phones, whose flows must stay as they are.
func (t *table) dialogBinding(user *binding, m *sipmsg.Message, flow sipmsg.Flow, now time.Time) *binding {
	b := *user
	b.ID, b.Flow, b.Phone, b.Contacts = idOf(b.AOR, "flow "+source(flow)), flow, 0, nil
	b.SIM = false
	if contact, ok := contactOf(m); ok {
		b.Contacts = []string{strings.Clone(contact.URI)}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopped {
		return &b
	}
	var had kept
	if old := t.at(b.ID); old != nil {
		had, _ = t.drop(old)
	}
	t.linger(&b, had, now)
	return &b
}
